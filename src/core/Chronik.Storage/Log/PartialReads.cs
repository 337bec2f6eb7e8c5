using Chronik.Model;

namespace Chronik.Storage;

/// <summary>Reads parts of batches, for a caller that has noted their positions and checksums. Any thread.</summary>
internal static class PartialReads
{
    /// <summary>The position of a batch in its segment; null if it was deleted.</summary>
    /// <param name="guess">Saves the search, if it is right.</param>
    /// <exception cref="StorageException">The batch is damaged, or one on the way to it.</exception>
    public static long? PositionOfBatch(this PartitionLog log, KafkaOffset baseOffset, long guess)
    {
        if (log.Acquire(baseOffset.Value, out _) is not { } segment) return null;
        try
        {
            bool isRight = segment.TryHeaderAt(guess, segment.Bytes, out BatchHeader header) && header.BaseOffset == baseOffset.Value;
            return isRight ? guess : segment.PositionOf(baseOffset.Value, segment.Bytes);
        }
        finally
        {
            segment.Release();
        }
    }

    /// <summary>Fills a span from the segment that has an offset. The caller must check the bytes: compaction moves batches.</summary>
    public static bool TryReadPart(this PartitionLog log, KafkaOffset offset, long position, Span<byte> bytes)
    {
        if (log.Acquire(offset.Value, out _) is not { } segment) return false;
        try
        {
            return position + bytes.Length <= segment.Bytes && segment.Read(bytes, position) == bytes.Length;
        }
        finally
        {
            segment.Release();
        }
    }
}
