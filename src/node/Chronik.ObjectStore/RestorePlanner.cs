using Chronik.Model;

namespace Chronik.ObjectStore;

/// <summary>Makes a <see cref="RestorePlan"/> from the objects that a cluster has left in the store. It only reads.</summary>
/// <remarks>
/// That cluster, the owner, may itself have been restored, with the plan <c>PreviousPlan</c>. "Former" means the cluster that the owner
/// replaced, whose objects have lower leader epochs. In a "rewrite", a leader copies a compacted log again, into new objects. A "list"
/// (<c>RangeList</c>) names the ranges of a complete rewrite. A "note" is a deletion note, and a "point" is a restore point.
/// </remarks>
/// <param name="owner">The cluster's number among the store's owners.</param>
/// <param name="requests">How many requests may run at once.</param>
internal sealed class RestorePlanner(IObjectStore store, int owner, int requests, CancellationToken cancellation)
{
    private const int MaxPointsTried = 5;
    private const int FewRanges = 5_000; // Larger partitions are planned one after the other, because each needs memory for its ranges.

    // The positions are read before the ranges are listed. A running cluster stores a position only after the store has the scheduled
    // records and dead letters that were delivered up to that position. So the later listing includes those records.
    private readonly Dictionary<string, StoredPositions> _positions =
        StoredPositions.ReadAll(store, StoredPositions.Prefix(owner), requests, cancellation);

    private readonly Lazy<RestorePlan?> _restoreBeforeOwner =
        new(() => StoredOwner.ReadPlansBefore(store, owner, cancellation).FirstOrDefault(earlier => !earlier.Plan.IsTakeOver).Plan);

    // The oldest first. Only their ends matter, so each partition keeps only its last range.
    private readonly List<(int Owner, RestorePlan Plan)> _earlierEnds =
    [
        .. StoredOwner.ReadPlansBefore(store, owner, cancellation)
            .Select(earlier => (earlier.Owner, earlier.Plan.MapPartitions((_, plan) => plan.WithRanges(plan.Chosen().TakeLast(1)))))
            .Reverse(),
    ];

    /// <summary>The plan with which the owner replaced another one; null if it began with an empty store.</summary>
    public RestorePlan? PreviousPlan { get; } = StoredOwner.Read(store, owner, cancellation)?.Restores;

    /// <exception cref="ObjectStoreException">The store does not answer, or has nothing to restore.</exception>
    public RestorePlan PlanRestore(RestoreTarget target = RestoreTarget.Point)
    {
        RestorePlan? plan = target == RestoreTarget.Latest ? Plan(point: null) : PlanAtPoint(target == RestoreTarget.Exact);
        if (plan is null) throw new ObjectStoreException($"{store.Name} has nothing to restore: the previous cluster has listed no topics");
        // A restore uses the plan's one epoch for all partitions.
        return plan.MapPartitions((_, partition) => partition with { Epoch = null });
    }

    /// <summary>The plan for a surviving node that has taken the cluster over; null if the store has nothing.</summary>
    /// <param name="rangesInLog">The ranges that the survivor's log of a partition names.</param>
    public RestorePlan? PlanTakeOver(Func<PartitionId, IEnumerable<RemoteRange>> rangesInLog)
    {
        if (Plan(point: null) is not { } plan) return null;

        // Each partition needs an epoch that is above all epochs of the old cluster, and below those of the survivor. The survivor adds the
        // whole jump to its own epochs, which may lag behind those in the store. Half the jump leaves room on both sides.
        plan = plan.MapPartitions((_, partition) => partition with { Epoch = partition.Epoch + (RecoveryGaps.Epochs / 2) });
        IEnumerable<RestoredTopic> topics = plan.Topics.Select(topic => topic with
        {
            Partitions = [.. topic.Partitions.Select((partition, number) =>
                ExtendToLog(partition, rangesInLog(new PartitionId(new TopicId(topic.Topic.Id), number))))],
        });
        return plan with { IsTakeOver = true, Topics = [.. topics] };
    }

