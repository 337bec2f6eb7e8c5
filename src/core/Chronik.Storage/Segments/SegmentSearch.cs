using Chronik.Model;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Storage;

/// <summary>
/// Finds batches in a segment. No checksum covers the index or a batch's base offset, so a search compares the two. It starts only where a
/// batch has the offset of the index entry, and moves only to a batch that continues the one before it.
/// </summary>
internal static class SegmentSearch
{
    /// <summary>
    /// Reads a file that no open segment owns. Returns 0 if the disk has lost a sector. Segments use <see cref="SegmentReads"/>.
    /// </summary>
    public static int Read(IDiskFile file, Span<byte> bytes, long position)
    {
        try
        {
            return file.Read(bytes, position);
        }
        catch (IOException e) when (ReadErrors.IsLoss(e))
        {
            return 0;
        }
    }

    /// <summary>Like <see cref="Read(IDiskFile, Span{byte}, long)"/>, but throws if the disk has lost a sector.</summary>
    /// <exception cref="StorageException">The disk has lost a sector.</exception>
    public static int ReadWhole(IDiskFile file, Span<byte> bytes, long position)
    {
        try
        {
            return file.Read(bytes, position);
        }
        catch (IOException e) when (ReadErrors.IsLoss(e))
        {
            throw new StorageException($"{file.Path} cannot be read at position {position}: {e.Message}", e) { IsDamage = true };
        }
    }

    /// <exception cref="StorageException">No batch starts at this position.</exception>
    public static BatchHeader HeaderAt(this Segment segment, long position, long end) =>
        segment.TryHeaderAt(position, end, out BatchHeader header) ? header : throw segment.NoBatch(position, KafkaOffset.Unknown);

    /// <summary>Returns false if no batch starts at this position. A damaged index may have led here.</summary>
    public static bool TryHeaderAt(this Segment segment, long position, long end, out BatchHeader header) =>
        segment.TryHeaderAt(segment.Log, position, end, out header);

    public static bool TryHeaderAt(this Segment segment, IDiskFile file, long position, long end, out BatchHeader header)
    {
        Span<byte> bytes = stackalloc byte[RecordBatchView.HeaderSize];
        int read = position < 0 || position >= end ? 0 : segment.Read(file, bytes, position);
        return BatchHeader.TryRead(bytes[..read], out header) && position + header.Bytes <= end;
    }

    /// <summary>Whether the batch of an index entry starts at the entry's position and has its offset.</summary>
    public static bool MatchesIndexEntry(this Segment segment, in IndexEntry entry, long end, out BatchHeader header) =>
        segment.TryHeaderAt(entry.Position, end, out header) && header.BaseOffset == segment.BaseOffset + entry.RelativeOffset;

    /// <summary>The start of the first batch that ends at or after an offset; <paramref name="end"/> if there is none.</summary>
    /// <exception cref="StorageException">That batch is damaged, or one on the way to it.</exception>
    public static long PositionOf(this Segment segment, long offset, long end) => segment.PositionOf(offset, end, out _, out _);

    /// <summary>Also returns the batch, and the start of the last batch before it that the search has read.</summary>
    public static long PositionOf(this Segment segment, long offset, long end, out long previousPosition, out BatchHeader found)
    {
        long position = segment.Seek(offset, end, out previousPosition, out found, out StorageException? damage);
        return damage is null ? position : throw damage;
    }

    /// <summary>
    /// Like PositionOf, but returns the position of the damage instead of throwing: no batch before it reaches the offset.
    /// </summary>
    public static long EndBefore(this Segment segment, long offset, long end) => segment.Seek(offset, end, out _, out _, out _);

    /// <summary>
    /// Finds the reason why no batch reaches an offset. Either its record does not exist yet, or a damaged header shows too small an
    /// offset.
    /// </summary>
    /// <param name="position">The start of the last batch.</param>
    /// <param name="isComplete">True if the segment gets no more batches.</param>
    /// <exception cref="StorageException">The last batch is damaged.</exception>
    public static void CheckReach(this Segment segment, long offset, long position, long end, bool isComplete, BufferPool pool)
    {
        if (end == 0) return;
        KafkaOffset next = KafkaOffset.Unknown;
        segment.CheckPiece(new WalkSource(segment.Log, pool, PieceBytes: 1), position, end, ref next, out StorageException? damage);
        if (isComplete) damage ??= segment.NoBatch(end, new KafkaOffset(offset));
        if (damage is not null) throw damage;
    }

    /// <summary>Where a search for a timestamp starts: the position and offset of a batch. All earlier batches are older.</summary>
    public static (long Position, KafkaOffset Offset) StartFor(this Segment segment, long timestampMs, long end)
    {
        // Use the entry before the one that fits. If a bit has flipped in one of the two, the other still proves that no record is skipped.
        IndexEntry fits = segment.Index.FindLast(IndexKey.Timestamp, timestampMs, segment);
        // The index may already list batches behind the end that readers may see. The search ignores them.
        IndexEntry before = segment.Index.FindLast(IndexKey.Position, Math.Min(fits.Position, end) - 1L, segment);
        return before.MaxTimestampBefore < timestampMs ? segment.StartAt(before, end) : (0, new KafkaOffset(segment.BaseOffset));
    }

    /// <summary>The last indexed batch at or before a position, and before <paramref name="end"/>.</summary>
    public static (long Position, KafkaOffset Offset) StartBefore(this Segment segment, long position, long end) =>
        segment.StartAt(segment.Index.FindLast(IndexKey.Position, Math.Min(position, end - 1), segment), end);

    private static (long Position, KafkaOffset Offset) StartAt(this Segment segment, in IndexEntry entry, long end) =>
        segment.MatchesIndexEntry(entry, end, out BatchHeader header)
            ? (entry.Position, new KafkaOffset(header.BaseOffset))
            : (0, new KafkaOffset(segment.BaseOffset));

    private static long Seek(
        this Segment segment, long offset, long end, out long previousPosition, out BatchHeader header, out StorageException? damage)
    {
        damage = null;
        previousPosition = 0;
        header = default;
        if (end == 0) return end;
        IndexEntry from = segment.Index.FindLast(IndexKey.Offset, offset - segment.BaseOffset, segment);
        if (!segment.MatchesIndexEntry(from, end, out header))
        {
            // The entry or the batch is damaged, or readers may not see the batch yet. Try the previous entry. If that fails too, use the
            // default entry, which is the start of the segment.
            from = segment.Index.FindLast(IndexKey.Position, from.Position - 1L, segment);
            if (segment.BaseOffset + from.RelativeOffset > offset || !segment.MatchesIndexEntry(from, end, out header)) from = default;
            if (from == default && !segment.MatchesIndexEntry(from, end, out header))
            {
                damage = segment.NoBatch(0, new KafkaOffset(segment.BaseOffset));
                return 0;
            }
        }

        long position = from.Position;
        while (header.LastOffset < offset)
        {
            long next = header.LastOffset + 1;
            previousPosition = position;
            position += header.Bytes;
            if (position >= end) return end;
            if (segment.TryHeaderAt(position, end, out header) && header.BaseOffset == next) continue;
            damage = segment.NoBatch(position, new KafkaOffset(next));
            break;
        }

        return position;
    }

    private static StorageException NoBatch(this Segment segment, long position, KafkaOffset offset) =>
        segment.DamageException(position, new BatchDamage(0, offset, KafkaOffset.Unknown, "no batch begins there") { IsCutOff = true });
}
