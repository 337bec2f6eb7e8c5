using Chronik.Broker.Controller;
using Chronik.Broker.Operations;
using Chronik.Broker.Partitions;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Replication;

namespace Chronik.Broker.Restarts;

/// <summary>To /user/chronik/rpc: asks which replicas of a node are behind. Answered with <see cref="SyncDescribed"/>.</summary>
internal sealed class DescribeSync : IRpcMessage
{
    public static readonly DescribeSync Instance = new();
}

/// <param name="Behind">Replicas that lack records or have failed, or whose leader has not said where its log ends.</param>
/// <param name="Leaderless">Replicas that cannot catch up, because their partition has no leader.</param>
internal sealed record SyncDescribed(IReadOnlyList<PartitionId> Behind, IReadOnlyList<PartitionId> Leaderless) : IRpcMessage
{
    /// <summary>The brokers that the node is not in contact with.</summary>
    public IReadOnlyList<NodeId> Unreachable { get; init; } = [];

    /// <summary>Why none of the node's replicas can be counted on, as the rest of a sentence; null if they can.</summary>
    public string? Problem { get; init; }
}

/// <param name="InSync">The in-sync replicas that a partition's leader has announced; null if no leader is known.</param>
/// <param name="Ask">Asks another node; returns null if no answer comes.</param>
internal sealed record RestartSetup(
    NodeContext Node,
    LocalPartitions Partitions,
    INodes Nodes,
    Func<PartitionId, IReadOnlyList<NodeId>?> InSync,
    Func<NodeId, IRpcMessage, Task<object?>> Ask)
{
    /// <summary>Null if no answer comes in time.</summary>
    public async Task<TAnswer?> AskAsync<TAnswer>(NodeId node, IRpcMessage request, TimeSpan timeout)
        where TAnswer : class
    {
        Task<object?> answer = Ask(node, request);
        await Task.WhenAny(answer, Task.Delay(timeout, Node.Time));
        return answer.IsCompleted ? await answer as TAnswer : null;
    }
}

/// <summary>Finds the replicas of this node that have not caught up. Thread-safe.</summary>
/// <remarks>
/// The in-sync replicas alone do not tell: a follower stays among them for replica.lag.time.max.ms after its node has stopped. So this
/// class asks the leaders where their logs end, and gives the replicas a moment to get there.
/// The simulator runs this folder in virtual time, so its classes await without ConfigureAwait(false).
/// </remarks>
internal sealed class SyncCheck(RestartSetup setup)
{
    /// <summary>
    /// A replica counts as caught up if it reaches its leader's end within this time. If another node then stops, producers wait no longer
    /// than this for the replica.
    /// </summary>
    public static readonly TimeSpan CatchUpTime = TimeSpan.FromSeconds(1);

    public static readonly TimeSpan LeaderTimeout = TimeSpan.FromSeconds(2);

    private const int ListedMax = 1_000; // An answer must fit into one message.

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(50);

    private NodeId Self => setup.Node.Self;

    private PublishedMetadata Metadata => setup.Node.Metadata;

    public async Task<SyncDescribed> RunAsync()
    {
        Dictionary<PartitionId, long> ends = await AskLeadersAsync();
        long began = setup.Node.Time.GetTimestamp();
        bool IsCatchingUp(PartitionId id) => ends.ContainsKey(id) && !HasCaughtUp(id, ends);
        while (VotingReplicas().Any(IsCatchingUp) && setup.Node.Time.GetElapsedTime(began) < CatchUpTime)
            await Task.Delay(PollInterval, setup.Node.Time);
        ILookup<bool, PartitionId> late = VotingReplicas().Where(id => !HasCaughtUp(id, ends)).ToLookup(MayHaveLeader);
        return new SyncDescribed(Behind: [.. late[true]], Leaderless: [.. late[false]])
        {
            Unreachable = [.. Metadata.Image.Brokers.Keys.Where(node => !setup.Nodes.IsAlive(node))],
            Problem = FindProblem(),
        };
    }

    private string? FindProblem()
    {
        if (setup.Nodes.StalledSince(Self).HasValue) return "is stalled";
        return setup.Node.Storage.HasRoom ? null : "has a full disk";
    }

    /// <summary>As <see cref="RunAsync"/>, but short enough for another node.</summary>
    public async Task<SyncDescribed> AnswerAsync()
    {
        SyncDescribed found = await RunAsync();
        int late = found.Behind.Count + found.Leaderless.Count;
        return late <= ListedMax ? found : new SyncDescribed([], []) { Problem = $"has {late} replicas that are behind" };
    }

    /// <summary>The metadata, and the partitions that have a voter on this node. A replica that a move adds has no vote yet.</summary>
    private IEnumerable<PartitionId> VotingReplicas()
    {
        yield return PartitionId.Metadata;
        foreach (TopicImage topic in Metadata.Image.Topics.Values)
            for (int i = 0; i < topic.Partitions.Length; i++)
                if (topic.Partitions[i].Origin.Contains(Self)) yield return new PartitionId(topic.Id, i);
    }

    private async Task<Dictionary<PartitionId, long>> AskLeadersAsync()
    {
        List<Task<LeaderEndOffsets?>> others =
        [
            .. Metadata.Image.Brokers.Keys.Where(node => node != Self).OrderBy(node => node.Value)
                .Select(node => setup.AskAsync<LeaderEndOffsets>(node, DescribeEndOffsets.Instance, LeaderTimeout)),
        ];
        List<TopicEndOffsets> topics = [.. LeaderEndOffsets.Of(setup.Partitions, DescribeEndOffsets.Instance).Topics];
        foreach (Task<LeaderEndOffsets?> answer in others) topics.AddRange((await answer)?.Topics ?? []);
        Dictionary<PartitionId, long> ends = [];
        foreach (TopicEndOffsets topic in topics)
        {
            for (int i = 0; i < topic.Partitions.Count; i++)
            {
                PartitionId id = new(topic.Topic, topic.Partitions[i]);
                ends[id] = Math.Max(topic.Ends[i], ends.GetValueOrDefault(id)); // Two nodes answer if the leader has changed meanwhile.
            }
        }

        return ends;
    }

    private bool HasCaughtUp(PartitionId id, Dictionary<PartitionId, long> ends)
    {
        if (!ends.TryGetValue(id, out long end) || setup.Partitions.Find(id)?.PublishedView is not { Failure: null } view) return false;
        if (id != PartitionId.Metadata)
            return !view.IsRecovering && view.HighWatermark.Value >= end && setup.InSync(id)?.Contains(Self) == true;
        bool lacksVote = view.IsRecovering && view.Replicas.Contains(Self);
        return !lacksVote && Metadata.Latest.End.Value >= end;
    }

    /// <summary>A broker that only this node does not reach may be the leader.</summary>
    private bool MayHaveLeader(PartitionId id)
    {
        MetadataImage image = Metadata.Image;
        if (image.Find(id) is not { } partition || setup.InSync(id) is not null) return true;
        return partition.Replicas.Any(node => image.Brokers.GetValueOrDefault(node) is { IsLive: true } && !setup.Nodes.IsAlive(node));
    }
}