    /// <summary>
    /// Later restores leave out the old cluster's objects after the plan's end, and the survivor does not upload again what its log names.
    /// So the plan must reach as far as that log, even if the listing was out of date, or the list of the last rewrite was never written.
    /// </summary>
    private static RestoredPartition ExtendToLog(RestoredPartition planned, IEnumerable<RemoteRange> inLog)
    {
        // The survivor's own ranges, which it may have written to another store, say nothing about the old cluster's end.
        RestoredPartition logged = planned.WithRanges(inLog.Where(range => range.Epoch.Value <= planned.Epoch));
        return logged.Chosen() is [.., var last] && last.Next > planned.End ? logged with { Cut = null, StableEnd = null } : planned;
    }

    /// <summary>The records that a restore without a point brings back. Each epoch is the highest that the store shows.</summary>
    public RestoredTopic PlanLatest(StoredTopic topic, PartitionObjects[] objects) =>
        PlanPartitions(topic, topic.IsCopyDeleted ? PartitionObjects.None(topic) : objects, PlanLatestPartition);

    /// <summary>All records that the store keeps, also deleted ones.</summary>
    /// <param name="asOf">By the store's clock. Later rewrites and a later change of the owner are left out.</param>
    /// <param name="expiredUntil">By the store's clock. Records that were deleted until then are left out.</param>
    public RestoredTopic PlanKept(StoredTopic topic, PartitionObjects[] objects, DateTimeOffset asOf, DateTimeOffset expiredUntil)
    {
        int ownerAfterAsOf = asOf < DateTimeOffset.MaxValue ? StoreKeys.FirstOwnerAfter(store, asOf, cancellation) : int.MaxValue;
        Lazy<RestorePlan?> planAfterAsOf = new(() => FirstPlanFrom(ownerAfterAsOf));
        return PlanPartitions(topic, objects, itsObjects =>
        {
            PartitionId partition = itsObjects.Id;
            RestoredPartition latest = PlanLatestPartition(itsObjects);
            bool hasCutRanges = latest.CutRanges is not null;

            // A restore after asOf may have cut off records that existed at asOf. Include those records, and leave out the objects that
            // were written after that restore: their epochs are above lastEpoch.
            RestorePlan? laterRestore = hasCutRanges ? planAfterAsOf.Value : PreviousPlan;
            int formerEpoch = laterRestore?.FormerEpochOf(partition) ?? 0;
            int lastEpoch = ownerAfterAsOf <= owner && formerEpoch > 0 ? formerEpoch : int.MaxValue;
            bool isBeforeRestore = lastEpoch < int.MaxValue;
            IEnumerable<RemoteRange> stored =
                isBeforeRestore && hasCutRanges ? RangesBefore(ownerAfterAsOf, itsObjects) : RangesOf(itsObjects);
            List<RangeList> lists = [.. RangeList.Among(itsObjects.Notes, partition).Where(list => list.Epoch <= lastEpoch)];
            IEnumerable<RemoteRange> ranges = stored.Where(range => range.Epoch.Value <= lastEpoch);

            IEnumerable<DeletionNote> expiredNotes = NotesOfOwner(itsObjects).Where(note => note.Object.Written <= expiredUntil);
            long start = expiredNotes.Max(note => note.LogStart?.Value) ?? 0;
            (string? key, List<RemoteRange> chosen) =
                ExtendBackToStart(partition, ChooseAsOf(partition, lists, ranges, asOf), lists, ranges, start);
            chosen.RemoveAll(range => range.Next.Value <= start);
            RestoredPartition kept = latest.WithRanges(chosen) with
            {
                List = key,
                From = Math.Max(start, chosen.FirstOrDefault().First.Value),
                Positions = null,
                Cut = null,
                StableEnd = null,
                OmitsCutRanges = hasCutRanges && !isBeforeRestore,
            };
            // New records must not begin before latest.Resume. ResumingAfter adds one jump to its argument, so subtract that jump here.
            return kept.ResumingAfter(latest.Resume.Value - RecoveryGaps.Offsets);
        });
    }

    public PartitionObjects[] List(StoredTopic topic) => PartitionObjects.List(store, [topic], requests, cancellation)[0];

