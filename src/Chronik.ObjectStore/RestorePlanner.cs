using Chronik.Model;

namespace Chronik.ObjectStore;

/// <summary>Makes a <see cref="RestorePlan"/> from the objects that a cluster has left in the store. It only reads.</summary>
/// <remarks>
/// That cluster may itself have been restored. "Former" means the cluster before it, whose objects have lower leader epochs.
/// </remarks>
/// <param name="owner">The cluster's number among the store's owners.</param>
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
    public RestorePlan PlanRestore(bool isLatest = false)
    {
        RestorePlan? plan = isLatest ? Plan(point: null) : PlanAtPoint();
        if (plan is null) throw new ObjectStoreException($"{store.Name} has nothing to restore: the previous cluster has listed no topics");
        return plan.Change((_, partition) => partition with { Epoch = null });
    }

    /// <summary>The plan for a surviving node that has taken the cluster over; null if the store has nothing.</summary>
    public RestorePlan? PlanTakeOver()
    {
        if (Plan(point: null) is not { } plan) return null;

        // The survivor adds the gap to its own epochs, which may lag behind those in the store. Half the gap separates the two clusters.
        plan = plan.Change((_, partition) => partition with { Epoch = partition.Epoch + (RecoveryGaps.Epochs / 2) });
        return plan with { IsTakeOver = true };
    }

    /// <summary>The records that a restore without a point brings back. Each epoch is the highest that the store shows.</summary>
    public RestoredTopic PlanLatest(StoredTopic topic) => PlanPartitions(topic, ListCopy(topic), Choose);

    /// <summary>All records that the store keeps, also deleted ones.</summary>
    /// <param name="asOf">By the store's clock. Later rewrites and a later change of the owner are left out.</param>
    /// <param name="expiredUntil">By the store's clock. Records that were deleted until then are left out.</param>
    public RestoredTopic PlanKept(StoredTopic topic, List<StoredObject> objects, DateTimeOffset asOf, DateTimeOffset expiredUntil)
    {
        int successor = asOf < DateTimeOffset.MaxValue ? StoreKeys.FirstOwnerAfter(store, asOf, cancellation) : int.MaxValue;
        Lazy<RestorePlan?> replacement = new(() => FirstPlanFrom(successor));
        return PlanPartitions(topic, objects, (partition, own) =>
        {
            RestoredPartition latest = Choose(partition, own);
            bool hasCutRanges = latest.CutRanges is not null;

            // A restore after asOf may have cut off records of that time. They count again, and the objects of later clusters do not.
            RestorePlan? laterRestore = hasCutRanges ? replacement.Value : Before;
            int formerEpoch = laterRestore?.FormerEpochOf(partition) ?? 0;
            int lastEpoch = successor <= owner && formerEpoch > 0 ? formerEpoch : int.MaxValue;
            bool isBeforeRestore = lastEpoch < int.MaxValue;
            IEnumerable<RemoteRange> stored =
                isBeforeRestore && hasCutRanges ? StoreKeys.RangesAmong(own, partition) : RangesOf(partition, own);
            List<RangeList> lists = [.. RangeList.Among(own, partition).Where(list => list.Epoch <= lastEpoch)];
            List<RemoteRange> ranges = [.. stored.Where(range => range.Epoch.Value <= lastEpoch)];

            IEnumerable<DeletionNote> expiredNotes = OwnNotes(partition, own).Where(note => note.Object.Written <= expiredUntil);
            long start = expiredNotes.Max(note => note.LogStart?.Value) ?? 0;
            (string? key, List<RemoteRange> chosen) = ReachBack(ChooseAsOf(lists, ranges, asOf), lists, ranges, start);
            chosen.RemoveAll(range => range.Next.Value <= start);
            RestoredPartition kept = latest.With(chosen) with
            {
                List = key,
                From = Math.Max(start, chosen.FirstOrDefault().First.Value),
                Positions = null,
                Cut = null,
                StableEnd = null,
                OmitsCutRanges = hasCutRanges && !isBeforeRestore,
            };
            return kept.ResumingAfter(latest.Resume.Value - RecoveryGaps.Offsets);
        });
    }

    public List<StoredObject> List(StoredTopic topic) => [.. store.List(StoreKeys.Topic(new TopicId(topic.Id)), cancellation)];

    /// <summary>Null if the list is gone or damaged.</summary>
    public List<RemoteRange>? TryRead(RangeList? list) => RangeList.TryRead(store, list?.Object.Key, cancellation);

    /// <summary>The first plan from an owner on. The first owner has no plan, nor has an object that only closes the store.</summary>
    private RestorePlan? FirstPlanFrom(int number)
    {
        if (number >= owner) return Before;
        return StoredOwner.Read(store, number, cancellation)?.Restores ?? FirstPlanFrom(number + 1);
    }

    private List<StoredObject> ListCopy(StoredTopic topic) => topic.IsCopyDeleted ? [] : List(topic);

    private IEnumerable<DeletionNote> OwnNotes(PartitionId partition, IEnumerable<StoredObject> objects) =>
        DeletionNote.Among(objects, partition).Where(note => note.Epoch.Value > FormerEpochOf(partition));

    private RestoredTopic PlanPartitions(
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

    /// <summary>True if a deletion or a rewrite has passed the point in any partition.</summary>
    private static bool MayLackObjects(RestoredTopic topic, RestorePoint point)
    {
        foreach ((int number, RestoredPartition partition) in topic.Partitions.Index())
        {
            if (point.Find(new PartitionId(new TopicId(topic.Topic.Id), number)) is not { } atPoint) continue;
            if (partition.LogStart > atPoint.Start) return true;
            if (partition.Chosen().Any(range => range.IsRewritten && range.Next.Value > atPoint.StableEnd)) return true;
        }

        return false;
    }

    private RestorePlan? Plan(RestorePoint? point)
    {
        // Without a description, the owner was lost during its own restore. Partitions that were complete by then may have new records.
        StoredCluster? cluster = StoredCluster.ReadLatest(store, owner, cancellation);
        IEnumerable<StoredTopic>? described = cluster?.Topics ?? Before?.Topics.Select(topic => topic.Topic);
        if (described is null) return null;
        List<StoredTopic> stored = [.. described.Where(topic => point is null || !point.Deleted.Contains(topic.Id))];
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
            PlanPartitions(topic, objects, point is null ? Choose : (id, own) => new PointCut(this, point, id, own).Apply(topic));
    }

    /// <summary>
    /// Plans a partition with its latest records. The former cluster may have run on after it was replaced. So its notes, lists and
    /// positions count only if <see cref="Before"/> has them.
    /// </summary>
    public RestoredPartition Choose(PartitionId partition, IEnumerable<StoredObject> objects)
    {
        RestoredPartition former = Before?.Find(partition) ?? RestoredPartition.Empty;
        int formerEpoch = FormerEpochOf(partition);
        List<RangeList> lists =
            [.. RangeList.Among(objects, partition).Where(found => found.Epoch > formerEpoch || found.Object.Key == former.List)];
        List<RemoteRange> ranges = [.. RangesOf(partition, objects)];
        (string? list, List<RemoteRange> kept) = ChooseWith(lists.LastOrDefault(), ranges);
        List<RemoteRange> chosen = RemoteRanges.WithoutDeleted(kept);

        List<DeletionNote> notes = [.. OwnNotes(partition, objects)];
        int epoch = chosen.Select(range => range.Epoch.Value).Concat(notes.Select(note => note.Epoch.Value)).Append(formerEpoch).Max();

        // A survivor may not have heard of the last deletion. Its own objects say where its log begins.
        long? formerStart = Before is { IsTakeOver: true } && epoch > formerEpoch ? null : former.LogStart;
        long start = notes.Select(note => note.LogStart?.Value).Append(formerStart).Max() ?? 0;
        long begin = Math.Max(start, chosen.LastOrDefault().LogStart.Value);
        (list, chosen) = ReachBack(new Choice(list, chosen), lists, ranges, begin);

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
    private Choice ChooseAsOf(List<RangeList> lists, List<RemoteRange> ranges, DateTimeOffset asOf)
    {
        Choice choice = ChooseWith(lists.FindLast(list => list.Object.Written <= asOf), ranges);
        foreach (RangeList later in lists.Where(list => list.Object.Written > asOf))
        {
            Choice next = ChooseWith(later, ranges);
            bool hasStart = choice.Ranges.Count > 0 && (next.Ranges.Count == 0 || choice.Ranges[0].First <= next.Ranges[0].First);
            bool isWhole = hasStart && RemoteRanges.CountMissing(choice.Ranges) <= RemoteRanges.CountMissing(next.Ranges);
            if (isWhole) break;
            choice = next;
        }

        return choice;
    }

    /// <summary>
    /// A rewrite leaves out the records before the log's start. If they are wanted, the objects from before the rewrite serve instead, as a
    /// whole: an old value must not meet a rewritten object that lacks its tombstone.
    /// </summary>
    private Choice ReachBack(Choice best, List<RangeList> lists, List<RemoteRange> ranges, long start)
    {
        // The index -1 stands for the time before the first rewrite.
        for (int older = lists.FindIndex(list => list.Object.Key == best.ListKey) - 1; older >= -1; older--)
        {
            if (best.Ranges.Count == 0 || best.Ranges[0].First.Value <= start) break;
            Choice other = older >= 0 ? ChooseWith(lists[older], ranges) : ChooseWith(null, ranges.Where(range => !range.IsRewritten));
            if (RemoteRanges.ExtendsBack(other.Ranges, best.Ranges)) best = other;
        }

        return best;
    }

    /// <summary>A damaged list counts as none.</summary>
    private Choice ChooseWith(RangeList? list, IEnumerable<RemoteRange> ranges)
    {
        if (TryRead(list) is not { } listed) return new Choice(null, RemoteRanges.ChooseKept([], ranges));
        return new Choice(list!.Object.Key, RemoteRanges.ChooseKept(listed, ranges));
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
            if (range.Epoch.Value > formerEpoch || former.MayReference(range)) yield return range;
            else if (range.First < end && lacksEnd && !range.IsRewritten) yield return range with { Next = end };
        }
    }

    private int FormerEpochOf(PartitionId partition) => Before?.FormerEpochOf(partition) ?? 0;

    /// <summary>The ranges that make up a log, and the key of the <see cref="RangeList"/> that has the first ones, if any.</summary>
    private readonly record struct Choice(string? ListKey, List<RemoteRange> Ranges);
}
