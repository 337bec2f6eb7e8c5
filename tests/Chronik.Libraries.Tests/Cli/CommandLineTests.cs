using Chronik.Client;

namespace Chronik.Cli.Tests;

/// <summary>The spellings of the broker's options and of `chronik local`.</summary>
public sealed class CommandLineTests
{
    [Theory]
    [InlineData("")]
    [InlineData("-x")]
    [InlineData("--")]
    [InlineData("@file")]
    [InlineData("\"two words\"")]
    [InlineData("a=b:c=")]
    public void Any_word_but_an_option_is_a_value_in_both_spellings(string value)
    {
        ILookup<string, string> given = BrokerCommand.Parse(["--rack", value, $"--rack={value}", "--node-id", "1"], commands: []);
        Assert.Equal([value, value], given["--rack"]);
        Assert.Equal(["--rack", "--node-id"], given.Select(option => option.Key));
    }

    [Theory]
    [InlineData("--data")]
    [InlineData("--data=x")]
    [InlineData("--registry")]
    public void An_option_is_a_value_only_after_an_equals_sign(string value)
    {
        Assert.Equal([value], BrokerCommand.Parse([$"--rack={value}"], commands: [])["--rack"]);
        ClientException refused = Assert.Throws<ClientException>(() => BrokerCommand.Parse(["--rack", value], commands: []));
        Assert.StartsWith("--rack needs a value", refused.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("--rack a --rack", "--rack needs a value")]
    [InlineData("--rack a b", "there is no command b")]
    [InlineData("--rak=a", "there is no option --rak; did you mean --rack?")]
    [InlineData("-- --rack a", "there is no option --")]
    [InlineData("--http:8080", "there is no option --http:8080")]
    [InlineData("chronik", "there is no command chronik")]
    [InlineData("[suggest]", "there is no command [suggest]")]
    [InlineData("@file", "there is no command @file")]
    public void No_word_is_ignored(string line, string message)
    {
        ClientException refused = Assert.Throws<ClientException>(() => BrokerCommand.Parse(line.Split(' '), commands: []));
        Assert.StartsWith(message, refused.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("up --help", ExitCodes.Done)]
    [InlineData("up 1 -- -h", ExitCodes.Done)]
    [InlineData("down now", ExitCodes.Usage)]
    [InlineData("-d other down", ExitCodes.Usage)]
    [InlineData("kill", ExitCodes.Usage)]
    [InlineData("kill 1", ExitCodes.Refused)]
    public async Task Help_and_mistakes_change_no_local_cluster(string line, int exitCode)
    {
        string folder = Path.Combine(Path.GetTempPath(), Path.GetRandomFileName());
        StringWriter output = new();
        LocalCommand local = new(output, TextWriter.Null, new ProfileStore(_ => folder));
        Assert.Equal(exitCode, await local.RunAsync(["-d", folder, .. line.Split(' ')]));
        Assert.Equal(exitCode == ExitCodes.Done, output.ToString().Contains("chronik local up", StringComparison.Ordinal));
        Assert.False(Directory.Exists(folder));
    }
}
