using Chronik.Model;

namespace Chronik.Storage;

/// <summary>Chooses the segments of a log that compaction may clean, and measures whether a pass is worth it. Thread-safe.</summary>
internal static class CleanableLog
{
    /// <summary>
    /// Begins a compaction pass. Only one may run at a time, and not on the writer's thread, which it would block. The caller disposes the
    /// pass.
    /// </summary>
    public static CleaningPass Clean(this PartitionLog log, CleaningTerms terms) => log.Compaction.BeginPass(terms);

    /// <summary>How much a pass could clean now. Also counts segments that still have to wait for a checkpoint. Thread-safe.</summary>
    public static CleaningNeed NeedForCleaning(this PartitionLog log, CleaningTerms terms)
    {
        long cleanedTo = Math.Max(log.Cleaning.CleanedTo.Value, log.LogStartOffset.Value);
        Segment[] segments = log.Segments;
        int count = CountCleanable(segments, terms, terms.Limit.Value);
        long clean = 0;
        long dirty = 0;
        long oldestMs = terms.NowMs;
        for (int i = 0; i < count; i++)
        {
            if (log.EndOf(segments, i) <= cleanedTo)
            {
                clean += segments[i].Bytes;
                continue;
            }

            dirty += segments[i].Bytes;
            oldestMs = Math.Min(oldestMs, segments[i].CreatedMs);
        }

        // Tombstones alone justify a pass only when all of them have expired. Before that, a pass for other records removes them.
        CleaningState state = log.Cleaning;
        bool areOld = log.Compaction.HasTombstones && state.RetainedTombstonesFrom(terms.NowMs, terms.DeleteRetentionMs) >= state.CleanedTo;
        KafkaOffset tombstonesTo = state.RemovableTombstonesTo(terms with { TombstonesTo = log.Compaction.TombstonesMayGoNowTo });
        return new CleaningNeed(clean, dirty, oldestMs) { HasTombstones = areOld && tombstonesTo > state.TombstonesTo };
    }

    /// <summary>The segments that may be cleaned, and the offset where they end. Thread-safe.</summary>
    internal static Segment[] CleanableSegments(this PartitionLog log, CleaningTerms terms, out KafkaOffset end)
    {
        Segment[] segments = log.Segments;
        int count = CountCleanable(segments, terms, Math.Min(terms.Limit.Value, log.DurableTo));
        end = new KafkaOffset(count == 0 ? 0 : segments[count].BaseOffset);
        return segments[..count];
    }

    /// <summary>Counts the segments before the active one that end below the limit and are old enough.</summary>
    private static int CountCleanable(Segment[] segments, CleaningTerms terms, long limit)
    {
        int count = 0;
        while (count < segments.Length - 1 && segments[count + 1].BaseOffset <= limit)
        {
            // If a segment has no timestamps, its records are at least as old as the next segment.
            long youngestMs = segments[count].MaxTimestamp >= 0 ? segments[count].MaxTimestamp : segments[count + 1].CreatedMs;
            if (terms.MinLagMs > 0 && youngestMs > terms.NowMs - terms.MinLagMs) break;
            count++;
        }

        return count;
    }
}
