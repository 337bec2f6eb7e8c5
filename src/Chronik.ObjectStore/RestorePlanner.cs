using Chronik.Model;

namespace Chronik.ObjectStore;

/// <summary>Finds out from the objects alone what an owner of the store had. It only reads.</summary>
/// <param name="requests">How many requests may run at once.</param>
internal sealed class RestorePlanner(IObjectStore store, int owner, int requests, CancellationToken cancellation)
{
    // Read before the ranges: a running cluster writes a position only after the deliveries and letters that it has passed.
    private readonly Dictionary<string, StoredPositions> _positions =
        StoredPositions.ReadAll(store, StoredPositions.Prefix(owner), requests, cancellation);

    /// <summary>The plan with which the owner replaced another one; null if it began with an empty store.</summary>
    public RestorePlan? Before { get; } = StoredOwner.Read(store, owner, cancellation)?.Restores;

    /// <exception cref="ObjectStoreException">The store does not answer, or has nothing to restore.</exception>
    public RestorePlan PlanRestore() => Plan()?.Change((_, partition) => partition with { Epoch = null })
        ?? throw new ObjectStoreException($"{store.Name} has nothing to restore: the previous cluster has listed no topics");

    /// <summary>
    /// Null if the store has nothing. A survivor skips epochs from its own, which may be a little behind those in the store. So half of the
    /// gap separates the two clusters.
    /// </summary>
    public RestorePlan? PlanTakeOver() => Plan() is { } plan
        ? plan.Change((_, partition) => partition with { Epoch = partition.Epoch + (RecoveryGaps.Epochs / 2) }) with { IsTakeOver = true }
        : null;

    /// <summary>The records that a restore brings back. Each partition's epoch is the highest that the store shows.</summary>
    public RestoredTopic Look(StoredTopic topic) => Look(topic, ListCopy(topic), Choose);

    /// <summary>All records that the store keeps, also deleted ones.</summary>
    /// <param name="asOf">By the store's clock. Later rewrites and a later change of the owner are left out.</param>
    /// <param name="expiredUntil">By the store's clock. Records that were deleted until then are left out.</param>
    public RestoredTopic LookKept(StoredTopic topic, List<StoredObject> objects, DateTimeOffset asOf, DateTimeOffset expiredUntil)
    {
        bool isBeforeOwner = asOf < DateTimeOffset.MaxValue
            && store.List(StoreKeys.Owner(owner), cancellation).Any(found => found.Written > asOf);
        return Look(topic, objects, (partition, own) =>
        {
            RestoredPartition now = Choose(partition, own);
            int lastEpoch = isBeforeOwner && FormerEpochOf(partition) is > 0 and int former ? former : int.MaxValue;
            List<RangeList> lists = [.. RangeList.Among(own, partition).Where(list => list.Epoch <= lastEpoch)];
            List<RemoteRange> ranges = [.. RangesOf(partition, own).Where(range => range.Epoch.Value <= lastEpoch)];
            long start = OwnNotes(partition, own).Where(note => note.Object.Written <= expiredUntil).Max(note => note.LogStart?.Value) ?? 0;
            (string? key, List<RemoteRange> chosen) = ReachBack(ChooseAsOf(lists, ranges, asOf), lists, ranges, start);
            chosen.RemoveAll(range => range.Next.Value <= start);
            long from = Math.Max(start, chosen.FirstOrDefault().First.Value);
            RestoredPartition kept = now.With(chosen) with { List = key, From = from, Positions = null };
            return kept.ResumingAfter(now.Resume.Value - RecoveryGaps.Offsets);
        });
    }

    public List<StoredObject> List(StoredTopic topic) => [.. store.List(StoreKeys.Topic(new TopicId(topic.Id)), cancellation)];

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

    private RestorePlan? Plan()
    {
        // Without a description, the owner was lost during its own restore. Partitions that were complete by then may have new records.
        StoredCluster? cluster = StoredCluster.ReadLatest(store, owner, cancellation);
        if ((cluster?.Topics ?? Before?.Topics.Select(topic => topic.Topic)) is not { } described) return null;
        List<StoredTopic> stored = [.. described];
        List<RestoredTopic> topics =
            [.. stored.Zip(ConcurrentRequests.Select(stored, requests, ListCopy), (topic, objects) => Look(topic, objects, Choose))];
        IEnumerable<int> epochs = topics.SelectMany(topic => topic.Partitions).Select(partition => partition.Epoch ?? 0);
        return new RestorePlan
        {
            ClusterId = cluster?.ClusterId ?? Before!.ClusterId,
            Epoch = epochs.Append(Before?.Epoch ?? 0).Max() + RecoveryGaps.Epochs, // Later leaders may not have written anything.
            NextProducerId = Math.Max(cluster?.NextProducerId ?? 0, Before?.NextProducerId ?? 0) + RecoveryGaps.ProducerIds,
            Topics = topics,
            Settings = cluster is null ? Before!.Settings : cluster.Settings,
        };
    }

    /// <summary>A replaced cluster may have run on. So of its notes, lists and positions, only those in the plan count.</summary>
    private RestoredPartition Choose(PartitionId partition, IEnumerable<StoredObject> objects)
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
        RestoredPartition planned = RestoredPartition.Empty.With(chosen.Where(range => range.Next.Value > begin)) with
        {
            LogStart = start > 0 ? start : null,
            List = list,
            Epoch = Math.Max(epoch, positions?.Epoch ?? 0),
            Positions = positions,
        };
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
        List<RemoteRange>? listed = RangeList.TryRead(store, list?.Object.Key, cancellation);
        return (listed is null ? null : list!.Object.Key, RemoteRanges.ChooseKept(listed ?? [], ranges));
    }

    /// <summary>The records of a replaced cluster count up to the point to which it was restored.</summary>
    private IEnumerable<RemoteRange> RangesOf(PartitionId partition, IEnumerable<StoredObject> objects)
    {
        (int formerEpoch, KafkaOffset end) = (FormerEpochOf(partition), Before?.Find(partition).End ?? KafkaOffset.Zero);
        List<RemoteRange> ranges = [.. StoreKeys.RangesAmong(objects, partition)];
        bool lacksEnd = !ranges.Exists(range => range.Next == end && !range.IsRewritten);
        foreach (RemoteRange range in ranges)
        {
            if (range.Epoch.Value > formerEpoch || range.Next <= end) yield return range;
            else if (range.First < end && lacksEnd && !range.IsRewritten) yield return range with { Next = end };
        }
    }

    private int FormerEpochOf(PartitionId partition) => Before?.FormerEpochOf(partition) ?? 0;
}
