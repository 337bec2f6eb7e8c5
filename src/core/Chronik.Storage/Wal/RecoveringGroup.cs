using Chronik.Model;

namespace Chronik.Storage;

/// <summary>One partition while the WAL is read: its checkpoint, and the records after it.</summary>
internal sealed class RecoveringGroup
{
    private readonly StoredEntries _entries = new();
    private readonly List<ReferencedFile> _references = []; // One for each entry that is a reference.

    public RecoveringGroup(PartitionId id, StoredCheckpoint? stored)
    {
        Id = id;
        Stored = stored;
        Index = new WalGroup(id);
        if (stored is null) return;
        HardState = stored.Checkpoint.HardState;
        Index.Release(stored.Checkpoint.Index, HardState);
    }

    public PartitionId Id { get; }

    public StoredCheckpoint? Stored { get; }

    /// <summary>Where the partition's entries lie in the WAL.</summary>
    public WalGroup Index { get; }

    public HardState HardState { get; private set; } = new(Term.Zero, NodeId.None);

    public IReadOnlyList<LogEntry> Entries => _entries;

    /// <summary>
    /// The first gap in the entries, as an error text. It counts only at the end of the WAL: a later record may truncate these entries or
    /// delete the partition, whose first entries may be gone together with their file and checkpoint.
    /// </summary>
    public string? Gap { get; set; }

    private LogIndex CheckpointIndex => Stored?.Checkpoint.Index ?? LogIndex.Zero;

    public void SetHardState(HardState state, uint generation)
    {
        if (!WalGroup.IsNewer(state, HardState)) return;
        HardState = state;
        Index.SetHardState(state, generation);
    }

    public void TruncateFrom(LogIndex index)
    {
        if (index <= Index.Last.Next) Gap = null;
        Index.TruncateFrom(index);
        _entries.TruncateFrom(index);
        while (_references.Count > 0 && _references[^1].Last >= index) _references.RemoveAt(_references.Count - 1);
    }

    /// <summary>The last reference to each segment file. A reference is an entry whose batch lies in a segment, not in the WAL.</summary>
    public IReadOnlyList<ReferencedFile> ReferencedFiles() =>
        _references.Count == 0 ? [] : [.. _references.GroupBy(reference => reference.Name).Select(file => file.Last())];

    /// <summary>Returns false if a gap precedes the entry. Skips an entry that the checkpoint covers.</summary>
    public bool TryAdd(LogEntry entry, WalLocation location, WalReference? reference)
    {
        if (entry.Index <= CheckpointIndex) return true;
        if (Gap is not null || entry.Index != Index.Last.Next) return false;
        Index.Add(entry.Index, location);
        _entries.Add(entry);
        if (reference is { } to) _references.Add(new ReferencedFile(to.Segment, (long)to.Position + to.Batch.Bytes, entry.Index));
        return true;
    }
}
