using Chronik.Model;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Replication;

/// <summary>How a batch fits the state of its producer (KIP-98).</summary>
internal enum SequenceVerdict
{
    Append, // The batch is the next one, or the producer is not idempotent.
    Duplicate, // The batch was appended before; it gets the answer of the original.
    OutOfOrder, // A sequence is missing, or the batch is older than the remembered ones.
    Fenced, // A newer instance of the producer has written.
    WrongTransaction, // The transaction of the batch is not open, or the batch has none while one is open.
    CoordinatorFenced, // A newer transaction coordinator has written.
}

/// <summary>The producer's fields of a batch header, and when the batch was appended.</summary>
internal readonly record struct ProducerBatch(long ProducerId, short Epoch, int FirstSequence, int LastSequence, long TimestampMs)
{
    public bool IsIdempotent => ProducerId >= 0;

    public ProducerBatchKind Kind { get; init; } = ProducerBatchKind.Records;

    /// <summary>For a marker: the epoch of the coordinator that decided.</summary>
    public int CoordinatorEpoch { get; init; } = -1;

    public bool IsMarker => Kind is ProducerBatchKind.Abort or ProducerBatchKind.Commit;

    public static ProducerBatch Of(in RecordBatchView batch, long nowMs)
    {
        // A marker has the time of its decision. The times of other batches come from their clients.
        long timestampMs = batch.IsLogAppendTime || batch.IsControl ? batch.MaxTimestamp : nowMs;
        // Compaction may have removed records; the header still has the last sequence.
        ProducerBatch producer = new(batch.ProducerId, batch.ProducerEpoch, batch.BaseSequence, batch.LastSequence, timestampMs);
        if (!batch.IsTransactional) return producer;
        if (TransactionMarkers.Read(batch) is not var (isCommit, coordinatorEpoch))
            return producer with { Kind = ProducerBatchKind.Transactional };
        return producer with
        {
            Kind = isCommit ? ProducerBatchKind.Commit : ProducerBatchKind.Abort,
            CoordinatorEpoch = coordinatorEpoch,
        };
    }
}

internal readonly record struct OriginalBatch(KafkaOffset BaseOffset, long TimestampMs)
{
    public static readonly OriginalBatch None = new(KafkaOffset.Unknown, -1);
}

/// <summary>
/// The idempotent producers of one partition, with the last five batches of each. A batch is recorded when the leader appends it, so that
/// later batches in flight are judged correctly, and again when it is applied. When leadership is lost, unapplied batches are forgotten.
/// Checkpoints hold only applied batches. A producer with an open transaction is never forgotten.
/// </summary>
internal sealed class ProducerStates(int maxProducers)
{
    /// <summary>Batches remembered per producer: as many as Kafka allows in flight.</summary>
    public const int Window = 5;

    private const int KeptCapacity = 256;

    private readonly Dictionary<long, ProducerState> _producers = [];
    private int _forgottenEarly;

    public int Count => _producers.Count;

    /// <summary>An estimate of the producers' memory.</summary>
    public long Bytes { get; private set; }

    /// <summary>The transactions of all applied batches.</summary>
    public TransactionIndex Transactions { get; private set; } = TransactionIndex.Empty;

    /// <summary>True if any transaction is known, open or ended.</summary>
    public bool HasTransactions =>
        Transactions.OpenCount > 0 || Transactions.Aborted.Count > 0 || _producers.Values.Any(producer => producer.HasTransactions);

    public SequenceVerdict ValidateSequence(in ProducerBatch batch, out OriginalBatch original)
    {
        original = OriginalBatch.None;
        if (!_producers.TryGetValue(batch.ProducerId, out ProducerState? known)) return SequenceVerdict.Append;
        if (batch.Epoch < known.Epoch) return SequenceVerdict.Fenced;
        if (batch.FirstSequence < 0) return SequenceVerdict.Append; // A coordinator's batch: it has no sequence, and is not repeated.
        if (!known.ExpectsSequence && batch.Epoch == known.Epoch) return SequenceVerdict.Append;
        if (batch.Epoch > known.Epoch) return batch.FirstSequence == 0 ? SequenceVerdict.Append : SequenceVerdict.OutOfOrder;
        if (known.Find(batch.FirstSequence, batch.LastSequence, out original)) return SequenceVerdict.Duplicate;
        return batch.FirstSequence == SequenceAfter(known.LastSequence, 1) ? SequenceVerdict.Append : SequenceVerdict.OutOfOrder;
    }

