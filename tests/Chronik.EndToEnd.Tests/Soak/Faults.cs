using Chronik.EndToEnd.Tests.Clusters;
using Chronik.EndToEnd.Tests.Clusters.Processes;
using Chronik.EndToEnd.Tests.Clusters.Wire;
using Chronik.EndToEnd.Tests.Clusters.Work;
using Chronik.Model;
using Chronik.Protocol.Messages;

namespace Chronik.EndToEnd.Tests.Soak;

/// <summary>The events of the soak. Each ends when all nodes run again.</summary>
/// <param name="scenario">The cluster.</param>
/// <param name="progress">Waits until all clients have made progress.</param>
internal sealed class Faults(Scenario scenario, Func<Task> progress)
{
    private static readonly TimeSpan AdminTimeout = TimeSpan.FromSeconds(8);

    /// <summary>The node that only <see cref="KillAllAsync"/> ends, because a restart would hide its leaks.</summary>
    public NodeProcess Survivor => Cluster.Nodes[0];

    /// <summary>The events during which the cluster must go on serving.</summary>
    public Func<Task>[] Partial => [KillAsync, MoveAsync, PauseAsync, EmptyDiskAsync];

    private TestCluster Cluster => scenario.Cluster;

    public Task KillAllAsync()
    {
        Say("all nodes are killed");
        foreach (NodeProcess node in Cluster.Nodes) node.Kill();
        return Cluster.StartAllAsync();
    }

    private async Task KillAsync()
    {
        KillOne("is killed");
        await progress();
        await Cluster.StartAllAsync();
    }

    private async Task PauseAsync()
    {
        NodeProcess victim = Cluster.AnyNode();
        Say($"node {victim.Id} is paused");
        await victim.PauseAsync();
        await scenario.ProgressAsync(); // Not all clients: librdkafka waits for a minute before it leaves a silent broker.
        await victim.ResumeAsync();
    }

    private async Task EmptyDiskAsync()
    {
        NodeProcess victim = KillOne("loses its disk");
        Directory.Delete(victim.Data, recursive: true);
        await Cluster.StartAllAsync();
        await scenario.RecoveredAsync(victim.Id);
    }

    /// <summary>Gives one partition of each topic other replicas, also of the internal topics.</summary>
    private async Task MoveAsync()
    {
        Say("partitions move");
        MetadataResponse all = await Cluster.Client.AskAnyAsync(new MetadataRequest { Topics = null }, 12);
        AlterPartitionReassignmentsRequest move = new() { TimeoutMs = 5_000 };
        foreach (MetadataResponse.MetadataResponseTopic topic in all.Topics)
        {
            if (topic.Name!.StartsWith(Workload.MadePrefix, StringComparison.Ordinal)) continue; // Those topics are soon deleted.
            MetadataResponse.MetadataResponsePartition partition = topic.Partitions.Shuffle().First();
            List<int> replicas = [.. Cluster.Nodes.Select(node => node.Id.Value).Shuffle().Take(partition.ReplicaNodes.Count)];
            move.Topics.Add(
                new() { Name = topic.Name, Partitions = [new() { PartitionIndex = partition.PartitionIndex, Replicas = replicas }] });
        }

        AlterPartitionReassignmentsResponse answer = await Eventually.GetAsync(
            () => Cluster.Client.AskAnyAsync(move, 1, AdminTimeout), one => !Errors.IsRetriable((KafkaError)one.ErrorCode));
        Assert.Equal(0, answer.ErrorCode);
        Assert.All(answer.Responses.SelectMany(topic => topic.Partitions), one => Assert.True(one.ErrorCode == 0, one.ErrorMessage));
        ListPartitionReassignmentsRequest list = new() { TimeoutMs = 5_000, Topics = null };
        await Eventually.GetAsync(() => Cluster.Client.AskAnyAsync(list, 0), moving => moving is { ErrorCode: 0, Topics: [] });
    }

    private NodeProcess KillOne(string what)
    {
        NodeProcess victim = Cluster.Nodes.Where(node => node != Survivor).Shuffle().First();
        Say($"node {victim.Id} {what}");
        victim.Kill();
        return victim;
    }

    private void Say(string what) => scenario.Say($"{DateTime.UtcNow:HH:mm:ss.fff} {what}");
}
