using Chronik.Model;
using Chronik.Storage;

namespace Chronik.Replication;

/// <summary>An immutable view of a replica, so that readers need not go through its mailbox. Each change makes a new one.</summary>
/// <remarks>
/// <see cref="LogStartOffset"/> &lt;= <see cref="LastStableOffset"/> &lt;= <see cref="HighWatermark"/> &lt;= <see cref="LogEndOffset"/>.
/// While a snapshot is incomplete, its batches may put the high watermark beyond the log end offset.
/// </remarks>
internal sealed record PartitionView
{
    /// <summary>True if this node leads and has committed in its own term, so that the high watermark is current.</summary>
    public required bool IsLeader { get; init; }

    /// <summary>None if there is no leader, or if this node was just elected and its high watermark may be out of date.</summary>
    public required NodeId Leader { get; init; }

    /// <summary>The node that clients should ask instead: the leader, or the last one; none if unknown.</summary>
    public NodeId LeaderHint { get; init; } = NodeId.None;

    /// <summary>The latest epoch that this replica knows: its Raft term, also on a follower.</summary>
    public required LeaderEpoch Epoch { get; init; }

    /// <summary>Records from here to the start of <see cref="Log"/> are read from the object store.</summary>
    public required KafkaOffset LogStartOffset { get; init; }

    /// <summary>The start of <see cref="Log"/> when this view was made. The log itself may begin later by now.</summary>
    internal KafkaOffset LocalStartOffset { get; init; }

    /// <summary>Records below it are committed: durable on a majority, unless the topic's durability is relaxed.</summary>
    public required KafkaOffset HighWatermark { get; init; }

    /// <summary>Open and aborted transactions below the high watermark.</summary>
    public TransactionIndex Transactions { get; init; } = TransactionIndex.Empty;

    public RemoteLog Remote { get; init; } = RemoteLog.Empty;

    /// <summary>What the share groups have finished, as far as it is committed.</summary>
    public ShareStates Shares { get; init; } = ShareStates.Empty;

    internal DeliveryStates Deliveries { get; init; } = DeliveryStates.Empty;

    /// <summary>
    /// Compaction stops here. In a copied topic, a record may replace an older one only once the object store has both. Otherwise a
    /// restored cluster might have neither.
    /// </summary>
    internal KafkaOffset CompactionLimit => Config.IsCopied && Remote.End < LastStableOffset ? Remote.End : LastStableOffset;

    /// <summary>Null for a topic without key.index. Unlike the view, it changes.</summary>
    internal KeyIndex? Keys { get; init; }

    /// <summary>Null without key.index.header.</summary>
    internal KeyIndex? HeaderValues { get; init; }

    /// <summary>True while the partition is being restored from the object store. It serves no clients until that is complete.</summary>
    public bool IsRestoring { get; init; }

    /// <inheritdoc cref="StateMachine.IsAhead"/>
    internal bool IsAhead { get; init; }

    /// <summary>Where read_committed stops: all transactions before it have ended.</summary>
    public KafkaOffset LastStableOffset => new(Math.Max(Transactions.StableBelow(HighWatermark).Value, LogStartOffset.Value));

    /// <summary>The offset after the last appended record, committed or not.</summary>
    public required KafkaOffset LogEndOffset { get; init; }

    /// <summary>
    /// The value for <see cref="BatchAppend.ConfirmedAt"/> if the transaction coordinator is asked now. Uncommitted entries do not count:
    /// another leader may write the transaction's marker in their place.
    /// </summary>
    /// <param name="isRaised">True if each transaction has a higher epoch than the one before. That alone fences late batches.</param>
    public KafkaOffset ConfirmedNow(bool isRaised) => isRaised ? new KafkaOffset(long.MaxValue) : HighWatermark;

    /// <summary>Only committed batches.</summary>
    public required PartitionLog Log { get; init; }

    /// <summary>Stays the same object until <see cref="Log"/> adds, replaces or deletes a segment. Unlike the view, it changes.</summary>
    internal object LogFiles => Log.Segments;

    public required EpochHistory Epochs { get; init; }

    public required TopicConfig Config { get; init; }

    public required IReadOnlyList<NodeId> Replicas { get; init; }

    /// <summary>True if <see cref="Replicas"/> is committed and no other node has a vote, as far as this replica knows.</summary>
    public bool AreReplicasSettled { get; init; }

    /// <summary>True if the replica lost its data and is being filled again. It has no vote until then.</summary>
    public bool IsRecovering { get; init; }

    /// <summary>The in-sync replicas. Only the leader knows them; a follower lists all replicas.</summary>
    public required IReadOnlyList<NodeId> Isr { get; init; }

    /// <summary>Why the partition serves no clients: failed storage, a violated invariant, or a running restore.</summary>
    public string? Failure { get; init; }
}
