using System.Runtime.InteropServices;
using Chronik.Model;
using Chronik.Raft;
using Chronik.Storage;

namespace Chronik.Replication;

/// <summary>Writes the batches of a large flow to their segment before they are committed, so that the WAL only refers to them.</summary>
/// <remarks>
/// Such batches are called placed. A flow is large once its unapplied entries reach <c>DirectBytes</c> (0: never), and stays so while
/// placed batches wait for their commit.
/// </remarks>
internal sealed class DirectWriter(GroupContext group, PartitionLog log, HeldPayloads held)
{
    /// <summary>Call this for the entries of a write, which are the last ones of the core's log. Null if they were not placed.</summary>
    public Placement? Place(ReadOnlySpan<LogEntry> entries)
    {
        long minBytes = group.Node.Storage.DirectBytes;
        if (entries.Length == 0 || minBytes == 0) return null;
        bool isLargeFlow = held.Bytes >= minBytes || log.HasPlaced;
        if (!isLargeFlow) return null;

        // Without a sync, a reference could survive a power failure that its batch does not.
        if (group.Config.Durability != Durability.Fsync) return null;
        if (log.HasPlaced) return log.Place(entries);

        // The batches of earlier writes come first in the segment.
        UnappliedEntries waiting = group.Core.UnappliedTo(group.Core.LastIndex);
        if (waiting.Any(entry => entry is { Kind: EntryKind.Batch, Payload.Buffer: null })) return null; // They are only on disk.
        List<LogEntry> unapplied = [.. waiting];
        return log.Place(CollectionsMarshal.AsSpan(unapplied), earlier: unapplied.Count - entries.Length);
    }
}
