using Chronik.Model;

namespace Chronik.ObjectStore;

/// <summary>Finds out from the objects alone what an owner of the store had. It only reads.</summary>
/// <param name="requests">How many requests may run at once.</param>
internal sealed class RestorePlanner(IObjectStore store, int owner, int requests, CancellationToken cancellation)
{
    private const int PointsTried = 5;

    // Read before the ranges: a running cluster writes a position only after the deliveries and letters that it has passed.
    private readonly Dictionary<string, StoredPositions> _positions =
        StoredPositions.ReadAll(store, StoredPositions.Prefix(owner), requests, cancellation);

    /// <summary>The plan with which the owner replaced another one; null if it began with an empty store.</summary>
    public RestorePlan? Before { get; } = StoredOwner.Read(store, owner, cancellation)?.Restores;

    /// <param name="isLatest">True to take all that the store has, and ignore its restore point.</param>
    /// <exception cref="ObjectStoreException">The store does not answer, or has nothing to restore.</exception>
    public RestorePlan PlanRestore(bool isLatest = false) =>
        (isLatest ? Plan(point: null) : PlanAtPoint())?.Change((_, partition) => partition with { Epoch = null })
        ?? throw new ObjectStoreException($"{store.Name} has nothing to restore: the previous cluster has listed no topics");

    /// <summary>
    /// Null if the store has nothing. A survivor skips epochs from its own, which may be a little behind those in the store. So half of the
    /// gap separates the two clusters.
    /// </summary>
    public RestorePlan? PlanTakeOver() => Plan(point: null) is { } plan
        ? plan.Change((_, partition) => partition with { Epoch = partition.Epoch + (RecoveryGaps.Epochs / 2) }) with { IsTakeOver = true }
        : null;

    /// <summary>The records that a restore without a point brings back. Each epoch is the highest that the store shows.</summary>
    public RestoredTopic Look(StoredTopic topic) => Look(topic, ListCopy(topic), Choose);

    /// <summary>All records that the store keeps, also deleted ones.</summary>
    /// <param name="asOf">By the store's clock. Later rewrites and a later change of the owner are left out.</param>
    /// <param name="expiredUntil">By the store's clock. Records that were deleted until then are left out.</param>
    public RestoredTopic LookKept(StoredTopic topic, List<StoredObject> objects, DateTimeOffset asOf, DateTimeOffset expiredUntil)
    {
        int successor = asOf < DateTimeOffset.MaxValue ? StoreKeys.FirstOwnerAfter(store, asOf, cancellation) : int.MaxValue;
        Lazy<RestorePlan?> replacement = new(() => FirstPlanFrom(successor));
        return Look(topic, objects, (partition, own) =>
        {
            RestoredPartition now = Choose(partition, own);

            // A later restore may have cut records of that time, and further restores may have followed.
            RestorePlan? next = now.CutRanges is null ? Before : replacement.Value;
            int lastEpoch = successor <= owner && next?.FormerEpochOf(partition) is > 0 and int former ? former : int.MaxValue;
            IEnumerable<RemoteRange> stored = RangesOf(partition, own);
            if (lastEpoch < int.MaxValue && now.CutRanges is not null) stored = StoreKeys.RangesAmong(own, partition);
            List<RangeList> lists = [.. RangeList.Among(own, partition).Where(list => list.Epoch <= lastEpoch)];
            List<RemoteRange> ranges = [.. stored.Where(range => range.Epoch.Value <= lastEpoch)];
            long start = OwnNotes(partition, own).Where(note => note.Object.Written <= expiredUntil).Max(note => note.LogStart?.Value) ?? 0;
            (string? key, List<RemoteRange> chosen) = ReachBack(ChooseAsOf(lists, ranges, asOf), lists, ranges, start);
            chosen.RemoveAll(range => range.Next.Value <= start);
            long from = Math.Max(start, chosen.FirstOrDefault().First.Value);
            RestoredPartition kept = now.With(chosen) with { List = key, From = from, Positions = null, Cut = null, StableEnd = null };
            kept = kept with { OmitsCutRanges = lastEpoch == int.MaxValue && now.CutRanges is not null };
            return kept.ResumingAfter(now.Resume.Value - RecoveryGaps.Offsets);
        });
    }

    public List<StoredObject> List(StoredTopic topic) => [.. store.List(StoreKeys.Topic(new TopicId(topic.Id)), cancellation)];

    /// <summary>Null if the list is gone or damaged.</summary>
    public List<RemoteRange>? TryRead(RangeList? list) => RangeList.TryRead(store, list?.Object.Key, cancellation);

    /// <summary>The first owner has no plan, nor has an object that only closes the store.</summary>
    private RestorePlan? FirstPlanFrom(int number) =>
        number >= owner ? Before : StoredOwner.Read(store, number, cancellation)?.Restores ?? FirstPlanFrom(number + 1);

    private List<StoredObject> ListCopy(StoredTopic topic) => topic.IsCopyDeleted ? [] : List(topic);

