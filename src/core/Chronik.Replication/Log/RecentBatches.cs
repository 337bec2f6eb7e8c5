using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Chronik.Model;

namespace Chronik.Replication;

/// <summary>What a partition remembers of a producer's batch or marker, in 32 bytes.</summary>
[StructLayout(LayoutKind.Auto)]
internal readonly record struct RecentBatch(
    ProducerBatchKind Kind, short Epoch, int FirstSequence, int LastSequence, KafkaOffset BaseOffset, uint Offsets, long TimestampMs)
{
    public KafkaOffset NextOffset => BaseOffset + Offsets;

    public bool IsMarker => Kind is ProducerBatchKind.Abort or ProducerBatchKind.Commit;
}

/// <summary>A list that needs no array for its first batch, because many producers write only once.</summary>
internal struct RecentBatches
{
    private const int ArrayBytes = 24;

    private RecentBatch _first;
    private RecentBatch[]? _later;

    public int Count { get; private set; }

    /// <summary>The memory beside this value.</summary>
    public readonly int Bytes => _later is null ? 0 : ArrayBytes + (_later.Length * Unsafe.SizeOf<RecentBatch>());

    public RecentBatch this[int at]
    {
        readonly get
        {
            Invariant.Require((uint)at < (uint)Count);
            return at == 0 ? _first : _later![at - 1];
        }

        set
        {
            if (at == 0) _first = value;
            else _later![at - 1] = value;
        }
    }

    public void Add(in RecentBatch batch)
    {
        if (Count > (_later?.Length ?? 0)) Array.Resize(ref _later, Math.Max(ProducerStates.Window, 2 * (Count - 1)));
        this[Count++] = batch;
    }

    public readonly bool Exists(int from, Predicate<RecentBatch> match)
    {
        for (int at = from; at < Count; at++)
            if (match(this[at])) return true;
        return false;
    }

    public void RemoveFirst(int count)
    {
        if (count == 0) return;
        for (int at = count; at < Count; at++) this[at - count] = this[at];
        Count -= count;
    }

    public void KeepFirst(int count) => Count = count;
}
