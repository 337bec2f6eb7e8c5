using Chronik.Model;

namespace Chronik.Replication;

/// <summary>Abort and Commit are the markers that end a transaction.</summary>
internal enum ProducerBatchKind : byte
{
    Records = 0,
    Transactional = 1,
    Abort = 2,
    Commit = 3,
}

/// <summary>One producer of a partition: its latest batches and markers, oldest first. The applied ones come before the others.</summary>
internal sealed class ProducerState
{
    private const int OwnBytes = 128; // With its place in the partition's dictionary.

    private RecentBatches _batches;
    private int _appliedCount;
    private short _firstMarkerEpoch = -1; // Set if the partition first heard of the producer through a marker. Not stored.

    public int Bytes => OwnBytes + _batches.Bytes;

    public short Epoch => _batches[^1].Epoch;

    public int LastSequence => _batches[^1].LastSequence;

    /// <summary>False if only markers have come since the partition forgot the producer, which may then go on with any sequence.</summary>
    public bool ExpectsSequence => LastSequence >= 0 || Epoch != _firstMarkerEpoch;

    public long LastTimestampMs => _batches[^1].TimestampMs;

    public bool HasApplied => _appliedCount > 0;

    /// <summary>The last offset of its latest applied batch with records; unknown if it has none in its present epoch.</summary>
    public KafkaOffset LastAppliedOffset
    {
        get
        {
            int at = _appliedCount - 1;
            while (at >= 0 && _batches[at].IsMarker) at--;
            return at < 0 ? KafkaOffset.Unknown : _batches[at].NextOffset + -1;
        }
    }

    /// <summary>True if it has an open transaction, applied or only appended.</summary>
    public bool IsOpen => _batches[^1].Kind == ProducerBatchKind.Transactional;

    public bool HasTransactions => CoordinatorEpoch >= 0 || _batches.Exists(from: 0, batch => batch.Kind != ProducerBatchKind.Records);

    /// <summary>The offset of its last marker; unknown if a batch follows.</summary>
    public KafkaOffset LastMarker =>
        _batches[^1].IsMarker ? _batches[^1].BaseOffset : KafkaOffset.Unknown;

    /// <summary>The time of its last applied marker; -1 if there is none.</summary>
    public long LastMarkerMs
    {
        get
        {
            int at = FindLastMarker();
            return at < 0 ? -1 : _batches[at].TimestampMs;
        }
    }

    /// <summary>The epoch of the coordinator that last ended a transaction; -1 before.</summary>
    public int CoordinatorEpoch { get; private set; } = -1;

    /// <summary>
    /// A coordinator numbers its decisions to commit or abort. This is the number of the last one whose marker this leader appended, or -1.
    /// It serves to recognise repeated markers, and is not stored.
    /// </summary>
    public long Decision { get; set; } = -1;

    public bool HasAppliedUpTo(KafkaOffset offset) => HasApplied && _batches[_appliedCount - 1].NextOffset >= offset;

    public void Append(in ProducerBatch batch, KafkaOffset baseOffset, KafkaOffset nextOffset)
    {
        if (batch.IsMarker && _batches.Count == 0) _firstMarkerEpoch = batch.Epoch;

        // A marker has no sequence. Later records continue the sequence before the marker, or start at 0 in a new epoch.
        bool keepsSequence = batch.IsMarker && _batches.Count > 0 && _batches[^1].Epoch == batch.Epoch;
        int last = keepsSequence ? _batches[^1].LastSequence : batch.LastSequence;
        uint offsets = (uint)(nextOffset - baseOffset);
        _batches.Add(new RecentBatch(batch.Kind, batch.Epoch, batch.FirstSequence, last, baseOffset, offsets, batch.TimestampMs));
    }

