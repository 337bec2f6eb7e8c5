using Chronik.Model;

namespace Chronik.Broker.Backup;

/// <summary>
/// Tracks one partition for a <see cref="BackupBarrier"/>, which polls the partition's leader. The leader's first answer sets the goal: the
/// log's end and start at that time. Later answers show how much of that state the object store has.
/// </summary>
/// <param name="wantedEnd">The offset to wait for; null to take the log's end from the first answer.</param>
internal sealed class BarrierMark(PartitionId id, TopicPartition name, BarrierScope scope, long? wantedEnd)
{
    private CopyDescribed? _firstAnswer;
    private bool _arePositionsStored;

    public PartitionId Id => id;

    public TopicPartition Name => name;

    /// <summary>False for a topic that is not copied. The store still gets its positions.</summary>
    public bool NeedsRecords { get; set; } = true;

    /// <summary>True if a leader has answered the last poll.</summary>
    public bool HasLeader { get; set; }

    /// <summary>The latest answer; null before the first.</summary>
    public CopyDescribed? LastAnswer { get; private set; }

    /// <summary>The store must have the records before this offset; null until a leader has answered.</summary>
    public long? WantedEnd { get; private set; } = wantedEnd;

    /// <summary>The number of offsets that the store still lacks.</summary>
    public long OffsetsLeft
    {
        get
        {
            if (!NeedsRecords || id == PartitionId.Metadata) return 0;
            return WantedEnd is { } end && LastAnswer is { } last ? Math.Max(0, end - last.CopiedTo) : 0;
        }
    }

    /// <summary>Why the barrier still waits for this partition; null if it is done.</summary>
    public string? Obstacle
    {
        get
        {
            if (!HasLeader || LastAnswer is not { } last) return "it has no leader that answers";
            if (last.IsRestoring) return scope == BarrierScope.Everything ? "it is being restored" : null;
            bool lacksRecords = NeedsRecords && last.CopiedTo < WantedEnd;
            if (id == PartitionId.Metadata) return lacksRecords ? "the store lacks the last changes of topics or settings" : null;
            if (NeedsRecords && !last.IsWhole) return "its leader has not found all its objects in the store yet";
            if (lacksRecords && last.CopiedTo >= last.StableEnd) return $"a transaction is open since offset {last.StableEnd}";
            if (lacksRecords) return $"the store lacks its offsets {last.CopiedTo} to {WantedEnd - 1}";
            if (scope is BarrierScope.Records or BarrierScope.StableRecords) return null;
            if (!_arePositionsStored) return "the store lacks the positions of its share groups or its schedule";
            if (scope != BarrierScope.Everything) return null;
            bool isDeletionStored = last.StoredStart >= _firstAnswer!.LogStart;
            return isDeletionStored ? null : "its last deletion waits until the store has all earlier records";
        }
    }

    /// <param name="barrierAge">The barrier's age when the poll was sent.</param>
    public void RecordAnswer(CopyDescribed copy, TimeSpan barrierAge)
    {
        if (!copy.IsRestoring)
        {
            _firstAnswer ??= copy;
            bool wantsOnlyStable = scope is BarrierScope.StableRecords or BarrierScope.BeforeDeletion or BarrierScope.BeforeStop;
            long end = wantsOnlyStable && _firstAnswer.StableEnd is { } stableEnd ? stableEnd : _firstAnswer.End;
            WantedEnd = Math.Min(WantedEnd ?? end, copy.End); // With relaxed durability, a log may come back shorter.
        }

        LastAnswer = copy;
        HasLeader = true;
        // Stored positions that are younger than the barrier include every change from before the barrier was created.
        _arePositionsStored |= copy.PositionsAge <= barrierAge.TotalSeconds;
    }
}
