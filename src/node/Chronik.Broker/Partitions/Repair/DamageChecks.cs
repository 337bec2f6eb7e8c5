using Akka.Event;
using Chronik.Broker.Controller;
using Chronik.Broker.Transport;
using Chronik.Model;
using Chronik.Replication;
using Chronik.Storage;

namespace Chronik.Broker.Partitions;

/// <summary>Asks a partition's leader whether a damaged replica can be filled from its log.</summary>
internal sealed record CanRepair(TopicId Topic, int Partition) : IRpcMessage;

/// <param name="IsIntact">True if the node leads the partition, and knows of no damage in its log.</param>
internal sealed record RepairAnswer(bool IsIntact) : IRpcMessage
{
    public static RepairAnswer Of(LocalPartitions partitions, CanRepair request)
    {
        Partition? replica = partitions.Find(new PartitionId(request.Topic, request.Partition));
        if (replica is not { PublishedView: { IsLeader: true, Log.FailedReads: var reads }, Statistics.IsDamaged: false })
            return new(IsIntact: false);
        if (!reads.HasNewFindings) return new(IsIntact: true);

        // Not every reader reports what it meets. The check that follows this report confirms the finding, or clears it.
        reads.Add("a reader has met bytes that it could not use");
        return new(IsIntact: false);
    }
}

internal enum DamageVerdict
{
    Remains,
    Repairable, // It remains, and the leader knows of no damage in its own log.
    Gone,
    Unknown, // The check must be repeated.
}

/// <summary>To /partitions: the checks of a damaged replica have ended.</summary>
/// <param name="Suspect">The report that would drop the replica; null for a replica that had to stay.</param>
internal sealed record DamageChecked(Partition Replica, string Reason, ReplicaSuspect? Suspect, DamageVerdict Verdict)
    : IDeadLetterSuppression;

/// <summary>
/// Checks whether a disk's errors have passed, and whether a leader is intact. Both take time, so /partitions does not wait for them.
/// </summary>
internal sealed class DamageChecks(NodeContext node, ILoggingAdapter logger)
{
    private readonly ReadRetries _retries = new(node.Time, logger);

    /// <summary>Asks a leader. False if it does not answer.</summary>
    public static async Task<bool> AskLeaderAsync(NodeRpcClient rpc, NodeId leader, PartitionId id) =>
        await rpc.AskAsync(leader, new CanRepair(id.Topic, id.Partition)).ConfigureAwait(false) is RepairAnswer { IsIntact: true };

    /// <param name="leader">The leader to ask if the damage remains; none if the replica must stay anyway.</param>
    public async Task<DamageVerdict> RunAsync(Partition replica, NodeId leader)
    {
        LogCondition condition = await _retries.RunAsync(replica.Name, replica.PublishedView.Log).ConfigureAwait(false);
        if (condition == LogCondition.Intact) return DamageVerdict.Gone;
        if (condition == LogCondition.Unknown) return DamageVerdict.Unknown;
        bool isRepairable = leader.IsSome && await node.IsLeaderIntact(leader, replica.Id).ConfigureAwait(false);
        return isRepairable ? DamageVerdict.Repairable : DamageVerdict.Remains;
    }
}