    /// <summary>True if a recent batch of the producer began with the same sequence, whatever its length.</summary>
    internal bool HasFirstSequence(in ProducerBatch batch, out OriginalBatch original)
    {
        original = OriginalBatch.None;
        return _producers.TryGetValue(batch.ProducerId, out ProducerState? known) && known.Find(batch.FirstSequence, null, out original);
    }

    /// <summary>A batch that begins a transaction needs a coordinator's confirmation, and no marker since.</summary>
    /// <param name="confirmedAt">See <see cref="BatchAppend.ConfirmedAt"/>.</param>
    public SequenceVerdict ValidateTransaction(in ProducerBatch batch, KafkaOffset? confirmedAt)
    {
        _producers.TryGetValue(batch.ProducerId, out ProducerState? known);
        bool isOpen = known is { IsOpen: true };
        if (batch.Kind == ProducerBatchKind.Records) return isOpen ? SequenceVerdict.WrongTransaction : SequenceVerdict.Append;
        if (isOpen && known!.Epoch == batch.Epoch) return SequenceVerdict.Append;
        bool isConfirmed = !isOpen && confirmedAt is { } at && (known is null || known.LastMarker < at);
        return isConfirmed ? SequenceVerdict.Append : SequenceVerdict.WrongTransaction;
    }

    /// <summary>
    /// Checks whether a marker may be appended. A repeated marker is a duplicate. <c>isRaised</c> is true if the marker's producer epoch is
    /// above its transaction's (KIP-890). <c>decision</c> numbers the coordinator's decision to commit or abort; -1 for none.
    /// </summary>
    public SequenceVerdict ValidateMarker(in ProducerBatch marker, bool isRaised, long decision)
    {
        if (!_producers.TryGetValue(marker.ProducerId, out ProducerState? known)) return SequenceVerdict.Append;
        if (decision >= 0 && known.Decision >= decision) return SequenceVerdict.Duplicate;
        if (marker.CoordinatorEpoch < known.CoordinatorEpoch) return SequenceVerdict.CoordinatorFenced;
        if (marker.Epoch < known.Epoch) return SequenceVerdict.Fenced;
        if (!isRaised || marker.Epoch > known.Epoch) return SequenceVerdict.Append;
        // The producer has the raised epoch already, so this marker was appended before. An open transaction is a later one.
        return known.IsOpen ? SequenceVerdict.Fenced : SequenceVerdict.Duplicate;
    }

    public KafkaOffset MarkerOf(long producerId) =>
        _producers.TryGetValue(producerId, out ProducerState? known) ? known.LastMarker : KafkaOffset.Unknown;

    public long LastMarkerMs(long producerId) =>
        _producers.TryGetValue(producerId, out ProducerState? known) ? known.LastMarkerMs : -1;

    public bool Knows(long producerId) => _producers.ContainsKey(producerId);

    /// <summary>False if the partition cannot know the batch's right sequence.</summary>
    public bool KnowsSequence(in ProducerBatch batch) =>
        _producers.TryGetValue(batch.ProducerId, out ProducerState? known) && (known.ExpectsSequence || batch.Epoch != known.Epoch);

    public void Record(in ProducerBatch batch, KafkaOffset baseOffset, KafkaOffset nextOffset, long decision = -1)
    {
        ProducerState producer = GetOrAdd(batch.ProducerId);
        Bytes -= producer.Bytes;
        producer.Append(batch, baseOffset, nextOffset);
        Bytes += producer.Bytes;
        if (decision >= 0) producer.Decision = decision;
    }

    /// <summary>Called when a batch is applied, whether or not it was recorded before.</summary>
    public void Apply(in ProducerBatch batch, KafkaOffset baseOffset, KafkaOffset nextOffset)
    {
        ApplyToProducer(batch, baseOffset, nextOffset);
        if (batch.Kind == ProducerBatchKind.Records) return;
        Transactions = batch.IsMarker
            ? Transactions.End(batch.ProducerId, baseOffset, batch.Kind == ProducerBatchKind.Commit)
            : Transactions.Begin(batch.ProducerId, batch.Epoch, baseOffset);
    }

    /// <summary>Applies a batch before the log's start, unless this or a later batch of its producer is applied already.</summary>
    public void ApplyDeleted(in ProducerBatch batch, KafkaOffset baseOffset, KafkaOffset nextOffset)
    {
        if (_producers.TryGetValue(batch.ProducerId, out ProducerState? known) && known.HasAppliedUpTo(nextOffset)) return;
        ApplyToProducer(batch, baseOffset, nextOffset);
        // No records are left for readers to wait for or to skip, so no transaction begins, and none counts as aborted.
        if (batch.IsMarker) Transactions = Transactions.End(batch.ProducerId, baseOffset, isCommit: true);
    }

