using Chronik.Model;

namespace Chronik.Broker.Backup;

/// <summary>One partition of a <see cref="BackupBarrier"/>. It is done when the store has the state of its leader's first answer.</summary>
/// <param name="wantedEnd">If not null, it counts in place of the end in that answer.</param>
internal sealed class BarrierMark(PartitionId id, TopicPartition name, BarrierScope scope, long? wantedEnd)
{
    private CopyDescribed? _first;
    private bool _hasPositions;

    public PartitionId Id => id;

    public TopicPartition Name => name;

    /// <summary>False for a topic that is not copied. The store still gets its positions.</summary>
    public bool NeedsRecords { get; set; } = true;

    /// <summary>True if a leader has answered the last poll.</summary>
    public bool HasLeader { get; set; }

    /// <summary>The latest answer; null before the first.</summary>
    public CopyDescribed? Last { get; private set; }

    /// <summary>The store must have the records before it; null until a leader has answered.</summary>
    public long? WantedEnd { get; private set; } = wantedEnd;

    /// <summary>The offsets that the store still lacks.</summary>
    public long OffsetsLeft
    {
        get
        {
            if (!NeedsRecords || id == PartitionId.Metadata) return 0;
            return WantedEnd is { } end && Last is { } last ? Math.Max(0, end - last.CopiedTo) : 0;
        }
    }

    /// <summary>Why the barrier still waits for this partition; null if it is done.</summary>
    public string? Obstacle
    {
        get
        {
            if (!HasLeader || Last is not { } last) return "it has no leader that answers";
            if (last.IsRestoring) return scope == BarrierScope.Everything ? "it is being restored" : null;
            bool lacksRecords = NeedsRecords && last.CopiedTo < WantedEnd;
            if (id == PartitionId.Metadata) return lacksRecords ? "the store lacks the last changes of topics or settings" : null;
            if (NeedsRecords && !last.IsWhole) return "its leader has not found all its objects in the store yet";
            if (lacksRecords && last.CopiedTo >= last.StableEnd) return $"a transaction is open since offset {last.StableEnd}";
            if (lacksRecords) return $"the store lacks its offsets {last.CopiedTo} to {WantedEnd - 1}";
            if (scope is BarrierScope.Records or BarrierScope.StableRecords) return null;
            if (!_hasPositions) return "the store lacks the positions of its share groups or its schedule";
            if (scope != BarrierScope.Everything) return null;
            bool isDeletionStored = last.StoredStart >= _first!.LogStart;
            return isDeletionStored ? null : "its last deletion waits until the store has all earlier records";
        }
    }

    /// <param name="waited">The barrier's age when the question was sent. Positions that are younger have all changes before it.</param>
    public void Note(CopyDescribed copy, TimeSpan waited)
    {
        if (!copy.IsRestoring)
        {
            _first ??= copy;
            bool wantsOnlyStable = scope is BarrierScope.StableRecords or BarrierScope.BeforeStop;
            long end = wantsOnlyStable && _first.StableEnd is { } stableEnd ? stableEnd : _first.End;
            WantedEnd = Math.Min(WantedEnd ?? end, copy.End); // With relaxed durability, a log may come back shorter.
        }

        Last = copy;
        HasLeader = true;
        bool isOlderNode = copy is { StableEnd: null, IsRestoring: false }; // It says nothing of positions.
        _hasPositions |= copy.PositionsAge <= waited.TotalSeconds || (isOlderNode && scope == BarrierScope.BeforeStop);
    }
}
