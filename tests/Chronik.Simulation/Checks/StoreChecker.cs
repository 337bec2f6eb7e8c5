using Chronik.ObjectStore;
using Chronik.Simulation.Store;

namespace Chronik.Simulation.Checks;

/// <summary>The rules that the object store must always keep.</summary>
internal sealed class StoreChecker
{
    private readonly Simulation _sim;
    private readonly Bucket _bucket;
    private readonly RemoteRangeChecker?[] _partitions;

    public StoreChecker(Simulation sim, Bucket bucket, RestorePlan? plan)
    {
        _sim = sim;
        _bucket = bucket;
        int keys = sim.Parameters.CompactEvery > 0 ? sim.Parameters.Keys : 0;
        _partitions = [.. sim.Groups.Select(group => group.IsMetadata
            ? null : new RemoteRangeChecker(group.Id, group.Check, bucket, plan?.Find(group.Id) ?? RestoredPartition.Empty, keys))];
        for (int group = 1; group < sim.Groups.Count; group++) sim.Groups[group].Check.Commits = _partitions[group]!.Apply;
        bucket.Deletes = key =>
        {
            bool isNeeded = _partitions.Any(partition => partition?.Needs(key) == true);
            if (isNeeded) throw new SimulationFailure($"{key} is deleted, and is needed");
        };
    }

    /// <summary>True when no partition is still being restored, so clients can write to all of them.</summary>
    public bool IsWhole => _sim.Former is null || Partitions.All(group => Of(group).IsRestored);

    public RemoteRangeChecker Of(int group) => _partitions[group]!;

    /// <summary>
    /// At the end: all committed records must reach the store, and objects that the logs do not name must be deleted once there are new
    /// leaders.
    /// </summary>
    public void Finish()
    {
        long[] ends = [.. _sim.Groups.Select(group => group.Check.CommittedEnd)];
        Require(
            () => Partitions.All(group => Of(group).End.Value >= ends[group] || !_sim.ConfigOf(group).IsRemote),
            "not everything is copied to the store");
        _sim.RunFor(3 * _sim.Parameters.Store!.DeadlineMicros); // Delayed requests arrive.
        foreach (Node node in _sim.Nodes) node.Crash(CrashKind.Kill);
        _sim.Start();
        Require(() => !Unnamed().Any(), "objects that no log names are left");
        Require(() => Partitions.All(KnowTheSame), "not all members know the same ranges");
        foreach (int group in Partitions) RequireWhole(group);
    }

    private bool KnowTheSame(int group) => _sim.Leader(group) is { } leader && _sim.Nodes.All(node =>
        !leader.Core.Membership.Contains(node.Self)
        || node.Replicas[group]?.View.Remote is { } remote && remote.End == Of(group).End && remote.Ranges.SequenceEqual(Of(group).Ranges));

    private IEnumerable<int> Partitions => Enumerable.Range(1, _sim.Groups.Count - 1);

    private IEnumerable<string> Unnamed() => Partitions.SelectMany(
        group => _bucket.List(StoreKeys.Partition(_sim.Groups[group].Id), late: 0)
            .Select(found => found.Key).Where(key => !Of(group).Needs(key)));

    private void Require(Func<bool> condition, string problem)
    {
        if (_sim.RunUntil(condition, _sim.Parameters.ProgressWithin)) return;
        string ranges = string.Join("; ", Partitions.Select(group => $"{_sim.Groups[group].Check.Name} up to {Of(group).End}"));
        throw new SimulationFailure(
            $"{problem} within {_sim.Parameters.ProgressWithin / 1e6} s: {ranges}; unnamed {string.Join(' ', Unnamed())}");
    }

    private void RequireWhole(int group)
    {
        RaftGroupChecker check = _sim.Groups[group].Check;
        RemoteRangeChecker ranges = Of(group);
        int keys = _sim.Parameters.Keys;
        (long Record, long Offset)[] records =
            [.. ranges.ReadAll().Where(record => record.Offset >= ranges.LogStart.Value && record.Record >= 0)];
        if (_sim.Parameters.CompactEvery == 0)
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
