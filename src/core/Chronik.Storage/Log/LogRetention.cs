using Chronik.Model;

namespace Chronik.Storage;

/// <summary>Finds the segments that a log's retention time or size no longer allows.</summary>
internal static class LogRetention
{
    /// <summary>
    /// Returns the new start of the log. Retention deletes whole segments, oldest first. A segment is too old if all its timestamps are
    /// older than <paramref name="retentionMs"/>, and surplus if the log keeps <paramref name="retentionBytes"/> without it. The first
    /// segment that must stay also keeps all later ones. The active segment can be too old, but never surplus. The result never exceeds
    /// <paramref name="limit"/>. Only the writer calls this.
    /// </summary>
    public static KafkaOffset RetainedFrom(this PartitionLog log, long nowMs, long? retentionMs, long? retentionBytes, KafkaOffset limit)
    {
        Segment[] segments = log.Segments;
        long size = log.SizeBytes;
        int drop = 0;
        for (; drop < segments.Length && log.EndOf(segments, drop) <= limit.Value; drop++)
        {
            Segment segment = segments[drop];
            // Records without timestamps age from the last append to their segment.
            long writtenMs = drop + 1 < segments.Length ? segments[drop + 1].CreatedMs : log.AppendedMs;
            long youngest = segment.MaxTimestamp >= 0 ? segment.MaxTimestamp : writtenMs;
            bool old = retentionMs is { } ms && nowMs - youngest > ms;
            bool surplus = retentionBytes is { } bytes && drop < segments.Length - 1 && size - segment.Bytes >= bytes;
            if (!old && !surplus) break;
            size -= segment.Bytes;
        }

        return drop == 0 ? log.LogStartOffset : new KafkaOffset(Math.Max(log.LogStartOffset.Value, log.EndOf(segments, drop - 1)));
    }

    /// <summary>The size of the segments that have an offset from <paramref name="from"/> up to <paramref name="to"/>.</summary>
    public static long BytesBetween(this PartitionLog log, KafkaOffset from, KafkaOffset to)
    {
        Segment[] segments = log.Segments;
        long bytes = 0;
        for (int i = 0; i < segments.Length && (i == 0 ? log.LogStartOffset.Value : log.EndOf(segments, i - 1)) < to.Value; i++)
            if (log.EndOf(segments, i) > from.Value) bytes += segments[i].Bytes;
        return bytes;
    }
}