    private IEnumerable<DeletionNote> OwnNotes(PartitionId partition, IEnumerable<StoredObject> objects) =>
        DeletionNote.Among(objects, partition).Where(note => note.Epoch.Value > FormerEpochOf(partition));

    private RestoredTopic Look(
        StoredTopic topic, List<StoredObject> objects, Func<PartitionId, IEnumerable<StoredObject>, RestoredPartition> choose)
    {
        ILookup<string, StoredObject> folders = objects.ToLookup(found => StoreKeys.FolderOf(found.Key));
        PartitionId[] partitions = [.. Enumerable.Range(0, topic.Partitions).Select(i => new PartitionId(new TopicId(topic.Id), i))];
        bool readsLists = objects.Exists(found => RangeList.IsKey(found.Key));
        return new RestoredTopic
        {
            Topic = topic,
            LatestUpload = partitions.SelectMany(Uploads).Max(found => (DateTimeOffset?)found.Written),
            Partitions = ConcurrentRequests.Select(
                partitions, readsLists ? requests : 1, partition => choose(partition, folders[StoreKeys.Partition(partition)])),
        };

        IEnumerable<StoredObject> Uploads(PartitionId partition) =>
            folders[StoreKeys.Partition(partition)].Where(found => StoreKeys.RangeOf(partition, found.Key) is not null);
    }

    /// <summary>A running cluster may publish the next point meanwhile, and then delete objects that this one needs.</summary>
    private RestorePlan? PlanAtPoint()
    {
        RestorePoint? point = RestorePoint.ReadLatest(store, owner, cancellation);
        for (int tried = 0; tried < PointsTried; tried++)
        {
            RestorePlan? plan = Plan(point);
            if (plan is null || point is null || !plan.Topics.Any(topic => MayLackObjects(topic, point))) return plan;
            RestorePoint? newest = RestorePoint.ReadLatest(store, owner, cancellation);
            if (newest?.Id == point.Id) return plan;
            point = newest;
        }

        throw new ObjectStoreException($"{store.Name} changes faster than it can be listed. Try again, stop its cluster, or add --latest.");
    }

    private static bool MayLackObjects(RestoredTopic topic, RestorePoint point) => topic.Partitions.Index().Any(one =>
    {
        PartitionPoint? noted = point.Find(new PartitionId(new TopicId(topic.Topic.Id), one.Index));
        return one.Item.LogStart > noted?.Start || one.Item.Chosen().Any(range => range.IsRewritten && range.Next.Value > noted?.StableEnd);
    });

    private RestorePlan? Plan(RestorePoint? point)
    {
        // Without a description, the owner was lost during its own restore. Partitions that were complete by then may have new records.
        StoredCluster? cluster = StoredCluster.ReadLatest(store, owner, cancellation);
        if ((cluster?.Topics ?? Before?.Topics.Select(topic => topic.Topic)) is not { } described) return null;
        List<StoredTopic> stored = [.. described.Where(topic => point?.Deleted.Contains(topic.Id) != true)];
        List<RestoredTopic> topics = [.. stored.Zip(ConcurrentRequests.Select(stored, requests, ListCopy), PlanTopic)];
        IEnumerable<int> epochs = topics.SelectMany(topic => topic.Partitions).Select(partition => partition.Epoch ?? 0);
        return new RestorePlan
        {
            ClusterId = cluster?.ClusterId ?? Before!.ClusterId,
            Epoch = epochs.Append(Before?.Epoch ?? 0).Max() + RecoveryGaps.Epochs, // Later leaders may not have written anything.
            NextProducerId = Math.Max(cluster?.NextProducerId ?? 0, Before?.NextProducerId ?? 0) + RecoveryGaps.ProducerIds,
            Topics = topics,
            Settings = cluster is null ? Before!.Settings : cluster.Settings,
            RestoredTo = point?.Time,
        };

        RestoredTopic PlanTopic(StoredTopic topic, List<StoredObject> objects) =>
            Look(topic, objects, point is null ? Choose : (id, own) => new PointCut(this, point, id, own).Apply(topic));
    }

