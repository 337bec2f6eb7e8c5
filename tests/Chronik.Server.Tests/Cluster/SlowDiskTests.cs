using System.Text.RegularExpressions;
using Chronik.Broker.Leadership;
using Chronik.Gateway.Tests;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Server.Tests.Metrics;
using Chronik.Storage.Testing;

namespace Chronik.Server.Tests;

/// <summary>Whole nodes with the times of production, so each step takes seconds.</summary>
[Trait("Tier", "3")]
public sealed class SlowDiskTests
{
    private const string Problem = "the disk is slow: a sync took ";

    [Fact]
    public async Task A_controller_whose_disk_hangs_is_named_and_leads_nothing_until_it_is_well()
    {
        MemoryDisk[] disks = [new(), new(), new()];
        await using TestCluster cluster = new() { Disks = id => disks[id - 1] };
        for (int id = 1; id <= disks.Length; id++)
            await cluster.BeginAsync(id, disks.Length, more: ("chronik.broker.replica.lag.time.max.ms", "2000"));
        foreach (ChronikHost host in cluster.Hosts) await host.Ready.WaitAsync(Eventually.Timeout);
        ChronikHost slow = await TestCluster.ControllerAsync(cluster.Hosts);
        ChronikHost other = cluster.Hosts.First(host => host != slow);
        NodeId node = slow.Node!.Id;
        NodeId[] replicas = [node, .. cluster.Hosts.Select(host => host.Node!.Id).Where(one => one != node)];
        NewTopic made = new() { Name = "t", Assignments = [new PartitionAssignment(0, replicas)] };
        await TestCluster.ApplyAsync(other.Node!, new CreateTopics([made]), KafkaError.TopicAlreadyExists);
        await Eventually.TrueAsync(async () => await cluster.LeaderAsync("t") == slow && other.Node!.Metadata.Topics.ContainsKey("t"));
        TopicId topic = other.Node!.Metadata.Topics["t"].Id;

        // One sync outlasts the detection, and the lag that a replica may have.
        disks[node.Value - 1].SyncTime = TimeSpan.FromSeconds(20);
        await Eventually.TrueAsync(async () =>
        {
            ChronikHost leader = await cluster.LeaderAsync("t");
            using KafkaClient client = await KafkaClient.ConnectAsync(leader.KafkaEndpoints[0]);
            try
            {
                await client.CallAsync(KafkaClient.Produce("t", KafkaClient.Batch("a")), 9);
            }
            catch (IOException) when (leader == slow)
            {
                // A stalled node closes the connections that wait for it, so that clients look for the new leader.
                Assert.Matches(@"\nchronik_node_unfit\S*stalled\S* 1\b", (await Scrape.OfAsync(slow)).Text);
            }

            return other.Node.Locate(topic, 0) is { Leader.IsSome: true } location && !location.Isr.Contains(node)
                && other.Node.Controller.IsSome && other.Node.Controller != node;
        });

        using HttpClient http = new() { BaseAddress = other.HttpAddress };

        // The stall has moved the leaderships before the disk counts as slow.
        await Eventually.TrueAsync(async () => (await http.GetStringAsync(new Uri("/cluster/status", UriKind.Relative)))
            .Contains($"\"diskProblem\":\"{Problem}", StringComparison.Ordinal));
        (_, string status, _) = await ClusterShell.RunAsync(["status", "--http", other.HttpAddress!.Authority]);
        Assert.Contains($"node {node}: {Problem}", status);

        // The console names only the worst problem.
        await Eventually.TrueAsync(async () => (await http.GetStringAsync(new Uri("/api/v1/cluster", UriKind.Relative)))
            .Contains("work is stalled: ", StringComparison.Ordinal));

        // A stalled node leaves out its meters if they are late.
        await Eventually.TrueAsync(async () => Regex.IsMatch((await Scrape.OfAsync(slow)).Text, @"\nchronik_disk_slow\S* 1\b"));
        Assert.Matches(@"\nchronik_disk_slow\S* 0\b", (await Scrape.OfAsync(other)).Text);
        ItemResult refused = Assert.Single(await other.Node.MoveLeadersAsync([new LeaderMove(topic, 0, node)], Eventually.Timeout));
        Assert.StartsWith($"node {node} is not fit to lead: work ", refused.Message);

        disks[node.Value - 1].SyncTime = TimeSpan.Zero;
        await Eventually.TrueAsync(() => other.Node.Locate(topic, 0)!.Leader == node);
        Assert.DoesNotContain(Problem, await http.GetStringAsync(new Uri("/cluster/status", UriKind.Relative)));
    }
}
