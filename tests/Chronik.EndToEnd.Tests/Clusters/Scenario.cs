using System.Diagnostics;
using Chronik.EndToEnd.Tests.Clusters.Processes;
using Chronik.EndToEnd.Tests.Clusters.Work;
using Chronik.Model;
using Chronik.Protocol.Messages;
using Xunit.Abstractions;
using Xunit.Sdk;

namespace Chronik.EndToEnd.Tests.Clusters;

/// <summary>
/// A cluster of three nodes with a workload, a fault, and a final check. Prints how long appends stopped. It never asserts that time, which
/// depends more on the machine than on the broker.
/// </summary>
internal sealed class Scenario(TestCluster cluster, Workload workload, ITestOutputHelper output)
{
    /// <summary>Cluster tests run one after the other, because each needs the processors.</summary>
    public const string Collection = "clusters";

    /// <summary>
    /// Settings of every node. Rebalances do not wait for a second member, so that a short test sees them. A test has one group and one
    /// transactional id, so further partitions for coordinators would only cost time.
    /// </summary>
    public static readonly string[] Settings =
    [
        "--set", "chronik.groups.initial-rebalance-delay=0s", "--set", "chronik.broker.default.replication.factor=3",
        "--set", "chronik.broker.offsets.topic.num.partitions=3", "--set", "chronik.broker.transaction.state.log.num.partitions=3",
    ];

    public TestCluster Cluster => cluster;

    public static async Task RunAsync(
        ITestOutputHelper output, Func<Scenario, Task> fault, TestCluster? over = null, short replicas = 3)
    {
        await using TestCluster cluster = over ?? new TestCluster(3, null, Settings);
        await cluster.StartAllAsync();
        Workload workload = new(cluster.Client, replicas);
        try
        {
            await workload.StartAsync();
            Scenario scenario = new(cluster, workload, output);
            await fault(scenario);
            await workload.ProgressAsync();
            output.WriteLine(await workload.CheckAsync());
        }
        catch (Exception e)
        {
            workload.Abandon();
            throw new XunitException($"{e.Message}\n{e.StackTrace}\n{cluster.Story()}", e);
        }
    }

    /// <summary>
    /// Applies a fault to a node, waits until every partition accepts writes again, and prints how long they did not: for the partitions
    /// that the node led, and for the others.
    /// </summary>
    public async Task MeasureAsync(string what, NodeId victim, Func<NodeProcess, Task> fault)
    {
        IReadOnlyList<NodeId> leaders = await cluster.Client.LeadersAsync(Workload.Topic);
        IEnumerable<int> all = Enumerable.Range(0, leaders.Count);
        long since = Stopwatch.GetTimestamp();
        await fault(cluster[victim]);
        await workload.ProgressAsync();
        Gap led = workload.GapOf(all.Where(partition => leaders[partition] == victim), since);
        Gap others = workload.GapOf(all.Where(partition => leaders[partition] != victim), since);
        Say($"{what}: longest time without an append: led by node {victim} {led}, by others {others}");
    }

    /// <summary>
    /// Restarts a node, and prints the total number of elections. When several nodes are down, only the last one is waited for.
    /// </summary>
    public async Task BringBackAsync(NodeId node, bool isLast = true)
    {
        long before = await EpochsAsync();
        cluster[node].Start();
        if (!isLast) return;
        await cluster[node].ReadyAsync();
        await workload.ProgressAsync();
        Say($"node {node} is back: leader epochs of {Workload.Topic} add up to {before} before and {await EpochsAsync()} after");
    }

    /// <summary>
    /// Waits until a node that lost its disk has restored all its replicas, and every leader counts them as in sync. The ISR alone would
    /// not suffice: it may still be from before the loss.
    /// </summary>
    public Task RecoveredAsync(NodeId node) => Eventually.TrueAsync(async () =>
    {
        MetadataResponse all = await cluster.Client.AskAnyAsync(new MetadataRequest { Topics = null }, 12);
        List<MetadataResponse.MetadataResponsePartition> here =
            [.. all.Topics.SelectMany(topic => topic.Partitions).Where(partition => partition.ReplicaNodes.Contains(node.Value))];
        string metrics = await cluster[node].MetricsAsync();
        return here.All(partition => partition.ErrorCode == 0 && partition.IsrNodes.Contains(node.Value))
            && Metrics.Value(metrics, "chronik_partitions") > here.Count // The metadata's replica counts, too.
            && Metrics.Value(metrics, "chronik_partition_recovering") == 0;
    }, $"node {node} has everything again and is in sync everywhere");

    /// <summary>Checks that no write is acknowledged for a while.</summary>
    public async Task StandsStillAsync(TimeSpan time)
    {
        // Writes from before the fault may still be answered, and this process may receive the answers late.
        long before = -1;
        for (int tries = 0; tries < 10 && workload.Acknowledged != before; tries++)
        {
            before = workload.Acknowledged;
            await Task.Delay(TimeSpan.FromSeconds(3));
        }

        await Task.Delay(time);
        Assert.Equal(before, workload.Acknowledged);
    }

    public async Task<NodeId> LeaderAsync() => (await cluster.Client.LeadersAsync(Workload.Topic))[0];

    public Task ProgressAsync() => workload.ProgressAsync();

    public async Task<NodeId> CoordinatorAsync()
    {
        NodeId node = NodeId.None;
        await Eventually.TrueAsync(async () =>
        {
            node = (await cluster.Client.CoordinatorAsync(Workload.Group))?.Node ?? NodeId.None;
            return node.IsSome;
        }, "the group has a coordinator");
        return node;
    }

    public void Say(string text) => output.WriteLine(text);

    private async Task<long> EpochsAsync()
    {
        MetadataResponse response = await cluster.Client.MetadataAsync(Workload.Topic);
        return response.Topics[0].Partitions.Sum(partition => (long)partition.LeaderEpoch);
    }
}
