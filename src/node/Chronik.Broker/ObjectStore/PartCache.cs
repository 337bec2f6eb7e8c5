using Chronik.Model;
using Chronik.ObjectStore;

namespace Chronik.Broker.ObjectStore;

/// <summary>The memory for parts of objects that clients read, with those that are still being downloaded. Not thread-safe.</summary>
/// <remarks>
/// A part is <em>awaited</em> until a client has passed its end, and then <em>spare</em>. Spare parts make room first. Dropping an awaited
/// part means downloading it twice, so only a client that would otherwise get nothing may cause that.
/// </remarks>
internal sealed class PartCache(long capacity, TimeProvider time)
{
    /// <summary>What consumers fetch of one partition by default.</summary>
    public const int LeastPartBytes = 1 << 20;

    private const int OverheadBytes = 500; // The .NET objects that manage one part.

    private static readonly TimeSpan MaxIdleTime = TimeSpan.FromMinutes(1);

    private readonly Dictionary<(PartitionId, RemoteRange), List<CachedPart>> _parts = [];
    private readonly LinkedList<CachedPart> _awaited = []; // In both lists, the most recently used is last.
    private readonly LinkedList<CachedPart> _spare = [];
    private int _downloadingParts;
    private long _spareBytes;
    private long _totalLoadedBytes;

    public long Bytes { get; private set; }

    /// <summary>The part that holds an offset; null if there is none.</summary>
    public CachedPart? Find(PartitionId partition, RemoteRange range, KafkaOffset offset)
    {
        if (!_parts.TryGetValue((partition, range), out List<CachedPart>? parts)) return null;
        foreach (CachedPart part in parts)
            if (part.First <= offset && offset < part.Next) return part;
        return null;
    }

    /// <summary>The size for a new part: the more are needed at once, the smaller. Null if there is no room.</summary>
    /// <param name="isEarly">True if no client waits for the part yet. It then leaves more room for the others.</param>
    public int? SizeFor(RemoteRange range, int mostBytes, bool isEarly)
    {
        ReleaseAbandoned();
        // Spare parts count as free memory. An eighth of the capacity stays in reserve, or a quarter if no client waits yet.
        long room = capacity - (Bytes - _spareBytes) - (capacity / (isEarly ? 4 : 8));
        // A third of the capacity is divided among the needed parts, including the new one. Only a part of the least size may take more
        // than its fraction, or more than half of the room.
        long fairBytes = capacity / (3 * (_downloadingParts + _awaited.Count + 1));
        int bytes = (int)Math.Max(LeastPartBytes, Math.Min(mostBytes, Math.Min(fairBytes, room / 2)));
        return RangePartReader.MemoryFor(range, bytes) <= room ? bytes : null;
    }

    /// <summary>Adds a part that is about to be read.</summary>
    public void Add(CachedPart part)
    {
        if (!_parts.TryGetValue(part.Key, out List<CachedPart>? parts))
        {
            parts = [];
            _parts.Add(part.Key, parts);
        }

        parts.Add(part);
        _downloadingParts++;
        Resize(part, RangePartReader.MemoryFor(part.Key.Range, part.WantedBytes));
    }

    /// <summary>Counts more memory for a part that is being read.</summary>
    public void Reserve(CachedPart part, long bytes) => Resize(part, Math.Max(part.Bytes, bytes));

    /// <param name="found">Null if the read failed.</param>
    public void Finish(CachedPart part, RangePart? found)
    {
        _downloadingParts--;
        long bytes = OverheadBytes + (found?.Content.HeldBytes ?? 0);
        _totalLoadedBytes += bytes;
        Bytes += bytes - part.Bytes;
        part.Bytes = bytes;
        part.First = found?.First ?? part.First;
        part.Next = found?.Next ?? part.Next;
        Relink(found is null ? _spare : _awaited, part);
        MakeRoom();
    }

    /// <summary>Makes a part awaited. A part that is still being downloaded is in no list, and stays so.</summary>
    public void Use(CachedPart part)
    {
        if (part.Node.List is not null) Relink(_awaited, part);
    }

    /// <summary>Notes that a client no longer needs a part.</summary>
    public void Release(CachedPart part)
    {
        if (part.Node.List is not null) Relink(_spare, part);
    }

    /// <summary>Drops a part that is no longer being read.</summary>
    public void Remove(CachedPart part)
    {
        Unlink(part);
        Bytes -= part.Bytes;
        List<CachedPart> parts = _parts[part.Key];
        parts.Remove(part);
        if (parts.Count == 0) _parts.Remove(part.Key);
    }

    private void Resize(CachedPart part, long bytes)
    {
        Bytes += bytes - part.Bytes;
        part.Bytes = bytes;
        MakeRoom();
    }

    private void MakeRoom()
    {
        while (Bytes > capacity && (_spare.First ?? _awaited.First) is { } oldest) Remove(oldest.Value);
    }

    /// <summary>A client counts as gone if it pauses for long, or while others read as much as the cache holds.</summary>
    private void ReleaseAbandoned()
    {
        while (_awaited.First?.Value is { } part && IsAbandoned(part)) Relink(_spare, part);

        bool IsAbandoned(CachedPart part) =>
            _totalLoadedBytes - part.LastUse.Loaded > capacity || time.GetElapsedTime(part.LastUse.Timestamp) > MaxIdleTime;
    }

    private void Relink(LinkedList<CachedPart> list, CachedPart part)
    {
        Unlink(part);
        list.AddLast(part.Node);
        if (list == _spare) _spareBytes += part.Bytes;
        part.LastUse = (time.GetTimestamp(), _totalLoadedBytes);
    }

    private void Unlink(CachedPart part)
    {
        if (part.Node.List == _spare) _spareBytes -= part.Bytes;
        part.Node.List?.Remove(part.Node);
    }
}
