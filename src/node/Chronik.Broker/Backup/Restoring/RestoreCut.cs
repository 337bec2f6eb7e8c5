using Chronik.Model;
using Chronik.ObjectStore;
using Chronik.Protocol.RecordBatches;
using Chronik.Storage;

namespace Chronik.Broker.Backup;

/// <summary>
/// Cuts a partition's plan at the operator's limit of time or offset. All batches after the first unwanted one are left out, too, so that
/// the versions of a key get no gaps.
/// </summary>
internal static class RestoreCut
{
    /// <param name="untilMs">A batch with a later timestamp is not wanted.</param>
    /// <param name="untilOffset">Nor is a batch with this offset or a later one.</param>
    public static RestoredPartition Apply(SourceObjects objects, long untilMs, long untilOffset)
    {
        RestoredPartition plan = objects.Plan;
        IReadOnlyList<RemoteRange> ranges = plan.Chosen();
        for (int i = 0; i < ranges.Count; i++)
        {
            RemoteRange range = ranges[i];
            if (range.MaxTimestamp <= untilMs && range.Next.Value <= untilOffset) continue;
            KafkaOffset cut = FindCutIn(range);
            // All batches may be wanted after all: the MaxTimestamp of an object without records is the time of its upload.
            if (cut >= range.Next) continue;
            int keptRangeCount = cut > range.First ? i + 1 : i;
            RestoredPartition shorter = plan.WithRanges(ranges.Take(keptRangeCount));
            // New records must begin no earlier than in the uncut plan. ResumingAfter adds one jump, so one is subtracted here.
            return (shorter with { Cut = cut.Value }).ResumingAfter(plan.Resume.Value - RecoveryGaps.Offsets);
        }

        return plan;

        // The parts of a joined object may stand in for it.
        KafkaOffset FindCutIn(RemoteRange range)
        {
            KafkaOffset from = range.First;
            while (from < range.Next && objects.Read(range, from) is var (found, content))
            {
                if (FindFirstUnwanted(content.Batches.Span[content.PositionOf(from)..]) is { } unwanted) return unwanted;
                from = found.Next;
            }

            return from;
        }

        KafkaOffset? FindFirstUnwanted(ReadOnlySpan<byte> batches)
        {
            while (batches.Length > 0)
            {
                RecordBatchView batch = new(batches);
                bool isTooLate = batch.RecordCount > 0 && batch.MaxTimestamp > untilMs;
                if (isTooLate || batch.NextOffset.Value > untilOffset) return batch.BaseOffset;
                batches = batches[(int)batch.Size..];
            }

            return null;
        }
    }

    /// <summary>True if the objects have a client's record at this offset or later. Markers and holes do not count.</summary>
    public static bool HasRecordsFrom(SourceObjects objects, KafkaOffset from)
    {
        foreach (RemoteRange range in objects.Plan.Chosen().Where(range => range.Next > from))
        {
            if (objects.Read(range, range.First) is not var (_, content)) continue;
            BatchWalk walk = new(content.Batches.Span, KafkaOffset.Unknown);
            while (walk.MoveNext())
                if (walk.Current is { RecordCount: > 0, IsControl: false } && walk.Next > from) return true;
        }

        return false;
    }
}
