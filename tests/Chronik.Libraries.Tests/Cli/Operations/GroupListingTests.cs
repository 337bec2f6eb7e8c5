using Chronik.Admin;
using Chronik.Client;
using Chronik.Testing;

namespace Chronik.Cli.Tests;

[Trait("Tier", "2")]
public sealed class GroupListingTests
{
    [Fact]
    public async Task The_list_does_not_wait_for_a_broker_that_has_left_the_cluster_meanwhile()
    {
        await using ChronikCluster brokers = await ChronikCluster.StartAsync();
        await brokers.CreateTopicAsync("orders");
        using SocketDialer dialer = new(brokers.BootstrapServers, security: null);
        using KafkaCluster cluster = new(dialer, Eventually.Timeout, CancellationToken.None);
        await new GroupReset("billing", IsShared: false, [new ResetRow("orders", Partition: 0, From: null, To: 0)]).ApplyAsync(cluster);
        int coordinator = Assert.Single(await GroupListing.ListAsync(cluster)).Coordinator;

        Task losing = brokers.LoseNodeAsync(coordinator);

        await Eventually.GetAsync(() => GroupListing.ListAsync(cluster), groups => groups.Any(one => one.Coordinator != coordinator));
        await losing;
    }
}
