using Chronik.Model;

namespace Chronik.ObjectStore;

/// <summary>
/// Plans the restore of one partition to a restore point. Committed offsets and positions always go back to the point. Other records are
/// only cut off from the first transaction that had not ended at the point. The objects' names show where that is.
/// </summary>
/// <remarks>
/// The "cut" is the first offset that is not restored. A "rewrite" is a set of objects with which a leader has copied a compacted log
/// again. The "lost cluster" wrote the restore point, and may itself have begun with a restore (<c>planner.PreviousPlan</c>).
/// </remarks>
internal sealed class PointCut(RestorePlanner planner, RestorePoint point, PartitionObjects objects)
{
    private const string ConsumerOffsets = "__consumer_offsets";
    private const string CleanupPolicy = "cleanup.policy";
    private const string Schemas = "_schemas";

    // All that the store has, as a restore without a point would plan it.
    private readonly RestoredPartition _latest = planner.PlanLatestPartition(objects);

    // The plan with which the lost cluster once restored this partition; empty if that cluster did not begin with a restore.
    private readonly RestoredPartition _former =
        planner.PreviousPlan is { IsTakeOver: false } plan ? plan.Find(objects.Id) : RestoredPartition.Empty;

    /// <summary>The partition when the lost cluster began.</summary>
    private PartitionPoint Initial => new(Start: 0, StableEnd: _former.StableEnd ?? _former.End.Value, End: _former.End.Value)
    {
        Positions = _former.Positions ?? (_former.Chosen().Count > 0 ? StoredPositions.None : null),
    };

    /// <summary>The partition at the point. A partition that the point does not list had served no client yet.</summary>
    private PartitionPoint AtPoint => field ??= point.Find(objects.Id) ?? Initial;

    /// <inheritdoc cref="RestoredPartition.IsNewerThanOffsets"/>
    private bool IsNewerThanOffsets
    {
        get
        {
            if (point.Find(objects.Id) is not null) return false;
            RestoredPartition? former = planner.PreviousPlan?.TryFind(objects.Id);
            return former is null || former.IsNewerThanOffsets;
        }
    }

    private bool HasOpenTransactions => AtPoint.StableEnd < AtPoint.End;

    /// <summary>The highest log start offset that the point, a deletion note or the last object's name has.</summary>
    private long Start => Math.Max(AtPoint.Start, Math.Max(_latest.LogStart ?? 0, _latest.Chosen().LastOrDefault().LogStart.Value));

    /// <summary>The stored ranges that belong to no rewrite.</summary>
    private IEnumerable<RemoteRange> OriginalRanges => planner.RangesOf(objects).Where(range => !range.IsRewritten);

    /// <param name="isExact">True to cut off all records after the point.</param>
    public RestoredPartition Apply(StoredTopic topic, bool isExact)
    {
        if (topic.IsCopyDeleted) return _latest;
        if (point.Uncopied.Contains(topic.Id))
        {
            // The point has no offsets for this topic, so its transactions may come back in part. A MissedEnd of 0 makes the restore warn
            // the operator, but reports no offsets as lost.
            bool wouldBeCut = OriginalRanges.Any(range => range.HasTransactions || isExact);
            return _latest with { MissedEnd = wouldBeCut ? 0 : null };
        }

        RestoredPartition plan = FindCut(topic, isExact) is { } cut ? CutAt(cut) : _latest;
        RestoredPartition exact = !isExact && FindCut(topic, isExact: true) is { } exactCut ? CutAt(exactCut) : plan;
        plan = plan.StartingAt(Start) with { ExactCutRecords = exact.CutRecords ?? plan.CutRecords ?? 0 };
        if (!AtPoint.IsPaused && plan.End.Value < AtPoint.End) plan = plan with { MissedEnd = AtPoint.End };
        plan = plan with { Positions = FindPositions(), IsNewerThanOffsets = IsNewerThanOffsets };
        // New records must not begin before _latest.Resume. ResumingAfter adds one jump to its argument, so subtract that jump here.
        return plan.ResumingAfter(_latest.Resume.Value - RecoveryGaps.Offsets);
    }

