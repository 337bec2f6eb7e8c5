using Chronik.ObjectStore;
using Chronik.Replication;

namespace Chronik.Broker.Backup;

/// <summary>
/// Tracks the upload of a partition's share group and schedule positions, during one leadership. The scheduler's thread changes it.
/// </summary>
internal sealed class PendingPositions
{
    private volatile Saved? _saved;

    /// <summary>The values from which <see cref="Current"/> was made.</summary>
    public PositionSources? Sources { get; set; }

    public StoredPositions Current { get; set; } = StoredPositions.None;

    public long CurrentChecksum { get; set; }

    /// <summary>The checksum of the positions that a restore would find; null until the store is listed.</summary>
    public long? StoredChecksum { get; set; }

    /// <summary>The <see cref="BackupContext.CheckedSince"/> for which the store was listed.</summary>
    public long ListedFor { get; set; }

    /// <summary>The object that the next one replaces; null if there is none.</summary>
    public string? StoredKey { get; set; }

    /// <summary>The share groups that the store knows from this leader; null before its first write.</summary>
    public IEnumerable<string>? StoredGroups { get; set; }

    /// <summary>The positions that are written next; null if their time has not come.</summary>
    public PositionWrite? PendingWrite { get; set; }

    /// <summary>True once this leader has seen its positions in the store. Thread-safe.</summary>
    public bool IsKnown => _saved is not null;

    /// <summary>The last timestamp whose positions the store has; null while that is unknown.</summary>
    public long? SavedAt => _saved?.At;

    /// <summary>Records that the store has the positions of this view.</summary>
    public void MarkCurrent(PartitionView view, long now) => _saved = new Saved(now, view.Shares, view.Deliveries.Cursor);

    /// <summary>Records that the store has the positions of an earlier time.</summary>
    public void MarkStoredAsOf(long at) => _saved = new Saved(at, null, null);

    /// <summary>Zero if the store has the positions of the view; null while that is unknown. Thread-safe.</summary>
    public TimeSpan? AgeOf(PartitionView view, TimeProvider time)
    {
        if (_saved is not { } saved) return null;
        bool isCurrent = saved.Shares == view.Shares && saved.Cursor == view.Deliveries.Cursor;
        // Outdated positions are at least one tick old, because zero means current.
        return isCurrent ? TimeSpan.Zero : TimeSpan.FromTicks(Math.Max(1, time.GetElapsedTime(saved.At).Ticks));
    }

    /// <param name="Shares">Null if the log has had other positions since.</param>
    private sealed record Saved(long At, ShareStates? Shares, ScheduleCursor? Cursor);
}

internal readonly record struct PositionSources(PartitionPositions Positions, long? End, int? Epoch);

/// <summary>Positions that are written once the store has the deliveries and dead letters that they have passed.</summary>
/// <param name="TakenAt">The timestamp at which the log had them.</param>
/// <param name="Deliveries">The deliveries that the positions have passed, and that may not have reached their targets.</param>
internal sealed record PositionWrite(StoredPositions Positions, long TakenAt, List<Delivery> Deliveries)
{
    /// <summary>The barriers of the deliveries' target topics that are not reached yet; null until the deliveries have arrived.</summary>
    public List<BackupBarrier>? Barriers { get; set; }
}
