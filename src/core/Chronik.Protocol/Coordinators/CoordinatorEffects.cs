using Chronik.Model;

namespace Chronik.Protocol;

/// <summary>The answer to a request.</summary>
/// <param name="Token">The token that came with the request.</param>
/// <param name="Response">The answer.</param>
/// <param name="Refusal">For the log: the limit that refused the request, and its key. Null when no limit did.</param>
internal readonly record struct CoordinatorReply(object Token, IResponseMessage Response, string? Refusal = null);

/// <summary>One record for a coordinator's log, in Kafka's own format. A value of null is a tombstone.</summary>
internal readonly record struct CoordinatorRecord(byte[] Key, byte[]? Value)
{
    public int Length => Key.Length + (Value?.Length ?? 0);
}

/// <summary>Records that must reach the log together, and in the order of their ids.</summary>
/// <param name="Id">The number that <see cref="Coordinator.Settle"/> reports back.</param>
/// <param name="Records">At least one.</param>
/// <param name="Transaction">The transaction that the records belong to. It gets a batch of its own.</param>
internal readonly record struct CoordinatorWrite(
    long Id, IReadOnlyList<CoordinatorRecord> Records, CoordinatorTransaction? Transaction = null);

/// <summary>A producer's transaction that commits offsets.</summary>
/// <param name="ProducerId">The producer.</param>
/// <param name="ProducerEpoch">The producer's epoch.</param>
/// <param name="ConfirmedAt">
/// An offset that the log had reached when the transaction's coordinator confirmed that the transaction is open. Null when the log itself
/// shows that.
/// </param>
internal readonly record struct CoordinatorTransaction(long ProducerId, short ProducerEpoch, KafkaOffset? ConfirmedAt = null);

/// <summary>What a coordinator asks for. The caller carries it out after each input, and clears it.</summary>
internal class CoordinatorEffects
{
    /// <summary>Answers that may leave now: the log has everything that they promise.</summary>
    public List<CoordinatorReply> Replies { get; } = [];

    /// <summary>Writes to append, in this order.</summary>
    public List<CoordinatorWrite> Writes { get; } = [];

    /// <summary>
    /// When <see cref="Coordinator.Tick"/> is due, in milliseconds since 1970; null for never. Replaces the time of the input before. An
    /// early tick does no harm.
    /// </summary>
    public long? WakeAtMs { get; internal set; }

    public virtual void Clear()
    {
        Replies.Clear();
        Writes.Clear();
        WakeAtMs = null;
    }
}
