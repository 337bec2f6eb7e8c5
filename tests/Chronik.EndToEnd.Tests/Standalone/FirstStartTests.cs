namespace Chronik.EndToEnd.Tests.Standalone;

/// <summary>What a new user does with the executable. These tests need nothing else, and run on every system.</summary>
public sealed class FirstStartTests
{
    [Fact]
    public async Task A_record_is_written_and_can_be_read_after_a_kill()
    {
        await using BrokerProcess broker = new();
        await broker.StartAsync();
        await Shell.RunAsync(Shell.Chronik, ["produce", "greetings", "-K", ":", "-b", broker.Bootstrap], "key:Grüße\n");

        broker.Kill();
        await broker.StartAsync();

        Assert.Equal("key=Grüße\n", await Shell.RunAsync(Shell.Chronik, "consume", "greetings", "-K", "=", "-b", broker.Bootstrap));
        Assert.StartsWith("greetings\t", await Shell.RunAsync(Shell.Chronik, "topic", "list", "-b", broker.Bootstrap));
    }

    [Theory]
    [InlineData("topics list", 2, "there is no command topics; did you mean topic?")]
    [InlineData("local start", 2, "local start: see chronik local --help")]
    [InlineData("topic lst", 2, "did you mean list?")]
    [InlineData("--node-id x", 1, "chronik.node-id")]
    public async Task An_unknown_command_ends_with_2_and_a_refused_start_with_1(string line, int exitCode, string message)
    {
        (int ExitCode, string Output, string Error) ended = await BrokerProcess.RunAsync(line.Split(' '));
        Assert.Contains(message, ended.Error, StringComparison.Ordinal);
        Assert.Equal((exitCode, ""), (ended.ExitCode, ended.Output));
    }
}
