using Chronik.Model;
using Chronik.Storage;

namespace Chronik.Replication;

/// <summary>
/// Lends a replica one object for its writes to the WAL. With thousands of partitions, most have one small write at a time, and new objects
/// for each would be a quarter of the node's garbage.
/// </summary>
internal sealed class ReusedWrite
{
    private const int EntriesMax = 4; // An idle replica keeps their room.

    private readonly WalWrite _write = new();
    private readonly List<LogEntry> _entries = [];
    private ulong? _lentTo; // The number of the pending write that has the object.

    /// <summary>A write with a copy of these entries. The caller sets all other properties.</summary>
    public WalWrite For(ulong number, List<LogEntry> entries)
    {
        if (_lentTo is not null || entries.Count > EntriesMax) return new WalWrite { Entries = entries.ToArray() };
        _lentTo = number;
        _entries.AddRange(entries);
        _write.Entries = _entries;
        return _write;
    }

    public void OnWriteEnded(ulong number)
    {
        if (_lentTo != number) return;
        _lentTo = null;

        // An idle replica must not keep a buffer or a segment alive.
        _entries.Clear();
        _write.Placement = null;
    }
}
