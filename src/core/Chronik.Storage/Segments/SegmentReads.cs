namespace Chronik.Storage;

/// <summary>A part of a segment's file, or of its index, that the disk did not return.</summary>
internal sealed record FailedRead(bool IsIndex, long Position, int Length, string Cause)
{
    public string Why => $"reading at position {Position} has failed: {Cause}";
}

/// <summary>
/// Reads a segment's bytes. All readers come through here, so every read that the disk fails is noted and reported as damage, even if
/// the reader ignores it. Thread-safe.
/// </summary>
internal static class SegmentReads
{
    private const int PageBytes = 4096; // The page cache reads no less, so a lost sector takes its page with it.

    /// <summary>
    /// Reads from the file and its tail until the span is full or they end. A sector that the disk has lost counts as the end. Other errors
    /// say nothing about the data, so they are thrown.
    /// </summary>
    public static int Read(this Segment segment, Span<byte> bytes, long position) => segment.Read(segment.Log, bytes, position);

    /// <summary>Like the other overload, through a separate handle of the segment's file.</summary>
    public static int Read(this Segment segment, IDiskFile file, Span<byte> bytes, long position)
    {
        (int inFile, int copied) = segment.Tail?.CopyTo(bytes, position) ?? (bytes.Length, 0);
        int read = inFile == 0 ? 0 : segment.ReadUpToLoss(file, isIndex: false, bytes[..inFile], position);
        return read < inFile ? read : read + copied;
    }

    /// <summary>Like <see cref="Read(Segment, Span{byte}, long)"/>, for bytes that the file must have: its end is a failure, too.</summary>
    public static int ReadPublished(this Segment segment, Span<byte> bytes, long position)
    {
        int read = segment.Read(bytes, position);
        if (read < bytes.Length && segment.Log.Length <= position + read)
            segment.OnReadFailed(new FailedRead(IsIndex: false, position + read, Length: 1, "the file is shorter than its log says"));
        return read;
    }

    /// <exception cref="StorageException">The entry cannot be read.</exception>
    public static void ReadIndexEntry(this Segment segment, Span<byte> bytes, int at)
    {
        if (segment.ReadUpToLoss(segment.IndexFile, isIndex: true, bytes, (long)at * IndexEntry.Bytes) == bytes.Length) return;
        string why = segment.FailedRead is { IsIndex: true } failed ? $"is damaged, {failed.Why}" : $"ends before entry {at}";
        throw new StorageException($"{segment.IndexPath} {why}") { IsDamage = true };
    }

    /// <summary>Repeats a read that has failed. Returns true if it succeeds now.</summary>
    public static bool CanRead(this Segment segment, FailedRead failed)
    {
        try
        {
            IDiskFile file = failed.IsIndex ? segment.IndexFile : segment.Log;
            return file.Read(stackalloc byte[failed.Length], failed.Position) == failed.Length;
        }
        catch (Exception e) when (e is (IOException and not StorageException { IsShortage: true }) or UnauthorizedAccessException)
        {
            return false;
        }
    }

    private static int ReadUpToLoss(this Segment segment, IDiskFile file, bool isIndex, Span<byte> bytes, long position)
    {
        try
        {
            return file.Read(bytes, position);
        }
        catch (IOException e) when (ReadErrors.IsLoss(e))
        {
            return segment.ReadByPages(file, isIndex, bytes, position);
        }
    }

    /// <summary>Finds the lost page, so that the batches before it can be served. An error that does not come again is no loss.</summary>
    private static int ReadByPages(this Segment segment, IDiskFile file, bool isIndex, Span<byte> bytes, long position)
    {
        int done = 0;
        while (done < bytes.Length)
        {
            long at = position + done;
            int length = Math.Min(bytes.Length - done, PageBytes - (int)(at % PageBytes));
            try
            {
                int read = file.Read(bytes.Slice(done, length), at);
                done += read;
                if (read < length) break;
            }
            catch (IOException e) when (ReadErrors.IsLoss(e))
            {
                segment.OnReadFailed(new FailedRead(isIndex, at, length, e.Message));
                break;
            }
        }

        return done;
    }
}
