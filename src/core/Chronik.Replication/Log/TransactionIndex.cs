using System.Collections.Immutable;
using Chronik.Model;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Replication;

/// <summary>An aborted transaction, with the data that readers need.</summary>
/// <param name="FirstOffset">Its first batch.</param>
/// <param name="LastOffset">Its marker.</param>
/// <param name="StableOffset">
/// No transaction before this offset was open when the marker was applied, so later aborted transactions begin here or after it.
/// </param>
internal readonly record struct AbortedTransaction(
    long ProducerId, KafkaOffset FirstOffset, KafkaOffset LastOffset, KafkaOffset StableOffset);

/// <summary>A transaction that has records and no marker yet.</summary>
internal readonly record struct OpenTransaction(short Epoch, KafkaOffset FirstOffset);

/// <summary>Open and aborted transactions. Immutable, so that a reader gets them from the same moment as the batches.</summary>
internal sealed class TransactionIndex
{
    public static readonly TransactionIndex Empty = new([], [], AbortedList.Empty);

    private readonly ImmutableDictionary<long, OpenTransaction> _open;
    private readonly ImmutableSortedSet<(long FirstOffset, long ProducerId)> _byOffset;
    private readonly AbortedList _aborted;

    private TransactionIndex(
        ImmutableDictionary<long, OpenTransaction> open, ImmutableSortedSet<(long FirstOffset, long ProducerId)> byOffset,
        AbortedList aborted)
    {
        _open = open;
        _byOffset = byOffset;
        _aborted = aborted;
    }

    /// <summary>In the order of their markers.</summary>
    public IReadOnlyList<AbortedTransaction> Aborted => _aborted;

    public int OpenCount => _open.Count;

    /// <summary>The last stable offset of a log that is committed up to <paramref name="end"/>.</summary>
    public KafkaOffset StableBelow(KafkaOffset end) =>
        _byOffset.IsEmpty || _byOffset.Min.FirstOffset >= end.Value ? end : new KafkaOffset(_byOffset.Min.FirstOffset);

    public bool IsOpen(long producerId, short epoch) =>
        _open.TryGetValue(producerId, out OpenTransaction transaction) && transaction.Epoch == epoch;

    public IEnumerable<(long ProducerId, short Epoch)> Open => _open.Select(open => (open.Key, open.Value.Epoch));

    /// <summary>The first offset of a producer's open transaction; unknown if there is none.</summary>
    public KafkaOffset OpenSince(long producerId) =>
        _open.TryGetValue(producerId, out OpenTransaction transaction) ? transaction.FirstOffset : KafkaOffset.Unknown;

    /// <summary>The aborted transactions that may have records in a range of offsets.</summary>
    public IEnumerable<AbortedTransaction> AbortedBetween(KafkaOffset from, KafkaOffset to)
    {
        int low = 0;
        int high = _aborted.Count;
        while (low < high)
        {
            int middle = (low + high) / 2;
            if (_aborted[middle].LastOffset < from) low = middle + 1;
            else high = middle;
        }

        for (; low < _aborted.Count; low++)
        {
            AbortedTransaction aborted = _aborted[low];
            if (aborted.FirstOffset < to) yield return aborted;
            if (aborted.StableOffset >= to) yield break;
        }
    }

    public bool IsAborted(long producerId, KafkaOffset offset)
    {
        foreach (AbortedTransaction aborted in AbortedBetween(offset, offset + 1))
            if (aborted.ProducerId == producerId) return true;
        return false;
    }

    /// <summary>True if consumers of committed records get the records of a batch below the last stable offset.</summary>
    internal bool IsVisible(in RecordBatchView batch) =>
        !batch.IsControl && !(batch.IsTransactional && IsAborted(batch.ProducerId, batch.BaseOffset));

    internal TransactionIndex Begin(long producerId, short epoch, KafkaOffset firstOffset) => _open.ContainsKey(producerId)
        ? this
        : new(_open.Add(producerId, new OpenTransaction(epoch, firstOffset)), _byOffset.Add((firstOffset.Value, producerId)), _aborted);

    internal TransactionIndex End(long producerId, KafkaOffset marker, bool isCommit)
    {
        if (!_open.TryGetValue(producerId, out OpenTransaction transaction)) return this;
        TransactionIndex rest =
            new(_open.Remove(producerId), _byOffset.Remove((transaction.FirstOffset.Value, producerId)), _aborted);
        if (isCommit) return rest;
        KafkaOffset stable = rest.StableBelow(new KafkaOffset(marker.Value + 1));
        return new(rest._open, rest._byOffset, _aborted.Add(new(producerId, transaction.FirstOffset, marker, stable)));
    }

    /// <summary>Drops the aborted transactions that ended before an offset. Open transactions stay.</summary>
    internal TransactionIndex From(KafkaOffset offset)
    {
        int gone = 0;
        while (gone < _aborted.Count && _aborted[gone].LastOffset < offset) gone++;
        return gone == 0 ? this : new(_open, _byOffset, _aborted.WithoutFirst(gone));
    }

    /// <summary>Adds the aborted transactions that another index of the same entries knows.</summary>
    internal TransactionIndex WithAbortedOf(TransactionIndex other)
    {
        SortedDictionary<KafkaOffset, AbortedTransaction> all = [];
        foreach (AbortedTransaction transaction in _aborted.Concat(other._aborted))
            if (!all.TryGetValue(transaction.LastOffset, out AbortedTransaction known) || transaction.FirstOffset < known.FirstOffset)
                all[transaction.LastOffset] = transaction;
        AbortedTransaction[] aborted = [.. all.Values];
        // Recompute each StableOffset, from the last marker backwards. laterBegin is the lowest first offset of the transactions that end
        // later or are still open.
        KafkaOffset laterBegin = StableBelow(new KafkaOffset(long.MaxValue));
        for (int i = aborted.Length - 1; i >= 0; i--)
        {
            KafkaOffset afterMarker = aborted[i].LastOffset + 1;
            aborted[i] = aborted[i] with { StableOffset = afterMarker < laterBegin ? afterMarker : laterBegin };
            if (aborted[i].FirstOffset < laterBegin) laterBegin = aborted[i].FirstOffset;
        }

        return new(_open, _byOffset, AbortedList.Of(aborted));
    }

    internal void WriteTo(BinaryWriter writer)
    {
        writer.Write(_open.Count);
        foreach ((long producerId, OpenTransaction transaction) in _open)
        {
            writer.Write(producerId);
            writer.Write(transaction.Epoch);
            writer.Write(transaction.FirstOffset.Value);
        }

        writer.Write(_aborted.Count);
        foreach (AbortedTransaction aborted in _aborted)
        {
            writer.Write(aborted.ProducerId);
            writer.Write(aborted.FirstOffset.Value);
            writer.Write(aborted.LastOffset.Value);
            writer.Write(aborted.StableOffset.Value);
        }
    }

    internal static TransactionIndex ReadFrom(BinaryReader reader)
    {
        TransactionIndex index = Empty;
        for (int left = reader.ReadInt32(); left > 0; left--)
            index = index.Begin(reader.ReadInt64(), reader.ReadInt16(), new KafkaOffset(reader.ReadInt64()));
        IEnumerable<AbortedTransaction> aborted = Enumerable.Range(0, Math.Max(0, reader.ReadInt32()))
            .Select(_ => new AbortedTransaction(reader.ReadInt64(), ReadOffset(), ReadOffset(), ReadOffset()));
        return new(index._open, index._byOffset, AbortedList.Of(aborted));

        KafkaOffset ReadOffset() => new(reader.ReadInt64());
    }
}