    public StoredPositions? LatestPositionsOf(PartitionId partition) =>
        _positions.GetValueOrDefault(StoredPositions.Prefix(owner, partition)) ?? PreviousPlan?.Find(partition).Positions;

    /// <summary>Null if the list is gone or damaged.</summary>
    public List<RemoteRange>? TryRead(RangeList? list) => RangeList.TryRead(store, list?.Object.Key, cancellation);

    /// <summary>
    /// The gaps that the last restore has left in the partition's log. A take-over inherits them. The other gaps in a take-over's plan do
    /// not count, because the surviving node may have their records.
    /// </summary>
    public RestoredGaps GapsOf(PartitionId partition)
    {
        RestorePlan? restore = PreviousPlan is { IsTakeOver: true } ? _restoreBeforeOwner.Value : PreviousPlan;
        return new RestoredGaps(restore?.Find(partition).Chosen() ?? []);
    }

    /// <summary>
    /// The plan of the owner with this number, or else of the next owner that has a plan. The store's first owner has none. Nor has an
    /// owner object that names no cluster (<c>StoredOwner.Closed</c>).
    /// </summary>
    private RestorePlan? FirstPlanFrom(int number)
    {
        if (number >= owner) return PreviousPlan;
        return StoredOwner.Read(store, number, cancellation)?.Restores ?? FirstPlanFrom(number + 1);
    }

    private IEnumerable<DeletionNote> NotesOfOwner(PartitionObjects objects) =>
        DeletionNote.Among(objects.Notes, objects.Id).Where(note => note.Epoch.Value > FormerEpochOf(objects.Id));

    private RestoredTopic PlanPartitions(StoredTopic topic, PartitionObjects[] objects, Func<PartitionObjects, RestoredPartition> choose)
    {
        bool readsLists = objects.SelectMany(partition => partition.Notes).Any(found => RangeList.IsKey(found.Key));
        bool areSmall = Array.TrueForAll(objects, partition => partition.Ranges.Count <= FewRanges);
        return new RestoredTopic
        {
            Topic = topic,
            LatestUpload = objects.Max(partition => partition.LatestUpload),
            Partitions = ConcurrentRequests.Select(objects, readsLists && areSmall ? requests : 1, Plan),
        };

        RestoredPartition Plan(PartitionObjects partition)
        {
            RestoredPartition plan = choose(partition);
            return plan with
            {
                LacksList = plan.List is { } list && !partition.Notes.Any(found => found.Key == list),
                Epoch = plan.Epoch < topic.ImportedEpoch ? topic.ImportedEpoch : plan.Epoch, // Its leaders may not have written anything.
            };
        }
    }

