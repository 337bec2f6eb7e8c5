using Chronik.Model;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Storage;

/// <summary>Where a <see cref="SegmentWalk"/> reads, and how much at a time.</summary>
/// <param name="File">The segment's own file, or a separate handle.</param>
/// <param name="PieceBytes">Bytes to read at a time. A larger first batch is read as a whole.</param>
internal readonly record struct WalkSource(IDiskFile File, BufferPool Pool, int PieceBytes);

/// <summary>Reads the batches of a segment in pieces. Checks each batch: its checksum, and that it follows the one before it.</summary>
internal static class SegmentWalk
{
    private const int WalkBytes = 64 << 10; // Bytes to read at a time. Small, because searches usually end after a few batches.

    /// <summary>Reads one piece, checks its batches, and notes empty ones. Returns the size of the intact ones. Thread-safe.</summary>
    /// <param name="next">The offset of the first batch, or unknown. On return, the offset after the last one.</param>
    /// <param name="damage">The damage of the batch after the intact ones; null if there is none, or if it was not read.</param>
    public static int CheckPiece(
        this Segment segment, WalkSource source, long position, long end, ref KafkaOffset next, out StorageException? damage)
    {
        BufferSlice piece = segment.ReadPiece(source, position, end);
        try
        {
            BatchWalk walk = new(piece.Span, next);
            bool followsRecords = false;
            while (walk.MoveNext())
            {
                bool hasRecords = walk.Current.RecordCount > 0;
                if (!hasRecords && !followsRecords) segment.EmptyRuns.Add(position + walk.Bytes - walk.Current.Size);
                followsRecords = hasRecords;
            }

            damage = segment.DamageMetBy(walk, position);
            next = walk.Next;
            return walk.Bytes;
        }
        finally
        {
            piece.Release();
        }
    }

    /// <summary>Passes intact batches to a reader until it needs no more. Thread-safe.</summary>
    /// <param name="wantsMore">Receives a batch. Returns false to stop.</param>
    /// <exception cref="StorageException">A batch is damaged. The next readers check the whole segment again.</exception>
    public static void Walk(this Segment segment, long position, KafkaOffset next, long end, BufferPool pool, BatchSeeker wantsMore) =>
        segment.Walk(new WalkSource(segment.Log, pool, WalkBytes), position, next, end, wantsMore);

    /// <summary>Like the other overload, but the source gives the file handle and the size of a read.</summary>
    public static void Walk(this Segment segment, WalkSource source, long position, KafkaOffset next, long end, BatchSeeker wantsMore)
    {
        while (position < end)
        {
            BufferSlice piece = segment.ReadPiece(source, position, end);
            try
            {
                BatchWalk walk = new(piece.Span, next);
                while (walk.MoveNext())
                    if (!wantsMore(walk.Current)) return;
                if (segment.DamageMetBy(walk, position) is { } damage)
                {
                    segment.Intact.Distrust();
                    throw damage;
                }

                position += walk.Bytes;
                next = walk.Next;
            }
            finally
            {
                piece.Release();
            }
        }
    }

    /// <summary>
    /// Reads a piece that starts with a batch. The last batch may be cut off, the first one only by a lost sector. The caller releases
    /// the piece. Empty if no batch starts there, or nothing can be read.
    /// </summary>
    private static BufferSlice ReadPiece(this Segment segment, WalkSource source, long position, long end)
    {
        (IDiskFile file, BufferPool pool, int bytes) = source;
        if (!segment.TryHeaderAt(file, position, end, out BatchHeader first)) return BufferSlice.Empty;
        int length = Math.Max((int)Math.Min(end - position, bytes), first.Bytes);
        PooledBuffer buffer = pool.Rent(length);
        try
        {
            // If the whole piece cannot be read, perhaps only a later batch is unreadable. Then try the first batch alone.
            int read = segment.Read(file, buffer.Span[..length], position);
            if (read < first.Bytes) read = segment.Read(file, buffer.Span[..first.Bytes], position);
            if (read > 0) return buffer.Slice(0, read);
        }
        catch
        {
            buffer.Release();
            throw;
        }

        buffer.Release();
        return BufferSlice.Empty;
    }

    /// <summary>The damage that ended a walk over a piece; null if the walk reached the end of the piece.</summary>
    private static StorageException? DamageMetBy(this Segment segment, in BatchWalk walk, long position)
    {
        if (walk.Bytes > 0 && walk.Damage is null or { IsCutOff: true }) return null; // The next piece starts with the cut-off batch.
        BatchDamage missing = new(0, walk.Next, KafkaOffset.Unknown, "there is no batch that can be read") { IsCutOff = true };
        return segment.DamageException(position, walk.Damage ?? missing);
    }

    /// <summary>Names the offsets of the damaged batch, if known, so that a consumer can seek past them.</summary>
    public static StorageException DamageException(this Segment segment, long position, BatchDamage damage)
    {
        if (damage.IsCutOff && segment.FailedRead is { IsIndex: false } failed) damage = damage with { Why = failed.Why };
        segment.LogFailures?.OnDamageFound();
        string separator = damage.First == KafkaOffset.Unknown ? ":" : ",";
        string message = $"{segment.LogPath} is damaged at position {position + damage.Position}{separator} {damage}";
        return new StorageException(message) { IsDamage = true };
    }
}

/// <summary>Receives an intact batch, which is valid until the call returns. Returns false to stop.</summary>
internal delegate bool BatchSeeker(in RecordBatchView batch);
