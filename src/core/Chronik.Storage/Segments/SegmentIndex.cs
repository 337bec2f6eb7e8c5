using System.Runtime.InteropServices;

namespace Chronik.Storage;

/// <summary>An entry of a segment's sparse index. It points to one batch.</summary>
/// <param name="RelativeOffset">The batch's base offset minus the segment's.</param>
/// <param name="Position">Position of the batch in the segment, in bytes.</param>
/// <param name="MaxTimestampBefore">The largest timestamp of all earlier batches; -1 for the first.</param>
[StructLayout(LayoutKind.Sequential, Pack = 1)]
internal readonly record struct IndexEntry(int RelativeOffset, int Position, long MaxTimestampBefore)
{
    public const int Bytes = 16;
}

/// <summary>The field to search by. Each of the three grows from entry to entry.</summary>
internal enum IndexKey
{
    Offset,
    Position,
    Timestamp,
}

/// <summary>
/// A segment's index. Entries since the last checkpoint are in memory. Older ones are in the index file, where a binary search reads them
/// from the page cache, so idle segments need no memory. Has one writer; readers need no lock.
/// </summary>
/// <remarks>
/// The index has no checksums. A search uses an entry only if a batch with that offset starts there, and the file can be rebuilt from the
/// segment. Checkpoints sync the file only for a full page or a full segment. <see cref="IndexRecovery"/> checks the rest.
/// </remarks>
internal sealed class SegmentIndex(int fileEntries)
{
    public const int PageEntries = 4096 / IndexEntry.Bytes;

    private volatile Tail _tail = new(fileEntries, []);
    private int _fullPages = fileEntries / PageEntries;

    public int FileEntries => _tail.FileEntries;

    /// <summary>True if a page of the file has become full since the last call.</summary>
    public bool TakeHasFilledPage()
    {
        int before = _fullPages;
        _fullPages = FileEntries / PageEntries;
        return _fullPages > before;
    }

    public void Add(IndexEntry entry)
    {
        Tail tail = _tail;
        if (tail.Count == tail.Entries.Length)
        {
            IndexEntry[] larger = new IndexEntry[Math.Max(16, tail.Count * 2)];
            tail.Entries.AsSpan(0, tail.Count).CopyTo(larger);
            tail = new Tail(tail.FileEntries, larger) { Count = tail.Count };
            tail.Entries[tail.Count] = entry;
            tail.Count++;
            _tail = tail;
            return;
        }

        tail.Entries[tail.Count] = entry;
        tail.Count++;
    }

    /// <summary>Moves the entries from memory to the file, without a sync.</summary>
    public void Flush(IDiskFile file)
    {
        Tail tail = _tail;
        if (tail.Count == 0) return;
        file.Write(MemoryMarshal.AsBytes<IndexEntry>(tail.Entries.AsSpan(0, tail.Count)), (long)tail.FileEntries * IndexEntry.Bytes);
        _tail = new Tail(tail.FileEntries + tail.Count, []);
    }

    /// <summary>
    /// Returns the last entry whose offset or position is at most <paramref name="value"/>, or whose earlier timestamps are all below it.
    /// Returns the start of the segment if there is none. <paramref name="segment"/> is the index's own segment; its file is opened only if
    /// needed.
    /// </summary>
    public IndexEntry FindLast(IndexKey key, long value, Segment segment)
    {
        Tail tail = _tail;
        int low = 0;
        int high = tail.FileEntries + tail.Count;
        IndexEntry found = new(0, 0, -1);
        while (low < high)
        {
            int middle = (int)(((uint)low + (uint)high) / 2);
            IndexEntry entry = Get(tail, middle, segment);
            bool before = key switch
            {
                IndexKey.Offset => entry.RelativeOffset <= value,
                IndexKey.Position => entry.Position <= value,
                _ => entry.MaxTimestampBefore < value,
            };
            if (before)
            {
                found = entry;
                low = middle + 1;
            }
            else
            {
                high = middle;
            }
        }

        return found;
    }

    private static IndexEntry Get(Tail tail, int at, Segment segment)
    {
        if (at >= tail.FileEntries) return tail.Entries[at - tail.FileEntries];
        Span<byte> bytes = stackalloc byte[IndexEntry.Bytes];
        segment.ReadIndexEntry(bytes, at);
        return MemoryMarshal.Read<IndexEntry>(bytes);
    }

    private sealed class Tail(int fileEntries, IndexEntry[] entries)
    {
        private int _count;

        public int FileEntries { get; } = fileEntries;

        public IndexEntry[] Entries { get; } = entries;

        public int Count
        {
            get => Volatile.Read(ref _count);
            set => Volatile.Write(ref _count, value);
        }
    }
}