    /// <summary>A replaced cluster may have run on. So of its notes, lists and positions, only those in the plan count.</summary>
    public RestoredPartition Choose(PartitionId partition, IEnumerable<StoredObject> objects)
    {
        RestoredPartition former = Before?.Find(partition) ?? RestoredPartition.Empty;
        int formerEpoch = FormerEpochOf(partition);
        List<RangeList> lists =
            [.. RangeList.Among(objects, partition).Where(one => one.Epoch > formerEpoch || one.Object.Key == former.List)];
        List<RemoteRange> ranges = [.. RangesOf(partition, objects)];
        (string? list, List<RemoteRange> kept) = ChooseWith(lists.LastOrDefault(), ranges);
        List<RemoteRange> chosen = RemoteRanges.WithoutDeleted(kept);
        List<DeletionNote> notes = [.. OwnNotes(partition, objects)];
        int epoch = chosen.Select(range => range.Epoch.Value).Concat(notes.Select(note => note.Epoch.Value)).Append(formerEpoch).Max();
        // A survivor may not have heard of the last deletion. Its own objects say where its log begins.
        long? formerStart = Before is { IsTakeOver: true } && epoch > formerEpoch ? null : former.LogStart;
        long start = notes.Select(note => note.LogStart?.Value).Append(formerStart).Max() ?? 0;
        long begin = Math.Max(start, chosen.LastOrDefault().LogStart.Value);
        (list, chosen) = ReachBack((list, chosen), lists, ranges, begin);
        StoredPositions? positions = _positions.GetValueOrDefault(StoredPositions.Prefix(owner, partition)) ?? former.Positions;
        HashSet<string> cutOff = [.. former.CutRanges?.Intersect(objects.Select(found => StoreKeys.NameOf(found.Key))) ?? []];
        RestoredPartition planned = RestoredPartition.Empty.With(chosen.Where(range => range.Next.Value > begin)) with
        {
            LogStart = start > 0 ? start : null,
            List = list,
            Epoch = Math.Max(epoch, positions?.Epoch ?? 0),
            Positions = positions,
            CutRanges = cutOff.Count > 0 ? cutOff : null,
        };

        // The last restore has cut inside an object. Until its cluster has copied those records again, only its plan knows of them.
        bool lacksCutPart = former.StableEnd is not null && cutOff.Count > 0 && planned.End <= former.End;
        if (lacksCutPart) planned = planned.WithRecordsOf(former).StartingAt(begin);
        return planned.ResumingAfter(Math.Max(former.Resume.Value, positions?.End ?? 0));
    }

    /// <summary>Takes the list of that time. If the store has deleted objects since, it takes the first later one that is whole.</summary>
    private (string? List, List<RemoteRange> Chosen) ChooseAsOf(List<RangeList> lists, List<RemoteRange> ranges, DateTimeOffset asOf)
    {
        (string? key, List<RemoteRange> chosen) = ChooseWith(lists.FindLast(list => list.Object.Written <= asOf), ranges);
        foreach (RangeList later in lists.Where(list => list.Object.Written > asOf))
        {
            (string? nextKey, List<RemoteRange> next) = ChooseWith(later, ranges);
            bool isWhole = chosen.Count > 0 && (next.Count == 0 || chosen[0].First <= next[0].First)
                && RemoteRanges.CountMissing(chosen) <= RemoteRanges.CountMissing(next);
            if (isWhole) break;
            (key, chosen) = (nextKey, next);
        }

        return (key, chosen);
    }

    /// <summary>
    /// A rewrite leaves out the records before the log's start. If they are wanted, the objects from before the rewrite serve instead, as a
    /// whole: an old value must not meet a rewritten object that lacks its tombstone.
    /// </summary>
    private (string? List, List<RemoteRange> Chosen) ReachBack(
        (string? List, List<RemoteRange> Chosen) best, List<RangeList> lists, List<RemoteRange> ranges, long start)
    {
        for (int older = lists.FindIndex(list => list.Object.Key == best.List) - 1; older >= -1; older--)
        {
            if (best.Chosen.Count == 0 || best.Chosen[0].First.Value <= start) break;
            (string? List, List<RemoteRange> Chosen) other =
                ChooseWith(lists.ElementAtOrDefault(older), older < 0 ? ranges.Where(range => !range.IsRewritten) : ranges);
            if (RemoteRanges.ExtendsBack(other.Chosen, best.Chosen)) best = other;
        }

        return best;
    }

    /// <summary>A damaged list counts as none.</summary>
    private (string? List, List<RemoteRange> Chosen) ChooseWith(RangeList? list, IEnumerable<RemoteRange> ranges)
    {
        List<RemoteRange>? listed = TryRead(list);
        return (listed is null ? null : list!.Object.Key, RemoteRanges.ChooseKept(listed ?? [], ranges));
    }

    /// <summary>The records of a replaced cluster count up to the point to which it was restored.</summary>
    public IEnumerable<RemoteRange> RangesOf(PartitionId partition, IEnumerable<StoredObject> objects)
    {
        RestoredPartition former = Before?.Find(partition) ?? RestoredPartition.Empty;
        int formerEpoch = FormerEpochOf(partition);
        KafkaOffset end = former.End;
        List<RemoteRange> ranges = [.. StoreKeys.RangesAmong(objects, partition).Where(range => !former.HasCutOff(range))];
        bool lacksEnd = former.Cut is null && !ranges.Exists(range => range.Next == end && !range.IsRewritten);
        foreach (RemoteRange range in ranges)
        {
            if (range.Epoch.Value > formerEpoch || former.MayName(range)) yield return range;
            else if (range.First < end && lacksEnd && !range.IsRewritten) yield return range with { Next = end };
        }
    }

    private int FormerEpochOf(PartitionId partition) => Before?.FormerEpochOf(partition) ?? 0;
}
