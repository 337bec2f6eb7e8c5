using Chronik.Model;
using Chronik.ObjectStore;
using Chronik.Simulation.Store;
using Chronik.Simulation.World;

namespace Chronik.Simulation.Checks;

/// <summary>The rules that the object store must always keep.</summary>
internal sealed class StoreChecker
{
    private readonly Simulation _sim;
    private readonly Bucket _bucket;
    private readonly Dictionary<Group, RemoteRangeChecker> _partitions = [];

    public StoreChecker(Simulation sim, Bucket bucket, RestorePlan? plan)
    {
        _sim = sim;
        _bucket = bucket;
        long before = bucket.Clock(); // The time of the lost clusters.
        bucket.Clock = () => before + sim.Now;
        sim.Topics.ForEach(group =>
        {
            RestoredPartition restores = plan?.Find(group.Id) ?? RestoredPartition.Empty;
            RemoteRangeChecker ranges = _partitions[group] = new(group.Id, group.Check, bucket, restores, group.SharedKeys);
            group.Check.Commits = (in entry, payload) =>
            {
                if (!group.IsDeleted) ranges.Apply(entry, payload);
                if (ranges.Ranges.Count > 0) sim.Used.Add(Feature.Store);
            };
        });
        bucket.Deletes = key =>
        {
            bool isNeeded = Partitions.Any(group => Of(group).Needs(key));
            if (isNeeded) throw new SimulationFailure($"{key} is deleted, and is needed");
            long? kept = bucket.Clock() - Partitions.Max(group => Of(group).DroppedAt(key));
            if (kept < sim.Parameters.Store!.KeepMicros && sim.Parameters.Level >= FeatureLevel.Recoverable)
                throw new SimulationFailure($"{key} is deleted {kept / 1e6} s after its records, sooner than keep-deleted allows");
        };
    }

    /// <summary>True when no partition is still being restored, so clients can write to all of them.</summary>
    public bool IsWhole => Partitions.All(group => group.Check.Records.Former is null || Of(group).IsRestored);

    public RemoteRangeChecker Of(Group group) => _partitions[group];

    /// <summary>
    /// At the end: all committed records must reach the store, and objects that the logs do not name must be deleted once there are new
    /// leaders.
    /// </summary>
    public void Finish()
    {
        long[] ends = [.. _sim.Groups.Select(group => group.Check.CommittedEnd)];
        Require(
            () => Partitions.All(group => Of(group).End.Value >= ends[group.Index] || !group.FirstConfig.IsRemote),
            "not everything is copied to the store");
        _sim.RunFor(3 * _sim.Parameters.Store!.DeadlineMicros); // Delayed requests arrive.
        foreach (Node node in _sim.Nodes) node.Crash(CrashKind.Kill);
        _sim.Start();
        Require(() => !Unnamed().Any(), "objects that no log names are left");
        Require(() => Partitions.All(KnowTheSame), "not all members know the same ranges");
        foreach (Group group in Partitions) RequireWhole(group);
    }

    private bool KnowTheSame(Group group) => _sim.Leader(group.Index) is { } leader && _sim.Nodes.All(node =>
        !leader.Core.Membership.Contains(node.Self)
        || node.Replicas[group.Index]?.View.Remote is { } remote
            && remote.End == Of(group).End && remote.Ranges.SequenceEqual(Of(group).Ranges));

    private IEnumerable<Group> Partitions => _sim.Topics.Living.Skip(1);

    private IEnumerable<string> Unnamed() => Partitions.SelectMany(
        group => _bucket.List(StoreKeys.Partition(group.Id), late: 0)
            .Select(found => found.Key).Where(key => StoreKeys.RangeOf(group.Id, key) is not null && !Of(group).Needs(key)));

    private void Require(Func<bool> condition, string problem)
    {
        if (_sim.RunUntil(condition, _sim.Parameters.ProgressWithin)) return;
        string ranges = string.Join("; ", Partitions.Select(group => $"{group.Check.Name} up to {Of(group).End}"));
        throw new SimulationFailure(
            $"{problem} within {_sim.Parameters.ProgressWithin / 1e6} s: {ranges}; unnamed {string.Join(' ', Unnamed())}");
    }

    private void RequireWhole(Group group)
    {
        RaftGroupChecker check = group.Check;
        RemoteRangeChecker ranges = Of(group);
        int keys = group.SharedKeys;
        (long Record, long Offset)[] records =
            [.. ranges.ReadAll().Where(record => record.Offset >= ranges.LogStart.Value && record.Record >= 0)];
        if (keys == 0)
        {
            check.Records.RequireAll(records, ranges.LogStart.Value, ranges.End.Value);
            return;
        }

        Dictionary<int, long> last = [];
        foreach ((long record, long offset) in records)
            if (!check.Records.IsAborted(offset)) last[Batches.KeyOf(record, keys)] = record;
        check.Records.ShowsValues(-1, ranges.LogStart.Value, ranges.End.Value, keys, last);
    }
}
