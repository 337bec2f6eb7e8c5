using Chronik.ObjectStore;
using Chronik.Replication;

namespace Chronik.Broker.Remote;

/// <summary>The positions of one partition on their way to the store, during one leadership.</summary>
internal sealed class PendingPositions
{
    /// <summary>The values from which <see cref="Current"/> was made.</summary>
    public PositionSources? Sources { get; set; }

    public StoredPositions Current { get; set; } = StoredPositions.None;

    public long CurrentChecksum { get; set; }

    /// <summary>Of the positions that a restore would find; null until the store is listed.</summary>
    public long? StoredChecksum { get; set; }

    /// <summary>The object that the next one replaces; null if there is none.</summary>
    public string? StoredKey { get; set; }

    /// <summary>The share groups that the store knows from this leader; null before its first write.</summary>
    public IEnumerable<string>? StoredGroups { get; set; }

    /// <summary>Since when the store has had other positions; null if it has the current ones.</summary>
    public long? ChangedAt { get; set; }

    /// <summary>The positions that are written next; null if their time has not come.</summary>
    public StoredPositions? Next { get; set; }

    /// <summary>The moves that <see cref="Next"/> has passed, and that may not have reached their targets.</summary>
    public List<RecordMove> Moves { get; set; } = [];

    /// <summary>For the copies of these targets; null until the moves have arrived.</summary>
    public List<BackupBarrier>? Barriers { get; set; }
}

internal readonly record struct PositionSources(ShareStates Shares, bool IsCopied, ScheduleCursor? Cursor, long? End, int? Epoch);
