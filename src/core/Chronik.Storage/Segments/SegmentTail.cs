using System.Numerics;
using System.Runtime.InteropServices;
using Chronik.Model;

namespace Chronik.Storage;

/// <summary>
/// The newest bytes of a segment, which its file does not have yet (docs/decisions/tails.md). The log's writer adds to them, and any thread
/// may read them or move them to the file.
/// </summary>
/// <remarks>
/// <code>
///   | in the file | piece | piece | last piece, with room |
///                 ^ _from                  ^ _to
/// </code>
/// Pieces leave the tail only after the file has them, so a reader finds each byte in one of the two.
/// </remarks>
internal sealed class SegmentTail(Segment segment, TailWriter writer)
{
    // A piece is as large as the tail before it, within these limits. So a quiet partition takes one page.
    private const int SmallestPieceBytes = 4 << 10;
    private const int LargestPieceBytes = 64 << 10;

    private readonly Lock _lock = new(); // Never held while the disk works.
    private readonly Lock _flushLock = new();
    private readonly List<BufferSlice> _pieces = [];
    private long _from;
    private long _to;
    private int _room; // Free bytes in the last piece. 0 once a flush has taken that piece.

    public Segment Segment => segment;

    /// <summary>For the list of the <see cref="TailWriter"/>. A new node for each write would outlive a collection.</summary>
    public LinkedListNode<TailWriter.GatheringTail> Place { get; } = new(default);

    /// <summary>True if the last flush has met a full disk.</summary>
    public bool LacksSpace { get => Volatile.Read(ref field); private set => Volatile.Write(ref field, value); }

    /// <summary>The file has all of the segment's bytes before this position. The largest number if the tail is empty.</summary>
    public long From
    {
        get { lock (_lock) return _pieces.Count == 0 ? long.MaxValue : _from; }
    }

    /// <summary>Adds batches at a position of the file. Adds nothing if it throws. Only the log's writer calls this.</summary>
    /// <exception cref="IOException">The tail could not take the batches, and the file has refused them.</exception>
    public void Add(ReadOnlySpan<BufferSlice> batches, long position)
    {
        IDiskFile file = segment.Log; // Stays open while the tail has bytes.
        int bytes = 0;
        foreach (BufferSlice batch in batches) bytes += batch.Length;

        // The replica then waits for a slow disk, or learns of a full one.
        bool writesItself = LacksSpace || !writer.HasRoomFor(bytes);
        if (writesItself || position != _to) Flush();
        if (writesItself) file.Write(batches, position);
        int grown = writesItself ? bytes : Copy(batches, position, bytes);
        if (grown > 0) writer.OnGrown(this, grown);
    }

    /// <summary>Fills the part of a span that lies in the tail.</summary>
    /// <param name="position">Where the span begins in the file.</param>
    /// <returns>How many bytes at the start of the span are in the file, and how many after them were filled.</returns>
    public (int InFile, int Copied) CopyTo(Span<byte> bytes, long position)
    {
        lock (_lock)
        {
            if (_pieces.Count == 0 || position + bytes.Length <= _from) return (bytes.Length, 0);
            long from = Math.Max(position, _from);
            long to = Math.Min(position + bytes.Length, _to);
            long end = _to;
            for (int i = _pieces.Count - 1; end > from; i--) // Most readers want the newest bytes.
            {
                long start = end - _pieces[i].Length;
                (long first, long last) = (Math.Max(start, from), Math.Min(end, to));
                if (first < last) _pieces[i].Span[(int)(first - start)..(int)(last - start)].CopyTo(bytes[(int)(first - position)..]);
                end = start;
            }

            return ((int)(from - position), (int)Math.Max(0, to - from));
        }
    }

    /// <summary>Moves the present bytes to the file, without a sync. They stay here if it throws. The caller holds the segment.</summary>
    public void Flush()
    {
        lock (_flushLock)
        {
            BufferSlice[] pieces;
            long to;
            lock (_lock)
            {
                (pieces, to) = ([.. _pieces], _to);
                _room = 0;
            }

            if (pieces.Length == 0) return;
            try
            {
                segment.Log.Write(pieces, _from);
                LacksSpace = false;
            }
            catch (StorageException shortage) when (shortage.IsShortage)
            {
                LacksSpace = true;
                if (writer.PlantedFault != StorageFault.DropUnwrittenTail) throw;
            }

            lock (_lock)
            {
                _from = to;
                Remove(pieces.Length);
            }
        }
    }

    /// <summary>
    /// As <see cref="Flush"/>, for a reader, which does not wait for another thread's write. The <see cref="TailWriter"/> repeats a write
    /// that fails, and handles that.
    /// </summary>
    public bool TryFlush()
    {
        if (LacksSpace || writer.HasStorageFailed || !_flushLock.TryEnter()) return false;
        try
        {
            Flush();
            return true;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return false;
        }
        finally
        {
            _flushLock.Exit();
        }
    }

    /// <summary>Drops the tail without writing it: the segment has no readers left, or the tail has only uncommitted batches.</summary>
    public void Discard()
    {
        lock (_flushLock)
            lock (_lock) Remove(_pieces.Count);
    }

    /// <returns>The size of the pieces that it has rented.</returns>
    private int Copy(ReadOnlySpan<BufferSlice> batches, long position, int bytes)
    {
        int rented = 0;
        lock (_lock)
        {
            if (_pieces.Count == 0) (_from, _to, _room) = (position, position, 0);
            foreach (BufferSlice batch in batches)
            {
                for (ReadOnlySpan<byte> rest = batch.Span; !rest.IsEmpty;)
                {
                    if (_room == 0) rented += AddPiece(Math.Max(_to - _from, position + bytes - _to));
                    ref BufferSlice last = ref CollectionsMarshal.AsSpan(_pieces)[^1];
                    int count = Math.Min(rest.Length, _room);
                    rest[..count].CopyTo(last.Buffer!.Span[last.Length..]);
                    last = last with { Length = last.Length + count };
                    rest = rest[count..];
                    _room -= count;
                    _to += count;
                }
            }
        }

        return rented;
    }

    private int AddPiece(long wanted)
    {
        int bytes = (int)BitOperations.RoundUpToPowerOf2((uint)Math.Clamp(wanted, SmallestPieceBytes, LargestPieceBytes));
        _pieces.Add(writer.Pool.Rent(bytes).Slice(0, 0));
        return _room = bytes;
    }

    private void Remove(int count)
    {
        for (int i = 0; i < count; i++) _pieces[i].Release();
        _pieces.RemoveRange(0, count);
    }
}
