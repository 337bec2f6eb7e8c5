using Chronik.Model;

namespace Chronik.Replication;

/// <summary>Kafka's acks: when a produce request is answered.</summary>
internal enum RequiredAcks : short
{
    All = -1, // When the batch is committed and enough in-sync replicas have it (acks=all).
    None = 0, // Never (acks=0).
    Leader = 1, // When the batch is durable on the leader (acks=1).
}

/// <summary>
/// A record batch on its way into a partition. The sender has already checked its bytes (CRC, structure, size). The replica checks
/// leadership, in-sync replicas and idempotence.
/// </summary>
/// <param name="batch">A batch in format v2. The replica takes over the reference, and writes into the buffer.</param>
/// <param name="slot">Passed back to the sink, so that one sink can serve a request for many partitions.</param>
internal class BatchAppend(BufferSlice batch, RequiredAcks acks, IAppendSink? sink, int slot)
{
    public BufferSlice Batch { get; } = batch;

    public RequiredAcks Acks { get; } = acks;

    /// <summary>
    /// True if another node forwarded the batch. Earlier batches may have taken another way, and be lost or late. So the first batch of an
    /// idempotent producer must have sequence 0; otherwise the replica answers NOT_LEADER_OR_FOLLOWER, and the client sends again.
    /// </summary>
    public bool IsForwarded { get; init; }

    /// <summary>
    /// For a batch that begins a transaction here: the high watermark when the transaction coordinator was asked, and confirmed that this
    /// partition belongs to the transaction. Null if the coordinator was not asked.
    /// </summary>
    public KafkaOffset? ConfirmedAt { get; init; }

    /// <summary>
    /// Why the batch's transaction or schemas could not be confirmed; otherwise null. The sender leaves the refusal to the replica, so that
    /// the producer's later batches cannot overtake this one.
    /// </summary>
    public string? Unconfirmed { get; init; }

    /// <summary>Only the leader of this epoch may append the batch; unknown: any leader.</summary>
    public LeaderEpoch Epoch { get; init; } = LeaderEpoch.Unknown;

    /// <summary>
    /// For a marker: the number of the coordinator's decision to commit or abort, or -1. The marker is a duplicate unless this number is
    /// above that of the producer's last marker.
    /// </summary>
    public long Decision { get; init; } = -1;

    /// <summary>For a marker: true if its epoch is above that of the transaction that it ends (KIP-890).</summary>
    public bool IsRaised { get; init; }

    /// <summary>The batch is appended only if it gets this offset; otherwise the answer is OFFSET_OUT_OF_RANGE. Null for any.</summary>
    internal KafkaOffset? ExpectedOffset { get; init; }

    /// <summary>True for one of <see cref="ImportedBatches"/>. It keeps its times, and needs <see cref="ExpectedOffset"/>.</summary>
    internal bool IsImported { get; init; }

    /// <summary>The request's preceding batch. If it has failed, this one is refused, because it would follow a foreign one.</summary>
    internal BatchAppend? Previous { get; init; }

    internal bool HasFailed { get; private set; }

    /// <summary>Why the sender's checks refuse the batch. The repetition of an appended batch still gets its first answer.</summary>
    internal BatchRefusal? ValidationRefusal { get; init; }

    /// <summary>True if the producer may read the topic, so that a refusal may name a key's version.</summary>
    internal bool MayRead { get; init; }

    /// <summary>True for a batch that a broker has made. Its repetition may lack cancelled records.</summary>
    internal bool IsDelivery { get; init; }

    /// <summary>With LogAppendTime, the earliest timestamp. It orders the batch after records of other partitions.</summary>
    internal long NotBeforeMs { get; init; }

    internal void Answer(in AppendResult result)
    {
        HasFailed = result.Error != KafkaError.None;
        sink?.Appended(slot, result);
    }

    /// <summary>Answers with an error, and releases the batch.</summary>
    internal void Refuse(KafkaError error, string? message = null, int? badRecord = null)
    {
        Batch.Release();
        Answer(new AppendResult(error, KafkaOffset.Unknown, AppendResult.NoAppendTime, KafkaOffset.Unknown, message)
        {
            BadRecord = badRecord,
        });
    }
}

/// <param name="BadRecord">The index of the record that is the cause, in its batch; null if there is none.</param>
internal sealed record BatchRefusal(KafkaError Error, string Message, int? BadRecord = null)
{
    /// <summary>
    /// Makes the client retry. Without the lease, another leader may have newer versions of the keys, or this very batch.
    /// </summary>
    public static readonly BatchRefusal WithoutLease = new(KafkaError.NotEnoughReplicas, "this node may no longer lead the partition");

    public static BatchRefusal ForRecord(int record, string reason, KafkaError error = KafkaError.InvalidRecord) =>
        new(error, $"record {record} of the batch is refused: {reason}", record);
}

/// <summary>Receives the results of appends: once per request, on the replica's thread, so it must only hand them over.</summary>
internal interface IAppendSink
{
    void Appended(int slot, in AppendResult result);
}

/// <summary>The result of an append.</summary>
/// <param name="BaseOffset">
/// The offset of the first record. For a duplicate, the offset of the original. Unknown after an error, unless the batch is committed all
/// the same (NOT_ENOUGH_REPLICAS_AFTER_APPEND).
/// </param>
/// <param name="LogAppendTimeMs">
/// The broker's timestamp (LogAppendTime), otherwise -1. For a duplicate, the largest timestamp of the batch.
/// </param>
internal readonly record struct AppendResult(
    KafkaError Error, KafkaOffset BaseOffset, long LogAppendTimeMs, KafkaOffset LogStartOffset, string? Message)
{
    /// <summary>For a batch that keeps its producer's timestamps.</summary>
    public const long NoAppendTime = -1;

    /// <inheritdoc cref="BatchRefusal.BadRecord"/>
    internal int? BadRecord { get; init; }
}
