using Chronik.Model;

namespace Chronik.ObjectStore;

/// <summary>
/// Plans the restore of one partition to a restore point. Committed offsets and positions always go back to the point. Other records are
/// only cut off from the first transaction that had not ended at the point. The objects' names show where that is.
/// </summary>
/// <param name="objects">All objects of the partition.</param>
internal sealed class PointCut(RestorePlanner planner, RestorePoint point, PartitionId id, IEnumerable<StoredObject> objects)
{
    private const string ConsumerOffsets = "__consumer_offsets";

    // All that the store has, as a restore without a point would plan it.
    private readonly RestoredPartition _latest = planner.Choose(id, objects);

    // What the lost cluster had restored itself, when it began.
    private readonly RestoredPartition _former = planner.Before is { IsTakeOver: false } plan ? plan.Find(id) : RestoredPartition.Empty;

    /// <summary>The partition when the lost cluster began.</summary>
    private PartitionPoint Initial => new(Start: 0, StableEnd: _former.StableEnd ?? _former.End.Value, End: _former.End.Value)
    {
        Positions = _former.Positions ?? (_former.Ranges.Count > 0 ? StoredPositions.None : null),
    };

    /// <summary>The partition at the point. If the point does not list it, it had served no client yet.</summary>
    private PartitionPoint AtPoint => field ??= point.Find(id) ?? Initial;

    /// <inheritdoc cref="RestoredPartition.IsNewerThanOffsets"/>
    private bool IsNewerThanOffsets
    {
        get
        {
            if (point.Find(id) is not null) return false;
            RestoredPartition? former = planner.Before?.TryFind(id);
            return former is null || former.IsNewerThanOffsets;
        }
    }

    private bool HasOpenTransactions => AtPoint.StableEnd < AtPoint.End;

    /// <summary>The highest log start offset that the point, a deletion note or the last object's name has.</summary>
    private long Start => Math.Max(AtPoint.Start, Math.Max(_latest.LogStart ?? 0, _latest.Chosen().LastOrDefault().LogStart.Value));

    private IEnumerable<RemoteRange> Uploads => planner.RangesOf(id, objects).Where(range => !range.IsRewritten);

    public RestoredPartition Apply(StoredTopic topic)
    {
        if (topic.IsCopyDeleted) return _latest;
        if (point.Uncopied.Contains(topic.Id))
        {
            // The point has no offsets for this topic, so its transactions may come back in part. MissedEnd warns the operator.
            bool hasTransactions = Uploads.Any(range => range.HasTransactions);
            return _latest with { MissedEnd = hasTransactions ? 0 : null };
        }

        RestoredPartition plan = FindCut(topic) is { } cut ? CutAt(cut) : _latest;
        plan = plan.StartingAt(Start);
        if (!AtPoint.IsPaused && plan.End.Value < AtPoint.End) plan = plan with { MissedEnd = AtPoint.End };
        plan = plan with { Positions = FindPositions(), IsNewerThanOffsets = IsNewerThanOffsets };
        return plan.ResumingAfter(_latest.Resume.Value - RecoveryGaps.Offsets);
    }

    /// <summary>The first offset that is not restored; null if all records may come back.</summary>
    private long? FindCut(StoredTopic topic)
    {
        if (HasOpenTransactions || topic.Name == ConsumerOffsets) return AtPoint.End;
        IEnumerable<RemoteRange> withLaterTransactions =
            planner.RangesOf(id, objects).Where(range => range.TransactionsTo.Value > AtPoint.End && range.Next.Value > AtPoint.End);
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
            CutRanges = [.. _latest.CutRanges ?? [], .. Uploads.Where(range => range.Next.Value > stableEnd).Select(StoreKeys.Text)],
            CutRecords = RemoteRanges.CountRecords(_latest.Chosen(), new KafkaOffset(cut), _latest.End),
        };
    }

    /// <summary>Null if the store has some of these records only in a later rewrite. A cut would then lose keys.</summary>
    private RestoredPartition? RecordsBefore(long cut, long stableEnd)
    {
        bool isRewrittenLater = _latest.Chosen().Any(range => range.IsRewritten && range.Next.Value > stableEnd);
        RestoredPartition plan = isRewrittenLater ? planner.Choose(id, WithoutRewritesAfter(stableEnd)) : _latest;
        if (CountOffsets(plan) < CountOffsets(_latest)) return null;
        plan = plan.With(plan.Chosen().Where(range => range.First.Value < cut));
        if (plan.Chosen() is not [.., var last] || last.Next.Value <= stableEnd) return plan;
        return plan with { Cut = Math.Min(cut, last.Next.Value), StableEnd = stableEnd };

        long CountOffsets(RestoredPartition candidate) => RemoteRanges.CountOffsets(candidate.Chosen(), Start, cut);
    }

    /// <summary>A rewrite lacks the values that any record before its end has replaced. So no cut may go into it.</summary>
    private List<StoredObject> WithoutRewritesAfter(long end)
    {
        HashSet<string> earlier = [];
        foreach (RangeList list in RangeList.Among(objects, id))
        {
            if (planner.TryRead(list) is not { } listed || listed.LastOrDefault().Next.Value > end) continue;
            earlier.Add(list.Object.Key);
            earlier.UnionWith(listed.Select(range => StoreKeys.Range(id, range)));
        }

        return [.. objects.Where(found => earlier.Contains(found.Key) || !IsOfRewrite(found.Key))];

        bool IsOfRewrite(string key) => RangeList.IsKey(key) || StoreKeys.RangeOf(id, key) is { IsRewritten: true };
    }

    /// <summary>A group or a schedule that is newer than the point begins with the first record, so that it skips none.</summary>
    private StoredPositions? FindPositions()
    {
        StoredPositions? noted = AtPoint.Positions ?? Initial.Positions;
        StoredPositions latest = _latest.Positions ?? StoredPositions.None;
        SortedDictionary<string, long> starts = new(noted?.ShareStarts ?? [], StringComparer.Ordinal);
        foreach ((string group, _) in latest.ShareStarts ?? []) starts.TryAdd(group, 0);
        StoredPositions positions = latest with
        {
            ShareStarts = starts.Count > 0 ? starts : null,
            Schedule = noted is null && latest.Schedule is not null ? StoredCursor.Start : noted?.Schedule,
        };
        return positions == StoredPositions.None ? null : positions;
    }
}
