using System.Collections.Concurrent;
using Chronik.Testing.Xunit;

namespace Chronik.Testing.Tests;

/// <summary>Tests that share a broker, like those of users, with both versions of xunit.</summary>
public sealed class FixtureTests(LoggedFixture fixture, ITestOutputHelper output)
    : ChronikTest(fixture, output), IClassFixture<LoggedFixture>
{
    private readonly ITestOutputHelper _output = output;

    [Theory]
    [InlineData("orders")]
    [InlineData("bills")]
    public async Task The_test_output_contains_the_brokers_log(string topic)
    {
        await Broker.CreateTopicAsync(topic);
        await Broker.ProduceAsync(topic, null, "x");
        await Assert.ThrowsAsync<InvalidOperationException>(() => Broker.ProduceAsync("missing", null, "x"));

        // The broker writes its log a moment later.
        string created = $"topic {topic} was created with 1 partitions";
        await Eventually.TrueAsync(() => fixture.Lines.Any(line => line.EndsWith(created, StringComparison.Ordinal)));
        Dispose(true); // As xunit does after the test.
        string[] lines = Output().Split('\n', StringSplitOptions.TrimEntries);
        Assert.Single(lines, line => line.EndsWith(created, StringComparison.Ordinal));
        Assert.Single(lines, "Produce v9 from test: ok");
        Assert.Single(lines, "Produce v9 from test: UnknownTopicOrPartition");
    }

    // Both versions have this property, but only one has it in the interface.
    private string Output() => (string)_output.GetType().GetProperty("Output")!.GetValue(_output)!;
}

/// <summary>Keeps all lines of the broker's log.</summary>
public sealed class LoggedFixture : ChronikFixture
{
    public ConcurrentQueue<string> Lines { get; } = new();

    protected override void Configure(ChronikBrokerOptions options) => options.Log = Lines.Enqueue;
}
