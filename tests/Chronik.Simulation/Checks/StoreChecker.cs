using Chronik.Metadata;
using Chronik.Model;
using Chronik.ObjectStore;
using Chronik.Simulation.Store;
using Chronik.Simulation.World;

namespace Chronik.Simulation.Checks;

/// <summary>The rules that the object store must always keep.</summary>
internal sealed class StoreChecker
{
    private const long LookMicros = 100_000;

    private readonly Simulation _sim;
    private readonly Bucket _bucket;
    private readonly Dictionary<Group, RemoteRangeChecker> _partitions = [];
    private readonly PositionChecker _positions;
    private readonly DeletionChecker _deletions;
    private readonly HashSet<PartitionId> _described = [];
    private int _owner; // The cluster's number among the store's owners.

    public StoreChecker(Simulation sim, Bucket bucket, RestorePlan? plan)
    {
        _sim = sim;
        _bucket = bucket;
        _owner = Math.Max(1, bucket.List(Bucket.Owners, late: 0).Count);
        _positions = new PositionChecker(sim);
        Restore = new RestoreChecker(sim, bucket);
        Consistency = new ConsistencyChecker(sim, Restore, _positions);
        _deletions = new DeletionChecker(sim, Restore);
        sim.Topics.Deleted += _deletions.TopicDeleted;
        bucket.Created = Created;
        bucket.Deleted = key => _deletions.StoreChanged(key, isDeleted: true);
        long before = bucket.Clock(); // The time of the lost clusters.
        bucket.Clock = () => before + sim.Now;
        sim.Topics.ForEach(group =>
        {
            bool isUndone = group.Topic == Topics.Undone;
            RestoredPartition restores = isUndone ? sim.Undo!.PlanOf(group) : plan?.Find(group.Id) ?? RestoredPartition.Empty;
            RemoteRangeChecker ranges = _partitions[group] = new(sim, group, bucket, restores);
            if (group.Check.Records.Former is { } former)
            {
                RecordHistory before = isUndone ? Of(sim.Undo!.SourceOf(group.Id.Partition)).History : sim.Former!.HistoryOf(group.Id);
                ranges.History.Inherit(before, former.End);
            }

            group.Check.Commits = (in entry, payload) =>
            {
                if (group.IsDeleted) return;
                KafkaOffset start = ranges.LogStart;
                bool serves = IsServing(group);
                ranges.Apply(entry, payload);
                if (serves && ranges.LogStart > start) _deletions.RecordsDeleted(group, start, ranges.LogStart);
                if (ranges.Ranges.Count > 0) sim.Used.Add(Feature.Store);
            };
        });
        bucket.Deletes = key =>
        {
            bool isNeeded = Partitions.Any(group => Of(group).Needs(key));
            if (isNeeded) throw new SimulationFailure($"{key} is deleted, and is needed");
            long? kept = bucket.Clock() - Partitions.Where(group => group.FirstConfig.EraseMs is null).Max(one => Of(one).DroppedAt(key));
            if (kept < sim.Parameters.Store!.KeepMicros)
                throw new SimulationFailure($"{key} is deleted {kept / 1e6} s after its records, sooner than keep-deleted allows");
        };
    }

    /// <summary>True when no partition is still being restored, so clients can write to all of them.</summary>
    public bool IsWhole => Partitions.All(IsServing);

    public RestoreChecker Restore { get; }

    public ConsistencyChecker Consistency { get; }

    /// <summary>False after a take-over that leaves a gap, because neither the node nor the store has some records.</summary>
    public bool CanFollow { get; private set; } = true;

    public RemoteRangeChecker Of(Group group) => _partitions[group];

    /// <summary>Call it after the groups' checks know what the surviving node has.</summary>
    /// <param name="logs">Of each group: the last committed entry that the node has, and the start of its own log.</param>
    public void TakenOver(Dictionary<Group, (LogIndex Last, KafkaOffset Start)> logs)
    {
        foreach (Group group in Partitions)
        {
            RemoteRangeChecker copy = Of(group);
            (LogIndex last, KafkaOffset start) = logs[group];
            copy.TakenOver(last, start);
            bool hasGap = start > copy.End && start > copy.LogStart;
            if (hasGap || (copy.HasLost && start > copy.LogStart)) CanFollow = false;
        }

        _positions.TakenOver();
        _deletions.TakenOver();
        Restore.TakenOver();
    }

    /// <summary>The store must have all records of the partitions that the node leads.</summary>
    public void ShowsNothingPending(Node node)
    {
        foreach (Group group in Partitions)
        {
            if (_sim.Leader(group.Index) is not { } leader || leader.Node != node) continue;
            if (leader.Partition.View is not { IsLeader: true, Failure: null, Config.IsCopied: true } view) continue;
            if (!Of(group).IsWhole || !Of(group).Reaches(view.HighWatermark))
                throw new SimulationFailure($"node {node.Id} shows nothing pending, and the store lacks a part of {group.Check.Name}");
        }
    }

