using Chronik.Model;

namespace Chronik.ObjectStore;

/// <summary>Finds out from the objects alone what an owner of the store had. It only reads.</summary>
internal sealed class RestorePlanner(IObjectStore store, int owner, CancellationToken cancellation)
{
    // Read before the ranges: a running cluster writes a position only after the deliveries and letters that it has passed.
    private readonly Dictionary<string, StoredPositions> _positions =
        StoredPositions.ReadAll(store, StoredPositions.Prefix(owner), cancellation);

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
    public RestoredTopic Look(StoredTopic topic) => Look(topic, topic.IsCopyDeleted ? [] : List(topic), Choose);

    /// <summary>All records that the store keeps, also deleted ones.</summary>
    /// <param name="asOf">By the store's clock. Later rewrites and a later change of the owner are left out.</param>
    public RestoredTopic LookKept(StoredTopic topic, List<StoredObject> objects, DateTimeOffset asOf)
    {
        bool isBeforeOwner = asOf < DateTimeOffset.MaxValue
            && store.List(StoreKeys.Owner(owner), cancellation).Any(found => found.Written > asOf);
        return Look(topic, objects, (partition, own) =>
        {
            RestoredPartition now = Choose(partition, own);
            int lastEpoch = isBeforeOwner && FormerEpochOf(partition) is > 0 and int former ? former : int.MaxValue;
            List<RangeList> lists = [.. RangeList.Among(own, partition).Where(list => list.Epoch <= lastEpoch)];
            List<RemoteRange> ranges = [.. RangesOf(partition, own).Where(range => range.Epoch.Value <= lastEpoch)];
            (string? key, List<RemoteRange> chosen) = ChooseAsOf(lists, ranges, asOf);
            RestoredPartition kept = now.With(chosen) with { List = key, From = chosen.FirstOrDefault().First.Value, Positions = null };
            return kept.ResumingAfter(now.Resume.Value - RecoveryGaps.Offsets);
        });
    }

    public List<StoredObject> List(StoredTopic topic) => [.. store.List(StoreKeys.Topic(new TopicId(topic.Id)), cancellation)];

    private static RestoredTopic Look(
        StoredTopic topic, List<StoredObject> objects, Func<PartitionId, IEnumerable<StoredObject>, RestoredPartition> choose)
    {
        ILookup<string, StoredObject> folders = objects.ToLookup(found => StoreKeys.FolderOf(found.Key));
        PartitionId[] partitions = [.. Enumerable.Range(0, topic.Partitions).Select(i => new PartitionId(new TopicId(topic.Id), i))];
        return new RestoredTopic
        {
            Topic = topic,
            LatestUpload = partitions.SelectMany(Uploads).Max(found => (DateTimeOffset?)found.Written),
            Partitions = [.. partitions.Select(partition => choose(partition, folders[StoreKeys.Partition(partition)]))],
        };

        IEnumerable<StoredObject> Uploads(PartitionId partition) =>
            folders[StoreKeys.Partition(partition)].Where(found => StoreKeys.RangeOf(partition, found.Key) is not null);
    }

    private RestorePlan? Plan()
    {
        // Without a description, the owner was lost during its own restore. Partitions that were complete by then may have new records.
        StoredCluster? cluster = StoredCluster.ReadLatest(store, owner, cancellation);
        if ((cluster?.Topics ?? Before?.Topics.Select(topic => topic.Topic)) is not { } described) return null;
        List<RestoredTopic> topics = [.. described.Select(Look)];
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
        (string? list, List<RemoteRange> kept) = ChooseWith(
            RangeList.Among(objects, partition).LastOrDefault(one => one.Epoch > formerEpoch || one.Object.Key == former.List),
            RangesOf(partition, objects));
        List<RemoteRange> chosen = RemoteRanges.WithoutDeleted(kept);
        List<DeletionNote> notes = [.. DeletionNote.Among(objects, partition).Where(note => note.Epoch.Value > formerEpoch)];
        int epoch = chosen.Select(range => range.Epoch.Value).Concat(notes.Select(note => note.Epoch.Value)).Append(formerEpoch).Max();
        // A survivor may not have heard of the last deletion. Its own objects say where its log begins.
        long? formerStart = Before is { IsTakeOver: true } && epoch > formerEpoch ? null : former.LogStart;
        long start = notes.Select(note => note.LogStart?.Value).Append(formerStart).Max() ?? 0;
        StoredPositions? positions = _positions.GetValueOrDefault(StoredPositions.Prefix(owner, partition)) ?? former.Positions;
        RestoredPartition planned = RestoredPartition.Empty.With(chosen.Where(range => range.Next.Value > start)) with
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
