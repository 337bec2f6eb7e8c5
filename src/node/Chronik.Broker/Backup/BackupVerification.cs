using Chronik.Broker.ObjectStore;
using Chronik.Broker.Partitions;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.ObjectStore;

namespace Chronik.Broker.Backup;

/// <summary>
/// Checks the store as a restore would use it: plans each topic from the objects alone, compares that with the leaders' logs, and reads the
/// objects, also those that only an undo needs. First it asks the leaders to copy their last records, and afterwards to copy missing
/// objects again. It blocks.
/// </summary>
internal sealed class BackupVerification(
    PartitionBackups backups, IReplicaCalls replicas, ObjectStoreOptions options, CancellationToken cancellation)
{
    private const int FaultsMax = 100;
    private const int ObjectsAtOnce = 1_000;
    private const int Tries = 3; // A running cluster changes the store meanwhile. A fault counts if it lasts.

    private readonly NodeContext _node = backups.Node;
    private readonly IObjectStore _store = options.Store;
    private readonly Lock _lock = new();
    private readonly List<string> _faults = [];
    private readonly List<string> _damaged = [];
    private readonly Dictionary<PartitionId, RangeSequence> _checked = [];
    private readonly HashSet<string> _notes = []; // The keys of the objects without records in the partitions' folders.
    private int _unlistedFaults; // After the first FaultsMax.
    private int _transientFaults;
    private volatile VerifyAnswer _progress = new();

    /// <summary>Thread-safe.</summary>
    public VerifyAnswer Progress => _progress;

    private TimeSpan ToleratedLag => (3 * options.UploadInterval) + TimeSpan.FromMinutes(1);

    /// <param name="readsRecords">False to compare only the objects' names.</param>
    public VerifyAnswer Run(bool readsRecords)
    {
        Attempt(() => CheckStore(readsRecords));
        Attempt(() => _damaged.ForEach(key => DamageNote.Write(_store, key, cancellation)));

        // This request asks about no topic. It tells the leaders of damaged objects, and after a fault makes them check their copies.
        replicas.DescribeCopies(new DescribeCopies([]) { Checks = _faults.Count > 0, Damaged = _damaged }, cancellation);
        IEnumerable<TopicImage> uncopied = RemoteConfigs.Uncopied(_node.Metadata.Image, _node.Self, _node.Settings);
        return _progress with
        {
            Ended = true,
            FaultCount = _faults.Count + _unlistedFaults,
            IsUnfinished = _transientFaults > 0 && _transientFaults == _faults.Count,
            Faults = [.. _faults.Take(FaultsMax)],
            Uncopied = [.. uncopied.Select(topic => topic.Name).Order(StringComparer.Ordinal)],
        };
    }

    /// <summary>
    /// Returns the fault of a partition's copy; null if there is none. <paramref name="before"/> and <paramref name="after"/> are the
    /// leader's answers from before and after the listing of the store from which the plan was made.
    /// </summary>
    private string? Compare(CopyDescribed? before, CopyDescribed? after, RestoredPartition plan)
    {
        if (before is null || after is null) return "it has no leader, so its copy cannot be compared with its log";
        if (after.SecondsBehind > ToleratedLag.TotalSeconds)
            return $"its copy is {after.SecondsBehind:0} s behind, far more than chronik.remote.upload-interval";
        // The end is from before the listing, and the start from after it, because both advance meanwhile.
        long start = after.LogStart;
        long end = before.CopiedTo;
        if (end <= start) return null;
        RangeSequence ranges = plan.Sequence.Replace(0, plan.Sequence.IndexOfFirstAfter(new KafkaOffset(start)), []);
        if (ranges.Count == 0) return Lacks(start, end);
        if (plan.Begin.Value > start) return Lacks(start, plan.Begin.Value);
        bool hasNewGap = RemoteRanges.CountMissing(ranges) > before.Gaps;
        if (!hasNewGap) return plan.End.Value < end ? Lacks(plan.End.Value, end) : null;
        (RemoteRange last, RemoteRange next) = ranges.Zip(ranges.Skip(1)).First(pair => pair.First.Next < pair.Second.First);
        return Lacks(last.Next.Value, next.First.Value);

        string Lacks(long from, long to) => $"the store lacks the offsets {from} to {to - 1}. "
            + (from >= after.LocalStart ? "The leader copies them again, unless copying is off." : "No broker has them: put them back.");
    }

    private void Attempt(Action step)
    {
        try
        {
            step();
        }
        catch (ObjectStoreException failure)
        {
            if (_faults.Contains(failure.Message)) return; // Two checks read the descriptions of the cluster.
            _faults.Add(failure.Message);
            if (failure.IsTransient) _transientFaults++;
        }
    }

    private void CheckStore(bool readsRecords)
    {
        MetadataImage image = _node.Metadata.Image;
        int owner = NodeBackup.RequireOwner(_store, image.ClusterId, cancellation);
        IReadOnlyCollection<BarrierMark> uncopied = AwaitUploads();
        bool hasNewPoint = uncopied.Count == 0 && new PointWait(backups, replicas, options).AwaitWhileAdvancing(cancellation);
        RestorePlanner planner = new(_store, owner, options.Transfers, cancellation);
        List<TopicImage> topics = [.. image.Topics.Values.OrderBy(topic => topic.Name, StringComparer.Ordinal)];
        List<TopicImage> unverified = topics;
        List<string> faults = [];
        _progress = _progress with { Topics = topics.Count };
        for (int tried = 0; tried < Tries && (tried == 0 || unverified.Count > 0); tried++)
        {
            if (tried > 0) replicas.Pause(options.CheckInterval, cancellation);
            faults = [];
            Dictionary<Guid, StoredTopic> described =
                StoredCluster.ReadLatest(_store, owner, cancellation)?.Topics.ToDictionary(topic => topic.Id) ?? [];
            unverified = unverified.FindAll(topic =>
            {
                List<string> found =
                    CheckTopic(topic, described.GetValueOrDefault(topic.Id.Value), planner, readsRecords, isLastTry: tried == Tries - 1);
                faults.AddRange(found);
                return found.Count > 0;
            });
        }

        _faults.AddRange(faults);
        // A partition's fault begins with "TOPIC-PARTITION:". An unfinished upload is reported only if the partition has no such fault.
        HashSet<string> reported = [.. faults.Select(fault => fault.Split(':')[0])];
        _faults.AddRange(uncopied.Where(mark => !reported.Contains($"{mark.Name}")).Select(mark => $"{mark.Name}: {mark.Obstacle}"));
        Attempt(() => CheckUndo(owner, readsRecords));
        List<string> damaged = new StoredObjectCheck(_store, owner, cancellation).FindFaults(_notes.Order(StringComparer.Ordinal));
        _faults.AddRange(damaged.FindAll(fault => !_faults.Contains(fault)));
        CheckRestorePoint(owner, hasNewPoint);
    }

    /// <summary>Checks the objects of deleted topics, of deleted records, and those that a rewrite or a join has replaced.</summary>
    private void CheckUndo(int owner, bool readsRecords)
    {
        TopicRestore undo = new(backups, replicas, options, owner, cancellation);
        foreach ((KeptTopic topic, PartitionObjects[] stored) in undo.Find(name: null))
        {
            string need = topic.DeletedAt is null ? "An undo may need it" : "The undo of this deleted topic needs it";
            foreach (((PartitionId id, RemoteRange range), string damage) in FindDamage(stored, Unchecked, readsRecords))
                AddFault(
                    $"{topic.Latest.Name}-{id.Partition}: {StoreKeys.Range(id, range)} cannot be used: {damage}. {need}. "
                    + "Put an intact copy there, or move it out of the store to give up its records.");
        }

        IEnumerable<RemoteRange> Unchecked(PartitionObjects objects) =>
            objects.Ranges.Where(range => _checked.GetValueOrDefault(objects.Id, RangeSequence.Empty).IndexOf(range) < 0);
    }

    /// <summary>Adds a fault if the next restore point is far too late or incomplete, and reports the time of the newest one.</summary>
    private void CheckRestorePoint(int owner, bool isNew)
    {
        PointReport news = backups.Points.ControllerReport;
        string? obstacle = isNew ? null : news.Obstacle?.ToString();
        if (!isNew && news.Overdue > ToleratedLag)
            _faults.Add($"the next restore point is {news.Overdue.TotalSeconds:0} s late, far more than chronik.remote.upload-interval");
        if (!isNew && news.DescribeLeftOut() is { } leftOut) _faults.Add(leftOut);
        _progress = _progress with { HeldBackBy = obstacle, RestorableTo = RestorePoint.ReadLatest(_store, owner, cancellation)?.Time };
    }

    /// <summary>
    /// Returns the faults that may be temporary. Each topic's objects are read once: when it has no such fault, or in the last try.
    /// </summary>
    private List<string> CheckTopic(TopicImage topic, StoredTopic? stored, RestorePlanner planner, bool readsRecords, bool isLastTry)
    {
        if (!_node.Metadata.Image.TopicsById.ContainsKey(topic.Id)) return [];
        if (stored is null || stored.Partitions < topic.Partitions.Length)
            return [$"{topic.Name}: the description of the cluster lacks it. The controller writes that again."];
        ILookup<int, CopyDescribed> before = AskLeaders(topic);
        PartitionObjects[] objects = planner.List(stored);
        RestoredTopic planned = planner.PlanLatest(stored, objects);
        ILookup<int, CopyDescribed> after = AskLeaders(topic);
        bool hasCopy = RemoteConfigs.IsRemote(_node.Metadata.Image, topic, _node.Self, _node.Settings)
            || before.Any(copies => copies.Any(copy => copy.CopiedTo > copy.LogStart));
        List<string> faults = [];
        for (int i = 0; hasCopy && i < topic.Partitions.Length; i++)
        {
            string? fault = Compare(before[i].FirstOrDefault(), after[i].FirstOrDefault(), planned.Partitions[i]);
            if (fault is not null) faults.Add($"{topic.Name}-{i}: {fault}");
        }

        if (faults.Count > 0 && !isLastTry) return faults;
        CheckObjects(topic, planned, objects, after, readsRecords);
        return faults;
    }

    private void CheckObjects(
        TopicImage topic, RestoredTopic planned, PartitionObjects[] objects, ILookup<int, CopyDescribed> copies, bool readsRecords)
    {
        foreach (PartitionObjects partition in objects) _checked[partition.Id] = planned.Partitions[partition.Id.Partition].Sequence;
        foreach (((PartitionId id, RemoteRange range), string damage) in FindDamage(objects, one => _checked[one.Id], readsRecords))
            AddDamage(topic, id.Partition, range, damage, copies[id.Partition].FirstOrDefault());
        _progress = _progress with { TopicsDone = _progress.TopicsDone + 1 };
    }

    /// <summary>Checks some ranges of each partition. The smaller the objects, the more are read at once.</summary>
    private IEnumerable<(PartitionRange Object, string Damage)> FindDamage(
        PartitionObjects[] partitions, Func<PartitionObjects, IEnumerable<RemoteRange>> rangesOf, bool readsRecords)
    {
        _notes.UnionWith(partitions.SelectMany(partition => partition.Notes).Select(note => note.Key));
        foreach ((PartitionRange Object, bool IsArchived)[] some in partitions.SelectMany(ObjectsOf).Chunk(ObjectsAtOnce))
        {
            long largest = some.Max(item => item.Object.Range.Bytes is > 0 and var bytes ? bytes : options.RangeBytes);
            int readers = readsRecords ? (int)Math.Clamp(options.TransferBytes / largest, 1, options.Transfers) : 1;
            string?[] damages = ConcurrentRequests.Select(some, readers, item => Check(item.Object, item.IsArchived));
            for (int i = 0; i < some.Length; i++)
                if (damages[i] is { } damage) yield return (some[i].Object, damage);
        }

        IEnumerable<(PartitionRange, bool)> ObjectsOf(PartitionObjects partition)
        {
            HashSet<RemoteRange> archived = [.. partition.Archived];
            return rangesOf(partition).Select(range => (new PartitionRange(partition.Id, range), archived.Contains(range)));
        }

        string? Check(PartitionRange item, bool isArchived)
        {
            string? damage = isArchived ? ObjectStoreException.InArchive : null;
            if (readsRecords) damage ??= Reconciler.FindDamage(_store, item.Partition, item.Range, cancellation);
            lock (_lock) _progress = _progress with { Objects = _progress.Objects + 1, Bytes = _progress.Bytes + item.Range.Bytes };
            return damage;
        }
    }

    /// <summary>For the faults of objects, which may be as many as the objects.</summary>
    private void AddFault(string fault)
    {
        if (_faults.Count < FaultsMax) _faults.Add(fault);
        else _unlistedFaults++;
    }

    private ILookup<int, CopyDescribed> AskLeaders(TopicImage topic) =>
        replicas.DescribeCopies(new DescribeCopies([topic.Id.Value]), cancellation).ToLookup(copy => copy.Partition);

    /// <summary>Waits as long as the uploads advance. Returns the partitions whose last records the store lacks.</summary>
    private IReadOnlyCollection<BarrierMark> AwaitUploads()
    {
        BackupBarrier barrier = new(backups, replicas, BarrierScope.StableRecords);
        barrier.Await(options.CheckInterval, KeepsWaiting, cancellation);
        _progress = _progress with { Copying = 0 };
        if (barrier.AwaitsMetadata) _faults.Add("no controller answers, so it is unknown which topics the backup must have");
        return barrier.Pending;

        bool KeepsWaiting()
        {
            _progress = _progress with { Copying = barrier.Pending.Count };
            return _node.Time.GetElapsedTime(barrier.AdvancedAt) < options.UploadPatience;
        }
    }

    private void AddDamage(TopicImage topic, int partition, RemoteRange range, string damage, CopyDescribed? copy)
    {
        string key = StoreKeys.Range(new PartitionId(topic.Id, partition), range);
        bool isLocal = copy is not null && Math.Max(range.First.Value, copy.LogStart) >= copy.LocalStart;
        string advice = isLocal ? "Move it out of the store and verify again: the leader then copies it." : "Put an intact copy there.";
        bool hasOwnAdvice = damage == ObjectStoreException.InArchive;
        AddFault($"{topic.Name}-{partition}: {key} cannot be used: {damage}.{(hasOwnAdvice ? "" : $" {advice}")}");
        if (_damaged.Count < FaultsMax) _damaged.Add(key);
    }

    private readonly record struct PartitionRange(PartitionId Partition, RemoteRange Range);
}
