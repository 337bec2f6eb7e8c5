using Chronik.Testing;

namespace Chronik.Cli.Tests;

[Trait("Tier", "3")]
public sealed class MoveTests : IAsyncLifetime
{
    private readonly BrokerFixture _shell = new(); // Only runs the commands; its own broker is not started.
    private ChronikCluster _cluster = null!;

    private string Second => _cluster.BootstrapServers.Split(',')[1];

    public async Task InitializeAsync() =>
        _cluster = await ChronikCluster.StartAsync(3, options => options.Settings["chronik.balancer.enabled"] = "false");

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    [Fact]
    public async Task Partitions_move_with_a_throttle_that_is_removed_afterwards()
    {
        await RunAsync("topic create orders -p 2 -r 1");
        await RunAsync("produce orders -p 0", "tea");
        const string Plan = """
            {"version":1,"partitions":[{"topic":"orders","partition":0,"replicas":[2,3],"log_dirs":["any","any"]},
                                       {"topic":"orders","partition":1,"replicas":[1]}]}
            """;
        await RunAsync("partition move --plan - --throttle 10MB", Plan);
        Assert.Matches(@"^0\t\d\t2,3\t.*\n1\t-?\d\t1\t", await RunAsync("topic describe orders"));
        Assert.Equal("tea\n", await RunAsync("consume orders"));
        await AssertThrottleAsync(isSet: false);

        await RunAsync("partition move orders 0 3,2");
        await RunAsync("partition elect orders 0");
        await Eventually.TrueAsync(async () => await _cluster.LeaderOfAsync("orders") == 3);

        await RunAsync("partition move orders 1 2");
        await _cluster.LoseNodeAsync(1);
        await RunAsync("partition move orders 0 3,2,1 --throttle 10MB --no-wait");
        Assert.StartsWith("orders\t0\t3,2\t3,2,1\t", await RunAsync("partition moves"), StringComparison.Ordinal);
        await AssertThrottleAsync(isSet: true);
        Assert.Equal("orders\t0\t3,2\t3,2,1\n", await RunAsync("partition cancel orders"));
        await Eventually.TrueAsync(async () => (await RunAsync("partition moves")).Length == 0);
        await AssertThrottleAsync(isSet: false);
    }

    [Fact]
    public async Task A_lost_broker_without_replicas_is_unregistered()
    {
        await _cluster.LoseNodeAsync(3);
        await Eventually.GetAsync(() => _shell.RunAsync($"cluster unregister 3 -b {Second}"), answer => answer.Code == 0);

        // The command fails while the other two elect a controller.
        await Eventually.GetAsync(
            () => _shell.RunAsync($"cluster quorum -b {Second}"),
            quorum => quorum.Code == 0 && !quorum.Output.Contains("\n3\t", StringComparison.Ordinal));
    }

    private async Task AssertThrottleAsync(bool isSet)
    {
        Assert.Equal(isSet, (await RunAsync("topic config orders")).Contains("throttled.replicas\t0:", StringComparison.Ordinal));
        Assert.Equal(isSet, (await RunAsync("cluster config --broker 2")).Contains("rate\t10000000\t", StringComparison.Ordinal));
    }

    private Task<string> RunAsync(string command, string input = "") => _shell.OutputAsync($"{command} -b {Second}", input);
}
