using Chronik.Model;

namespace Chronik.Storage;

/// <summary>
/// The files of a log that the WAL referred to at the start. The replica appends their batches again, and the log finds them in place. So
/// a start needs no more space than the node had before (docs/decisions/write-once.md).
/// </summary>
internal sealed class ReferencedFiles(IReadOnlyList<ReferencedFile> files)
{
    public IReadOnlyList<ReferencedFile> All => files;

    /// <summary>True if a new segment at this offset needs a number, so that it replaces none of these files.</summary>
    public bool HasFileAt(long baseOffset) => files.Any(file => file.Name.BaseOffset == baseOffset);

    /// <summary>How many of the batches come before the next file that begins after <paramref name="next"/>; at least one.</summary>
    public int CountBeforeNextFile(ReadOnlySpan<BufferSlice> batches, long next)
    {
        long nextFile = long.MaxValue;
        for (int i = 0; i < files.Count; i++)
            if (files[i].Name.BaseOffset > next) nextFile = Math.Min(nextFile, files[i].Name.BaseOffset);
        if (nextFile == long.MaxValue) return batches.Length;
        int count = 1;
        while (count < batches.Length && !SegmentRolling.IsBatchAt(batches[count], nextFile, out _)) count++;
        return count;
    }

    /// <summary>
    /// How many of the first batches lie behind the end of a segment, byte for byte. Bytes behind the last reference do not count: they may
    /// never have been synced.
    /// </summary>
    public static int CountInPlace(Segment segment, ReadOnlySpan<BufferSlice> batches, BufferPool pool)
    {
        int bytes = 0;
        int count = 0;
        while (count < batches.Length && segment.Bytes + bytes + batches[count].Length <= segment.PlacedTo)
            bytes += batches[count++].Length;
        if (count == 0) return 0;
        PooledBuffer buffer = pool.Rent(bytes);
        try
        {
            ReadOnlySpan<byte> found = buffer.Span[..segment.Read(buffer.Span[..bytes], segment.Bytes)];
            int equal = 0;
            for (; equal < count && found.StartsWith(batches[equal].Span); equal++) found = found[batches[equal].Length..];
            return equal;
        }
        finally
        {
            buffer.Release();
        }
    }
}
