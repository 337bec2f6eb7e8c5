using System.Text;
using Chronik.Cli;
using Chronik.Client;
using static Chronik.Server.Tests.Api.ConsoleBroker;

namespace Chronik.Server.Tests.Api;

/// <summary><c>chronik consume</c> with the console's filters and formats, and with several topics.</summary>
[Collection(nameof(ConsoleBroker))]
public sealed class ConsumeTests(ConsoleBroker broker)
{
    [Fact]
    public async Task A_filter_chooses_what_is_printed_and_counted_and_a_group_commits_the_rest_too()
    {
        await broker.CreateAsync("sifted");
        await broker.WriteAsync("sifted", Enumerable.Range(0, 6).Select(n => Record($"k{n}", $$"""{"odd":{{n % 2}}}""")));
        Assert.Equal("0 1 3 |", await RunAsync("sifted --filter odd=1 -n 2 -g sifters --format %o\\x20"));
        Assert.Equal("0 4 |", await RunAsync("sifted --filter odd=0 -g sifters --format %o\\x20"));
        Assert.Equal("0 |", await RunAsync("sifted -g sifters"));
        Assert.Equal("0 |chronik: no record has a field `Odd`; did you mean `odd`?\n", await RunAsync("sifted --filter Odd=1"));
    }

    [Fact]
    public async Task Formats_decode_records_and_a_terminal_gets_no_control_characters()
    {
        await broker.CreateAsync("decoded", 1, ("retention.ms", "-1"));
        await broker.WriteAsync(
            "decoded", new NewRecord(new byte[] { 0, 0, 0, 42 }, new byte[] { 0x81, 0xa1, 0x61, 1 }, [new("h", [7])], 5),
            Record("{\"a\":1}", "\e[31mred\u009b"));
        Assert.Equal(
            "0 decoded/0/0/5%\t42={\"a\": 1}\n|",
            await RunAsync(@"decoded -n 1 --format %t/%p/%o/%d%%\t%k=%v\n --key-format int --value-format msgpack"));
        Assert.Equal(
            "0 h=07\t42:{\"a\": 1}\n\t{\"a\":1}:\\x1b[31mred\\x9b\n|", await RunAsync("decoded -K : --headers", isPerson: true));
        Assert.Equal("0 \0\0\0*|", await RunAsync("decoded -n 1 --format %k"));
    }

    [Fact]
    public async Task Several_topics_are_read_also_in_a_group()
    {
        foreach (string topic in (string[])["lower", "right"])
        {
            await broker.CreateAsync(topic);
            await broker.WriteAsync(topic, Record(null, topic[..1]));
        }

        Assert.Equal("0 right\t0\t0\tr\nlower\t0\t0\tl\n|", await RunAsync("right lower right --offsets"));
        Assert.StartsWith("0 {\"topic\":\"lower\",\"partition\":0,", await RunAsync("lower right --json"), StringComparison.Ordinal);
        Assert.StartsWith("1 |", await RunAsync("lower absent -g both"), StringComparison.Ordinal);
        Assert.Matches(@"^0 (lr|rl)\|$", await RunAsync("lower right -g both --format %v"));
        Assert.Equal("0 |", await RunAsync("lower right -g both"));
        await broker.WriteAsync("right", Record(null, "new"));
        Assert.Equal("0 new\n|", await RunAsync("lower right -f -n 1 --filter new"));
    }

    [Theory]
    [InlineData("--filter a=", "the text to compare with is missing")]
    [InlineData("--format %x", "there is no %x")]
    [InlineData("--format %v%", "there is no %,")]
    [InlineData("--format %v{hex}", "--value-format")]
    [InlineData("--format json", "write --json")]
    [InlineData("--format %v --json", "leave out --json")]
    [InlineData("--value-format xml", "must be one of auto, text")]
    [InlineData("--key-format int", "no key is printed")]
    public async Task Options_that_are_not_understood_are_refused(string options, string reason)
    {
        string answer = await RunAsync($"absent {options}");
        Assert.StartsWith("2 |", answer, StringComparison.Ordinal);
        Assert.Contains(reason, answer, StringComparison.Ordinal);
    }

    /// <summary>Returns the exit code, the output, a bar and the errors.</summary>
    private async Task<string> RunAsync(string words, bool isPerson = false)
    {
        MemoryStream output = new();
        StringWriter errors = new();
        using Terminal terminal = new(Stream.Null, output, errors) { IsOutputRead = isPerson };
        using CancellationTokenSource timeout = new(Eventually.Timeout);
        string[] args = ["consume", .. words.Split(' '), "-b", $"{broker.Host.KafkaEndpoints[0]}"];
        int code = await CommandTree.RunAsync(args, terminal, timeout.Token);
        Assert.False(timeout.IsCancellationRequested, $"consume {words} has not ended");
        return $"{code} {Encoding.UTF8.GetString(output.ToArray())}|{errors}";
    }
}
