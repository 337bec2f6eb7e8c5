using System.Runtime.InteropServices;

namespace Chronik.Storage;

/// <summary>
/// Makes a segment's index fit its checkpoint at the start. The last page of a log's last index is not synced, so a power failure may have
/// cut or torn it. Lost entries are made again from the batches (docs/decisions/checkpoints.md).
/// </summary>
internal readonly struct IndexRecovery(IDisk disk, int indexInterval, StorageFault fault)
{
    /// <param name="length">The length of the index file; -1 if it is missing.</param>
    public void Recover(Segment segment, long length, bool isLast)
    {
        int entries = segment.Index.FileEntries;
        int synced = isLast ? entries - (entries % SegmentIndex.PageEntries) : entries;
        if (length < BytesOf(synced))
        {
            disk.Open(segment.IndexPath, DiskOpen.Replace).Dispose();
            segment.RebuildIndex(keptEntries: 0, last: null, indexInterval);
            return;
        }

        if (length > BytesOf(entries)) segment.IndexFile.Truncate(BytesOf(entries));
        if (synced < entries && fault != StorageFault.TrustIndexEnd) RepairEnd(segment, synced);
    }

    private static long BytesOf(int entries) => (long)entries * IndexEntry.Bytes;

    private static bool Follows(IndexEntry entry, IndexEntry? previous)
    {
        if (previous is not { } before) return entry != default; // No entry is all zeros: at position 0, the timestamp is -1.
        return entry.RelativeOffset > before.RelativeOffset
            && entry.Position > before.Position
            && entry.MaxTimestampBefore >= before.MaxTimestampBefore;
    }

    private void RepairEnd(Segment segment, int synced)
    {
        int kept = Math.Max(0, synced - 1); // The check begins with the last synced entry, which the next one must follow.
        Span<IndexEntry> end = stackalloc IndexEntry[segment.Index.FileEntries - kept];
        int read = SegmentSearch.Read(segment.IndexFile, MemoryMarshal.AsBytes(end), BytesOf(kept)) / IndexEntry.Bytes;
        IndexEntry? last = null;
        foreach (IndexEntry entry in end[..read])
        {
            if (!Follows(entry, last) || entry.Position >= segment.Bytes) break;
            last = entry;
            kept++;
        }

        if (kept == segment.Index.FileEntries) return;
        if (last is null || !segment.MatchesIndexEntry(last.Value, segment.Bytes, out _))
        {
            kept = 0;
            last = null;
        }

        segment.IndexFile.Truncate(BytesOf(kept));
        segment.RebuildIndex(kept, last, indexInterval);
    }
}