    public void Apply(in ProducerBatch batch, KafkaOffset baseOffset, KafkaOffset nextOffset)
    {
        // This replica has not appended the batch as a leader, so the batch replaces all unapplied ones.
        if (_appliedCount == _batches.Count || _batches[_appliedCount].BaseOffset != baseOffset)
        {
            RollBack(KafkaOffset.Zero);
            Append(batch, baseOffset, nextOffset);
        }

        if (batch.IsMarker) CoordinatorEpoch = batch.CoordinatorEpoch;
        _appliedCount++;
        // Forget the batches that have left the window, and those of earlier producer epochs.
        int forgetCount = Math.Max(0, _appliedCount - ProducerStates.Window);
        while (forgetCount < _appliedCount && _batches[forgetCount].Epoch != batch.Epoch) forgetCount++;
        Forget(forgetCount);
    }

    /// <summary>Forgets the oldest batches, but keeps the last marker of the epoch: it shows which transactions have ended.</summary>
    private void Forget(int count)
    {
        int marker = FindLastMarker();
        bool keepsMarker = marker >= 0 && marker < count && _batches[marker].Epoch == _batches[_appliedCount - 1].Epoch;
        if (keepsMarker)
        {
            count--;
            _batches[count] = _batches[marker];
        }

        _batches.RemoveFirst(count);
        _appliedCount -= count;
    }

    private int FindLastMarker()
    {
        int at = _appliedCount - 1;
        while (at >= 0 && !_batches[at].IsMarker) at--;
        return at;
    }

    /// <summary>Forgets unapplied batches from an offset on; false if nothing is left.</summary>
    public bool RollBack(KafkaOffset from)
    {
        int kept = _appliedCount;
        while (kept < _batches.Count && _batches[kept].BaseOffset < from) kept++;
        bool dropsMarker = _batches.Exists(from: kept, batch => batch.IsMarker);
        if (dropsMarker) Decision--; // The coordinator's retry of the dropped marker must not count as a duplicate.
        _batches.KeepFirst(kept);
        return kept > 0;
    }

    public bool Find(int firstSequence, int? lastSequence, out OriginalBatch original)
    {
        for (int i = _batches.Count - 1; i >= Math.Max(0, _batches.Count - ProducerStates.Window); i--)
        {
            RecentBatch batch = _batches[i];
            if (batch.FirstSequence != firstSequence || batch.Epoch != Epoch) continue;
            if (lastSequence is not null && batch.LastSequence != lastSequence) continue;
            original = new OriginalBatch(batch.BaseOffset, batch.TimestampMs);
            return true;
        }

        original = OriginalBatch.None;
        return false;
    }

    public void WriteTo(BinaryWriter writer, long id, bool hasTransactions)
    {
        writer.Write(id);
        writer.Write(_batches[_appliedCount - 1].Epoch);
        if (hasTransactions) writer.Write(CoordinatorEpoch);
        writer.Write((byte)_appliedCount);
        for (int i = 0; i < _appliedCount; i++)
        {
            RecentBatch batch = _batches[i];
            if (hasTransactions) writer.Write((byte)batch.Kind);
            writer.Write(batch.FirstSequence);
            writer.Write(batch.LastSequence);
            writer.Write(batch.BaseOffset.Value);
            writer.Write(batch.NextOffset.Value);
            writer.Write(batch.TimestampMs);
        }
    }

    public static ProducerState ReadFrom(BinaryReader reader, bool hasTransactions)
    {
        ProducerState producer = new();
        short epoch = reader.ReadInt16();
        if (hasTransactions) producer.CoordinatorEpoch = reader.ReadInt32();
        for (int left = reader.ReadByte(); left > 0; left--)
        {
            ProducerBatchKind kind = hasTransactions ? (ProducerBatchKind)reader.ReadByte() : ProducerBatchKind.Records;
            int firstSequence = reader.ReadInt32();
            int lastSequence = reader.ReadInt32();
            KafkaOffset baseOffset = new(reader.ReadInt64());
            uint offsets = (uint)(reader.ReadInt64() - baseOffset.Value);
            producer._batches.Add(new RecentBatch(kind, epoch, firstSequence, lastSequence, baseOffset, offsets, reader.ReadInt64()));
        }

        producer._appliedCount = producer._batches.Count;
        return producer;
    }
}