    public void ForgetAborted(KafkaOffset before) => Transactions = Transactions.From(before);

    /// <summary>Adds the aborted transactions that another state of the same log knows.</summary>
    public void AddAborted(ProducerStates others) => Transactions = Transactions.WithAbortedOf(others.Transactions);

    /// <summary>Forgets unapplied batches from an offset on.</summary>
    public void RollBack(KafkaOffset from = default)
    {
        foreach ((long id, ProducerState producer) in _producers)
            if (!producer.RollBack(from))
                Remove(id);
    }

    public void Clear()
    {
        _producers.Clear();
        Bytes = 0;
        Transactions = TransactionIndex.Empty;
    }

    /// <summary>The header of a producer's last batch holds its sequence, so compaction must keep that batch.</summary>
    public HashSet<KafkaOffset> LastOffsets() => [.. _producers.Values.Select(producer => producer.LastAppliedOffset)];

    public void Expire(long beforeMs)
    {
        foreach ((long id, ProducerState producer) in _producers)
            if (producer.LastTimestampMs < beforeMs && !IsOpen(id, producer))
                Remove(id);
        if (_producers.Capacity > Math.Max(KeptCapacity, 4 * _producers.Count)) _producers.TrimExcess();
    }

    /// <summary>How many producers the partition's limit has removed since the last call.</summary>
    public int TakeForgottenEarly() => Interlocked.Exchange(ref _forgottenEarly, 0);

    public IReadOnlyList<ProducerSummary> Summaries() =>
    [
        .. _producers.Select(p => new ProducerSummary(p.Key, p.Value.Epoch, p.Value.LastSequence, p.Value.LastTimestampMs)
        {
            CoordinatorEpoch = p.Value.CoordinatorEpoch,
            OpenSince = Transactions.OpenSince(p.Key),
        }),
    ];

    /// <summary>The sequence that is <paramref name="count"/> after another one; 0 follows 2^31 - 1.</summary>
    public static int SequenceAfter(int sequence, int count) => (int)(((long)sequence + count) & int.MaxValue);

    /// <summary>Writes only applied batches.</summary>
    public void WriteTo(BinaryWriter writer, bool hasTransactions)
    {
        List<KeyValuePair<long, ProducerState>> kept = [.. _producers.Where(p => p.Value.HasApplied)];
        writer.Write(kept.Count);
        foreach ((long id, ProducerState producer) in kept) producer.WriteTo(writer, id, hasTransactions);
        if (hasTransactions) Transactions.WriteTo(writer);
    }

    public void ReadFrom(BinaryReader reader, bool hasTransactions)
    {
        for (int left = reader.ReadInt32(); left > 0; left--)
        {
            long id = reader.ReadInt64();
            Remove(id);
            Add(id, ProducerState.ReadFrom(reader, hasTransactions));
        }

        if (hasTransactions) Transactions = TransactionIndex.ReadFrom(reader);
    }

    private ProducerState GetOrAdd(long id)
    {
        if (_producers.TryGetValue(id, out ProducerState? producer)) return producer;
        if (_producers.Count >= maxProducers) ForgetOldest();
        return Add(id, new ProducerState());
    }

    private ProducerState Add(long id, ProducerState producer)
    {
        _producers.Add(id, producer);
        Bytes += producer.Bytes;
        return producer;
    }

    private void Remove(long id)
    {
        if (_producers.Remove(id, out ProducerState? removed)) Bytes -= removed.Bytes;
    }

    private void ApplyToProducer(in ProducerBatch batch, KafkaOffset baseOffset, KafkaOffset nextOffset)
    {
        ProducerState producer = GetOrAdd(batch.ProducerId);
        Bytes -= producer.Bytes;
        producer.Apply(batch, baseOffset, nextOffset);
        Bytes += producer.Bytes;
    }

    /// <summary>Forgets the producers that have been idle longest, to make room for a tenth more.</summary>
    private void ForgetOldest()
    {
        int excess = Math.Max(1, maxProducers / 10);
        List<long> oldest =
        [
            .. _producers.Where(p => !IsOpen(p.Key, p.Value)).OrderBy(p => p.Value.LastTimestampMs).Take(excess).Select(p => p.Key),
        ];
        foreach (long id in oldest) Remove(id);
        _forgottenEarly += oldest.Count;
    }

    /// <summary>True if an applied or appended batch has opened a transaction that has not ended.</summary>
    private bool IsOpen(long id, ProducerState producer) => producer.IsOpen || Transactions.OpenSince(id) != KafkaOffset.Unknown;
}
