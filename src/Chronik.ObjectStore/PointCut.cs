using Chronik.Model;

namespace Chronik.ObjectStore;

/// <summary>
/// Takes one partition back to a restore point, but only as far as needed: committed offsets and positions always, and other records from
/// the first transaction on that had not ended at the point. The names of the objects tell where that is.
/// </summary>
/// <param name="objects">All objects of the partition.</param>
internal sealed class PointCut(RestorePlanner planner, RestorePoint point, PartitionId id, IEnumerable<StoredObject> objects)
{
    private const string ConsumerOffsets = "__consumer_offsets";

    private readonly RestoredPartition _latest = planner.Choose(id, objects);
    private readonly RestoredPartition _former = planner.Before is { IsTakeOver: false } plan ? plan.Find(id) : RestoredPartition.Empty;

    /// <summary>The partition as its cluster began with it.</summary>
    private PartitionPoint First => new(0, _former.StableEnd ?? _former.End.Value, _former.End.Value)
    {
        Positions = _former.Positions ?? (_former.Ranges.Count > 0 ? StoredPositions.None : null),
    };

    private PartitionPoint Noted => field ??= point.Find(id) ?? First;

    private bool IsNewerThanOffsets => point.Find(id) is null && planner.Before?.TryFind(id) is null or { IsNewerThanOffsets: true };

    private bool HasOpenTransactions => Noted.StableEnd < Noted.End;

    /// <summary>The deletions before a point count with it.</summary>
    private long Start => Math.Max(Noted.Start, Math.Max(_latest.LogStart ?? 0, _latest.Chosen().LastOrDefault().LogStart.Value));

    private IEnumerable<RemoteRange> Uploads => planner.RangesOf(id, objects).Where(range => !range.IsRewritten);

    public RestoredPartition Apply(StoredTopic topic)
    {
        if (topic.IsCopyDeleted) return _latest;
        if (point.Uncopied.Contains(topic.Id)) return _latest with { MissedEnd = Uploads.Any(range => range.HasTransactions) ? 0 : null };
        RestoredPartition plan = (FindCut(topic) is { } cut ? CutAt(cut) : _latest).StartingAt(Start);
        if (!Noted.IsPaused && plan.End.Value < Noted.End) plan = plan with { MissedEnd = Noted.End };
        plan = plan with { Positions = FindPositions(), IsNewerThanOffsets = IsNewerThanOffsets };
        return plan.ResumingAfter(_latest.Resume.Value - RecoveryGaps.Offsets);
    }

    /// <summary>Null if all records may come back.</summary>
    private long? FindCut(StoredTopic topic)
    {
        if (HasOpenTransactions || topic.Name == ConsumerOffsets) return Noted.End;
        return planner.RangesOf(id, objects).Where(range => range.TransactionsTo.Value > Noted.End && range.Next.Value > Noted.End)
            .Min(range => (long?)Math.Max(range.First.Value, Noted.End));
    }

    private RestoredPartition CutAt(long cut)
    {
        long stableEnd = HasOpenTransactions ? Noted.StableEnd : cut;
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

        long CountOffsets(RestoredPartition one) => RemoteRanges.CountOffsets(one.Chosen(), Start, cut);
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
        StoredPositions? noted = Noted.Positions ?? First.Positions;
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
