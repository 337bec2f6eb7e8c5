using Chronik.Metadata;
using Chronik.Model;
using Chronik.ObjectStore;
using Chronik.Simulation.Store;
using Chronik.Simulation.World;

namespace Chronik.Simulation.Checks;

/// <summary>Compares the records of an earlier moment with those that a restore would bring now, by the production planner.</summary>
internal sealed class RestoreChecker
{
    private readonly Simulation _sim;
    private readonly OperatorStore _store;
    private readonly Dictionary<Group, long> _ends = []; // The offset after the last record. Holes and markers need no copy.
    private readonly HashSet<string> _paused = []; // At any time.
    private RestorePoint? _point; // That of the last plan.

    public RestoreChecker(Simulation sim, Bucket bucket)
    {
        _sim = sim;
        _store = new OperatorStore(bucket, random: null, isReadOnly: true);
        sim.Topics.ForEach(group => group.Check.Records.Committed += (in batch) =>
        {
            bool isRestored = group.Check.Records.Former?.Includes(batch.Bytes) == true;
            bool hasRecords = batch.RecordCount > 0 && !batch.IsControl;
            if (group.FirstConfig.IsRemote && hasRecords && !isRestored) _ends[group] = batch.NextOffset.Value;
        });
        sim.Topics.Configured += changed =>
        {
            if (changed.Key == TopicConfigs.RemoteCopyDisable) _paused.Add(changed.Resource.Name);
        };
    }

    public bool HasPoint => _store.List(RestorePoint.Prefix(StoreKeys.LatestOwner(_store, default)), default).Any();

    public bool WasPaused(Group group) => _paused.Contains(group.Topic);

    /// <summary>True if the point of the last plan promises the group's records.</summary>
    public bool IsInPoint(Group group) =>
        group is { FirstConfig.IsRemote: true, IsDeleted: false } && !IsExcused(group) && !_sim.Store!.Check.Of(group).HasLost;

    public bool IsLeftOut(Group group) => _point?.LeftOut?.ContainsKey($"{group.Topic}-{group.Id.Partition}") == true;

    /// <summary>Where the committed records of each copied partition end now, as far as a leader has shown them.</summary>
    public Dictionary<Group, long> Committed() => _ends.ToDictionary(one => one.Key, one => Math.Min(one.Value, one.Key.ShownEnd));

    /// <summary>Null if the store has nothing to restore.</summary>
    public RestorePlan? Plan(RestoreTarget target = RestoreTarget.Point)
    {
        try
        {
            int owner = StoreKeys.LatestOwner(_store, default);
            _point = RestorePoint.ReadLatest(_store, owner, default);
            if (_point?.LeftOut is not null) _sim.Used.Add(Feature.PartialPoints);
            return new RestorePlanner(_store, owner, requests: 1, default).PlanRestore(target);
        }
        catch (ObjectStoreException)
        {
            return null;
        }
    }

    /// <summary>A restore must bring the records before these ends, unless they are deleted or the operator does not want a copy.</summary>
    /// <param name="claim">What is false otherwise.</param>
    public void Require(RestorePlan? plan, Dictionary<Group, long> ends, string claim)
    {
        foreach ((Group group, long end) in ends)
        {
            RemoteRangeChecker copy = _sim.Store!.Check.Of(group);
            if (group.IsDeleted || copy.LogStart.Value >= end || IsExcused(group)) continue;
            KafkaOffset restored = plan?.Find(group.Id).End ?? KafkaOffset.Zero;
            if (restored.Value < end && !copy.HasLost)
                throw new SimulationFailure($"{claim}, and a restore brings {group.Check.Name} only up to {restored}, not {end}");
        }
    }

    /// <summary>A restore must bring the topics and the records as they are now.</summary>
    /// <param name="claim">What is false otherwise.</param>
    public void RequireAll(string claim)
    {
        RestorePlan? plan = Plan();
        Require(plan, Committed().Where(end => !MayBePausedNow(end.Key)).ToDictionary(), claim);
        foreach (Group group in _sim.Groups.Skip(1))
        {
            RestoredPartition? planned = plan?.TryFind(group.Id);
            if (group.IsDeleted != planned is null)
                throw new SimulationFailure($"{claim}, and a restore {(group.IsDeleted ? "revives" : "lacks")} {group.Check.Name}");
            KafkaOffset start = new(Math.Min(group.ShownStart, _sim.Store!.Check.Of(group).LogStart.Value));
            if (planned is { Ranges.Count: > 0 } && planned.Begin < start)
                throw new SimulationFailure($"{claim}, and a restore brings {group.Check.Name} from {planned.Begin} on, not {start}");
        }
    }

    /// <summary>The records that the surviving node lacks are lost.</summary>
    public void TakenOver()
    {
        foreach (Group group in _sim.Groups)
        {
            group.ShownEnd = Math.Min(group.ShownEnd, group.Check.CommittedEnd);
            if (_ends.GetValueOrDefault(group) > group.Check.CommittedEnd) _ends.Remove(group);
        }
    }

    /// <summary>A pause counts until a restore point shows its end, because a node may hear of that late.</summary>
    private bool IsExcused(Group group) => IsLeftOut(group) || (WasPaused(group) && _point?.Find(group.Id) is not { IsPaused: false });

    private bool MayBePausedNow(Group group) => WasPaused(group) && _sim.Leader(group.Index) is not { View.Config.IsCopied: true };
}