    /// <summary>
    /// At the end: all committed records must reach the store. New leaders must copy lost objects again, and delete those that the logs do
    /// not name.
    /// </summary>
    public void Finish()
    {
        long[] ends = [.. _sim.Groups.Select(group => group.Check.CommittedEnd)];
        Require(
            () => Partitions.All(group => Of(group).Reaches(new KafkaOffset(ends[group.Index])) || !group.FirstConfig.IsRemote),
            "not everything is copied to the store");
        int finished = _sim.Store!.Backup.Finished;
        bool copiesNothing = !Partitions.Any(group => group.FirstConfig.IsRemote && !TopicNames.IsInternal(group.Topic));
        Require(() => _sim.Store.Backup.Finished > finished || copiesNothing, "'cluster backup' does not end", hurries: true);
        _sim.RunFor(3 * _sim.Parameters.Store!.DeadlineMicros); // Delayed requests arrive.
        foreach (Group group in Partitions) LoseAnObject(group);
        foreach (Node node in _sim.Nodes) node.Crash(CrashKind.Kill);
        _sim.Start();
        Require(() => Partitions.All(group => Of(group).IsWhole), "lost objects are not copied again");
        Require(() => _sim.Nodes.All(node => node.Store is not { HasNothingPending: false }), "something stays pending");
        if (!_sim.Parameters.Store.KeepsDeleted) Require(() => !Unnamed().Any(), "objects that no log names are left");
        Require(() => Partitions.All(KnowTheSame), "not all members know the same ranges");
        foreach (Group group in Partitions) Of(group).RequireRecords();
    }

    private void Created(string key, byte[] content)
    {
        if (IsBelow(Bucket.Owners) && StoredJson.ReadOwner(key, content).Closed is { } cause)
            throw new SimulationFailure($"the store is closed, because {cause}");
        foreach (StoredTopic topic in IsBelow(StoreKeys.Clusters) ? StoredJson.ReadCluster(key, content).Topics : [])
            _described.UnionWith(Enumerable.Range(0, topic.Partitions).Select(i => new PartitionId(new TopicId(topic.Id), i)));
        bool isHeir = IsBelow(Bucket.Owners) && StoredJson.ReadOwner(key, content).Restores is not { IsTakeOver: false };
        if (isHeir && _sim.Standby is { IsAlone: true }) _owner++;
        foreach (Group group in Partitions)
        {
            if (IsBelow(StoredPositions.Prefix(_owner, group.Id))) _positions.Stored(group, content);
            if (!IsBelow(StoreKeys.Partition(group.Id))) continue;
            if (group.Check.Records.Former is null && !_described.Contains(group.Id))
                throw new SimulationFailure($"no restore can find {key}: no description names {group.Check.Name}");
            Of(group).Created(key, content);
        }

        _deletions.StoreChanged(key, isDeleted: false);
        if (!IsBelow(RestorePoint.Prefix(_owner))) return;
        _deletions.PointPublished();
        Consistency.Check();

        bool IsBelow(string prefix) => key.StartsWith(prefix, StringComparison.Ordinal);
    }

    /// <summary>The bucket may lose an object whose records the brokers have.</summary>
    private void LoseAnObject(Group group)
    {
        if (_sim.Leader(group.Index)?.View is not { } view || _sim.Random.Chance(0.2)) return;
        RemoteRange[] local =
            [.. Of(group).Ranges.Where(range => range.First >= view.LocalStartOffset || view.LocalStartOffset <= view.LogStartOffset)];
        RemoteRange[] cleaned = Array.FindAll(local, range => range.Next <= view.Log.Cleaning.TombstonesTo);
        if (_sim.Parameters.Store!.LosesTombstones && cleaned.Length > 0) Of(group).Lose(cleaned[^1]);
        else if (local.Length > 0) Of(group).Lose(_sim.Random.Pick(local));
    }

    private bool IsServing(Group group) => group.Check.Records.Former is null || Of(group).IsRestored;

    private bool KnowTheSame(Group group) => _sim.Leader(group.Index) is { } leader && _sim.Nodes.All(node =>
        !leader.Core.Membership.Contains(node.Self)
        || node.Replicas[group.Index]?.View.Remote is { } remote
            && remote.End == Of(group).End && remote.Ranges.SequenceEqual(Of(group).Ranges));

    private IEnumerable<Group> Partitions => _sim.Topics.Living.Skip(1);

    private IEnumerable<string> Unnamed() => Partitions.SelectMany(
        group => _bucket.List(StoreKeys.Partition(group.Id), late: 0)
            .Select(found => found.Key).Where(key => StoreKeys.RangeOf(group.Id, key) is not null && !Of(group).Needs(key)));

    /// <param name="hurries">True to run 'cluster backup', also if the run may wait for the upload interval.</param>
    private void Require(Func<bool> condition, string problem, bool hurries = false)
    {
        StoreParameters store = _sim.Parameters.Store!;

        // The conditions cost too much to be tested after each event.
        for (long end = _sim.Now + _sim.Parameters.ProgressWithin + store.UploadMicros; _sim.Now < end; _sim.RunFor(LookMicros))
        {
            if (condition()) return;
            // A restore point needs the leases of all leaders at once. A network that is too slow for that gets only half of the time.
            bool isLate = end - _sim.Now < _sim.Parameters.ProgressWithin / 2;
            if (isLate && !_sim.Parameters.HasLeases) _sim.Network.DelayMax = _sim.Parameters.DelayMin;
            if (hurries || !store.AwaitsInterval) _sim.Store!.Backup.BackUp();
        }

        string ranges = string.Join("; ", Partitions.Select(group => $"{group.Check.Name} up to {Of(group).End}"));
        throw new SimulationFailure(
            $"{problem} within {_sim.Parameters.ProgressWithin / 1e6} s: {ranges}; unnamed {string.Join(' ', Unnamed())}; "
            + $"the last backup waits: {_sim.Store!.Backup.Waiting}");
    }
}