    /// <summary>The first offset that is not restored; null if all records may come back.</summary>
    private long? FindCut(StoredTopic topic, bool isExact)
    {
        if (point.LeftOut?.ContainsKey($"{topic.Name}-{objects.Id.Partition}") == true)
        {
            // It has the end of an older point, so a cut would take records that the others' positions have passed. Only positions go back
            // there, unless later records have replaced those that were deleted since.
            bool isCompacted = topic.Configs.GetValueOrDefault(CleanupPolicy)?.Contains("compact", StringComparison.Ordinal) == true;
            bool hasPositions = topic.Name == ConsumerOffsets || (isExact && isCompacted);
            if (!hasPositions || Start > AtPoint.Start) return null;
        }

        if (isExact && topic.Name != Schemas) return AtPoint.End; // Later schemas do no harm, and clients may have their ids.
        if (HasOpenTransactions || topic.Name == ConsumerOffsets) return AtPoint.End;
        // Cut at the first object that has transactional records after the point, but never before the point.
        IEnumerable<RemoteRange> withLaterTransactions =
            planner.RangesOf(objects).Where(range => range.TransactionsTo.Value > AtPoint.End && range.Next.Value > AtPoint.End);
        return withLaterTransactions.Min(range => (long?)Math.Max(range.First.Value, AtPoint.End));
    }

    private RestoredPartition CutAt(long cut)
    {
        long stableEnd = HasOpenTransactions ? AtPoint.StableEnd : cut;
        if (_latest.End.Value <= stableEnd) return _latest;
        RestoredPartition? records = cut <= _former.End.Value ? _former : RecordsBefore(cut, stableEnd);
        if (records is null) return _latest with { MissedEnd = cut };
        return _latest.WithRecordsOf(records) with
        {
            CutRanges =
                [.. _latest.CutRanges ?? [], .. OriginalRanges.Where(range => range.Next.Value > stableEnd).Select(StoreKeys.Text)],
            CutRecords = RemoteRanges.CountRecords(_latest.Chosen(), new KafkaOffset(cut), _latest.End),
        };
    }

    /// <summary>
    /// Plans the records before the cut. Null if the store has some of them only in a rewrite that ends after the stable end: cutting that
    /// rewrite would lose keys.
    /// </summary>
    private RestoredPartition? RecordsBefore(long cut, long stableEnd)
    {
        bool isRewrittenLater = _latest.Chosen().Any(range => range.IsRewritten && range.Next.Value > stableEnd);
        RestoredPartition plan = isRewrittenLater ? planner.PlanLatestPartition(WithoutRewritesAfter(stableEnd)) : _latest;
        if (CountOffsets(plan) < CountOffsets(_latest)) return null;
        plan = plan.WithRanges(plan.Chosen().Where(range => range.First.Value < cut));
        if (plan.Chosen() is not [.., var last] || last.Next.Value <= stableEnd) return plan;
        return plan with { Cut = Math.Min(cut, last.Next.Value), StableEnd = stableEnd };

        long CountOffsets(RestoredPartition candidate) => planner.GapsOf(objects.Id).CountOffsets(candidate.Chosen(), Start, cut);
    }

    /// <summary>
    /// The partition's objects, without the rewrites that end after an offset. A rewrite keeps only the last value of a key. If a cut
    /// removed that value, the key's older value would be missing, too.
    /// </summary>
    private PartitionObjects WithoutRewritesAfter(long end)
    {
        HashSet<string> earlierLists = [];
        HashSet<RemoteRange> earlierRanges = [];
        foreach (RangeList list in RangeList.Among(objects.Notes, objects.Id))
        {
            if (planner.TryRead(list) is not { } listed || listed.LastOrDefault().Next.Value > end) continue;
            earlierLists.Add(list.Object.Key);
            earlierRanges.UnionWith(listed);
        }

        return objects with
        {
            Ranges = RangeSequence.Of(objects.Ranges.Where(range => !range.IsRewritten || earlierRanges.Contains(range))),
            Notes = [.. objects.Notes.Where(found => !RangeList.IsKey(found.Key) || earlierLists.Contains(found.Key))],
        };
    }

    /// <summary>
    /// The positions at the point. A share group or a schedule that is newer than the point begins with the first record, so that it skips
    /// no record.
    /// </summary>
    private StoredPositions? FindPositions()
    {
        StoredPositions? atPoint = AtPoint.Positions ?? Initial.Positions;
        StoredPositions latest = _latest.Positions ?? StoredPositions.None;
        SortedDictionary<string, long> starts = new(atPoint?.ShareStarts ?? [], StringComparer.Ordinal);
        foreach ((string group, _) in latest.ShareStarts ?? []) starts.TryAdd(group, 0);
        StoredPositions positions = latest with
        {
            ShareStarts = starts.Count > 0 ? starts : null,
            Schedule = atPoint is null && latest.Schedule is not null ? StoredCursor.Start : atPoint?.Schedule,
        };
        return positions == StoredPositions.None ? null : positions;
    }
}
