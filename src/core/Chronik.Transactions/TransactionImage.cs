using System.Collections.Immutable;
using Chronik.Model;

namespace Chronik.Transactions;

/// <summary>The state of a transactional id in the log. A change creates a new image, which takes effect when it is committed.</summary>
internal sealed record TransactionImage
{
    /// <summary>The highest epoch that a producer may get. The one after it is only for fencing.</summary>
    public const short LastEpochOfProducer = short.MaxValue - 1;

    public const short NoEpoch = -1;

    public const long NoProducer = -1;

    /// <summary>From this transaction version on, the epoch rises at the end of each transaction (KIP-890).</summary>
    public const short RaisingVersion = 2;

    public static readonly IComparer<TopicPartition> Order = Comparer<TopicPartition>.Create((a, b) =>
    {
        int byTopic = string.CompareOrdinal(a.Topic, b.Topic);
        return byTopic != 0 ? byTopic : a.Partition.CompareTo(b.Partition);
    });

    public static readonly ImmutableSortedSet<TopicPartition> None = ImmutableSortedSet.Create(Order);

    public required long ProducerId { get; init; }

    /// <summary>The producer id before this one. Its repeated requests are still recognized.</summary>
    public long PreviousProducerId { get; init; } = NoProducer;

    /// <summary>The producer id after this transaction, if no epochs are left for the current one.</summary>
    public long NextProducerId { get; init; } = NoProducer;

    /// <summary>While a transaction ends, the epoch of its markers.</summary>
    public short Epoch { get; init; } = NoEpoch;

    /// <summary>The previous epoch, if its producer may repeat a request with it. Not in the log.</summary>
    public short RetriedEpoch { get; init; } = NoEpoch;

    public required int TimeoutMs { get; init; }

    public TransactionStatus Status { get; init; }

    /// <summary>Ordered by topic and number, so that the records are the same on every node.</summary>
    public ImmutableSortedSet<TopicPartition> Partitions { get; init; } = None;

    /// <summary>
    /// The time of this change. It never decreases, and each end of a transaction increases it, even if the coordinators' clocks differ.
    /// The markers use it as their timestamp (see <see cref="TransactionOutcomes"/>).
    /// </summary>
    public long UpdatedAtMs { get; init; }

    public long StartedAtMs { get; init; } = -1;

    /// <summary>The version of the transaction protocol (KIP-890): 0 or <see cref="RaisingVersion"/>.</summary>
    public short ClientVersion { get; init; }

    public bool IsEnding => Status is TransactionStatus.PrepareCommit or TransactionStatus.PrepareAbort;

    /// <summary>True if the producer id has no further epoch for a producer.</summary>
    public bool IsExhausted => Epoch >= LastEpochOfProducer;

    /// <summary>The producer that owns the transactional id, or will own it after this transaction.</summary>
    public (long ProducerId, short Epoch) Current => NextProducerId == NoProducer ? (ProducerId, Epoch) : (NextProducerId, (short)0);

    public static KafkaError ValidateProducer(TransactionImage? image, long producerId, short epoch)
    {
        if (image is null || producerId != image.Current.ProducerId) return KafkaError.InvalidProducerIdMapping;
        return epoch == image.Current.Epoch ? KafkaError.None : KafkaError.ProducerFenced;
    }

    /// <summary>Adds partitions to the ongoing transaction, or begins a transaction with them.</summary>
    public TransactionImage WithPartitions(IEnumerable<TopicPartition> partitions, short clientVersion, long nowMs) => this with
    {
        Status = TransactionStatus.Ongoing,
        Partitions = (Status == TransactionStatus.Ongoing ? Partitions : None).Union(partitions),
        StartedAtMs = Status == TransactionStatus.Ongoing ? StartedAtMs : nowMs,
        UpdatedAtMs = Math.Max(nowMs, UpdatedAtMs),
        ClientVersion = clientVersion,
        RetriedEpoch = NoEpoch,
    };

    /// <summary>
    /// Decides the transaction. With <paramref name="bumpsEpoch"/> the markers have the next epoch, which fences late batches.
    /// </summary>
    public TransactionImage WithDecision(bool isCommit, bool bumpsEpoch, long nextProducerId, long nowMs) => this with
    {
        Status = isCommit ? TransactionStatus.PrepareCommit : TransactionStatus.PrepareAbort,
        Epoch = bumpsEpoch ? (short)(Epoch + 1) : Epoch,
        NextProducerId = nextProducerId,
        StartedAtMs = Status == TransactionStatus.Ongoing ? StartedAtMs : nowMs,
        Partitions = Status == TransactionStatus.Ongoing ? Partitions : None,
        UpdatedAtMs = Math.Max(nowMs, UpdatedAtMs + 1),
    };

    /// <summary>Ends the transaction after all partitions have confirmed their markers.</summary>
    public TransactionImage Completed(long nowMs)
    {
        TransactionImage completed = this with
        {
            Status = Status == TransactionStatus.PrepareCommit ? TransactionStatus.CompleteCommit : TransactionStatus.CompleteAbort,
            Partitions = None,
            UpdatedAtMs = Math.Max(nowMs, UpdatedAtMs),
        };
        return NextProducerId == NoProducer
            ? completed
            : completed with { ProducerId = NextProducerId, PreviousProducerId = ProducerId, NextProducerId = NoProducer, Epoch = 0 };
    }
}