    /// <summary>
    /// Plans the restore to the newest point. A running cluster may publish a newer point meanwhile, and then delete objects that the older
    /// point needs. The planning then starts again with the newer point.
    /// </summary>
    private RestorePlan? PlanAtPoint(bool isExact)
    {
        RestorePoint? point = RestorePoint.ReadLatest(store, owner, cancellation);
        if (isExact && point is null) throw new ObjectStoreException($"{store.Name} has no restore point, so --exact is not possible");
        for (int tried = 0; tried < MaxPointsTried; tried++)
        {
            RestorePlan? plan = Plan(point, isExact);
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

    private RestorePlan? Plan(RestorePoint? point, bool isExact = false)
    {
        // Without a description, the owner was lost during its own restore. Partitions that were complete by then may have new records.
        StoredCluster? cluster = StoredCluster.ReadLatest(store, owner, cancellation);
        IEnumerable<StoredTopic>? described = cluster?.Topics ?? PreviousPlan?.Topics.Select(topic => topic.Topic);
        if (described is null) return null;
        List<StoredTopic> stored = [.. described.Where(topic => point is null || !point.Deleted.Contains(topic.Id))];
        Queue<PartitionObjects[]> listings = new(PartitionObjects.List(store, stored.FindAll(HasCopy), requests, cancellation));
        List<RestoredTopic> topics =
            stored.ConvertAll(topic => PlanTopic(topic, HasCopy(topic) ? listings.Dequeue() : PartitionObjects.None(topic)));
        IEnumerable<int> epochs = topics.SelectMany(topic => topic.Partitions).Select(partition => partition.Epoch ?? 0);
        bool isFirstPoint = point is { Id.Epoch: 0 }; // It stands for the plan with which the owner began.
        return new RestorePlan
        {
            ClusterId = cluster?.ClusterId ?? PreviousPlan!.ClusterId,
            Epoch = epochs.Append(PreviousPlan?.Epoch ?? 0).Max() + RecoveryGaps.Epochs, // Later leaders may not have written anything.
            NextProducerId = Math.Max(cluster?.NextProducerId ?? 0, PreviousPlan?.NextProducerId ?? 0) + RecoveryGaps.ProducerIds,
            Topics = topics,
            Settings = cluster is null ? PreviousPlan!.Settings : cluster.Settings,
            RestoredTo = point?.Time,
            IsExact = isExact,
            MayHavePositionsAhead =
                isExact && (isFirstPoint ? PreviousPlan is not { IsExact: true, MayHavePositionsAhead: false } : !point!.HasCompactedFirst),
            LeftOut = isFirstPoint ? PreviousPlan?.LeftOut : point?.LeftOut?.Keys.ToList(),
        };

        static bool HasCopy(StoredTopic topic) => !topic.IsCopyDeleted;

        RestoredTopic PlanTopic(StoredTopic topic, PartitionObjects[] objects) => PlanPartitions(
            topic, objects,
            point is null ? PlanLatestPartition : itsObjects => new PointCut(this, point, itsObjects).Apply(topic, isExact));
    }

    /// <summary>
    /// Plans a partition with its latest records. The former cluster may have run on after it was replaced. So its notes, lists and
    /// positions count only if <see cref="PreviousPlan"/> has them.
    /// </summary>
    public RestoredPartition PlanLatestPartition(PartitionObjects objects)
    {
        PartitionId partition = objects.Id;
        RestoredPartition former = PreviousPlan?.Find(partition) ?? RestoredPartition.Empty;
        int formerEpoch = FormerEpochOf(partition);
        List<RangeList> lists =
            [.. RangeList.Among(objects.Notes, partition).Where(found => found.Epoch > formerEpoch || found.Object.Key == former.List)];
        IEnumerable<RemoteRange> ranges = RangesOf(objects);
        bool lacksFormerList = lists.Count == 0 && former.List is not null;
        (string? list, List<RemoteRange> kept) = lacksFormerList ? ChooseAsIn(former, ranges) : ChooseWith(lists.LastOrDefault(), ranges);
        List<RemoteRange> chosen = RemoteRanges.WithoutDeleted(kept);

        List<DeletionNote> notes = [.. NotesOfOwner(objects)];
        int epoch = chosen.Select(range => range.WrittenIn).Concat(notes.Select(note => note.Epoch.Value)).Append(formerEpoch).Max();

        // The node that took the cluster over may have missed the former cluster's last deletion of records. Once the new cluster has
        // written objects, only those say where the log begins.
        long? formerStart = PreviousPlan is { IsTakeOver: true } && epoch > formerEpoch ? null : former.LogStart;
        long start = notes.Select(note => note.LogStart?.Value).Append(formerStart).Max() ?? 0;
        long begin = Math.Max(start, chosen.LastOrDefault().LogStart.Value);
        (list, chosen) = ExtendBackToStart(partition, new Choice(list, chosen), lists, ranges, begin);

        StoredPositions? positions = LatestPositionsOf(partition);
        HashSet<string> cutOff = [.. objects.Ranges.Where(former.HasCutOff).Select(StoreKeys.Text)];
        RestoredPartition planned = RestoredPartition.Empty.WithRanges(chosen.Where(range => range.Next.Value > begin)) with
        {
            LogStart = start > 0 ? start : null,
            List = list,
            Epoch = Math.Max(epoch, positions?.Epoch ?? 0),
            Positions = positions,
            CutRanges = cutOff.Count > 0 ? cutOff : null,
        };

        // The owner's own restore ended inside an object, which RangesOf leaves out. Until the owner has uploaded the restored part of that
        // object again, only the former plan refers to those records.
        bool lacksCutPart = former.StableEnd is not null && cutOff.Count > 0 && planned.End <= former.End;
        if (lacksCutPart) planned = planned.WithRecordsOf(former).StartingAt(begin);
        return planned.ResumingAfter(Math.Max(former.Resume.Value, positions?.End ?? 0));
    }

    /// <summary>
    /// Chooses the ranges by the list that was newest at <c>asOf</c>. If the store has deleted some of their objects since, takes the first
    /// later list that is whole.
    /// </summary>
    private Choice ChooseAsOf(PartitionId partition, List<RangeList> lists, IEnumerable<RemoteRange> ranges, DateTimeOffset asOf)
    {
        Choice choice = ChooseWith(lists.FindLast(list => list.Object.Written <= asOf), ranges);
        foreach (RangeList later in lists.Where(list => list.Object.Written > asOf))
        {
            Choice next = ChooseWith(later, ranges);
            if (GapsOf(partition).IsAsWhole(choice.Ranges, next.Ranges)) break;
            choice = next;
        }

        return choice;
    }

    /// <summary>
    /// A rewrite leaves out the records that were deleted at its time, so the chosen ranges may begin after <c>start</c>. This method then
    /// tries older lists. It replaces the whole choice, and never mixes two: a rewritten object may lack the tombstone of an old value.
    /// </summary>
    private Choice ExtendBackToStart(PartitionId partition, Choice best, List<RangeList> lists, IEnumerable<RemoteRange> ranges, long start)
    {
        // The index -1 stands for the time before the first rewrite.
        for (int older = lists.FindIndex(list => list.Object.Key == best.ListKey) - 1; older >= -1; older--)
        {
            if (best.Ranges.Count == 0 || best.Ranges[0].First.Value <= start) break;
            Choice other = older >= 0 ? ChooseWith(lists[older], ranges) : ChooseWith(null, ranges.Where(range => !range.IsRewritten));
            if (GapsOf(partition).ExtendsBack(other.Ranges, best.Ranges)) best = other;
        }

        return best;
    }

    /// <summary>
    /// A restore to a cluster's first point takes that cluster's plan, although it may have deleted the plan's list since. The plan itself
    /// then says which rewrite counts, unless a later one, whose list is lost, has replaced its objects.
    /// </summary>
    private Choice ChooseAsIn(RestoredPartition former, IEnumerable<RemoteRange> ranges)
    {
        Choice planned = new(former.List, RemoteRanges.ChooseKept(former.RangesOfRewrite(), ranges));
        Choice found = ChooseWith(null, ranges);
        return CountOffsets(planned) >= CountOffsets(found) ? planned : found;

        static long CountOffsets(Choice choice) => RemoteRanges.CountOffsets(choice.Ranges, 0, long.MaxValue);
    }

    /// <summary>A damaged list counts as none.</summary>
    private Choice ChooseWith(RangeList? list, IEnumerable<RemoteRange> ranges)
    {
        if (TryRead(list) is not { } listed) return new Choice(null, RemoteRanges.ChooseKept([], ranges));
        return new Choice(list!.Object.Key, RemoteRanges.ChooseKept(listed, ranges));
    }

    /// <summary>The partition's usable ranges: the owner's, and those of former clusters as far as each recovery has kept them.</summary>
    public IEnumerable<RemoteRange> RangesOf(PartitionObjects objects) =>
        PreviousPlan?.Keep(objects.Id, RangesBefore(owner, objects)) ?? RangesBefore(owner, objects);

    /// <summary>The ranges that the recoveries before this owner have not left behind.</summary>
    private IEnumerable<RemoteRange> RangesBefore(int number, PartitionObjects objects)
    {
        IEnumerable<RemoteRange> ranges = objects.Ranges;
        foreach ((_, RestorePlan plan) in _earlierEnds.Where(earlier => earlier.Owner < number)) ranges = plan.Keep(objects.Id, ranges);
        return ranges;
    }

    private int FormerEpochOf(PartitionId partition) => PreviousPlan?.FormerEpochOf(partition) ?? 0;

    /// <summary>The ranges that make up a log, and the key of the <see cref="RangeList"/> that has the first ones, if any.</summary>
    private readonly record struct Choice(string? ListKey, List<RemoteRange> Ranges);
}
