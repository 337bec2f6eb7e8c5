using Chronik.Metadata;
using Chronik.Model;
using Chronik.ObjectStore;
using Chronik.Simulation.Store;

namespace Chronik.Simulation.Checks;

/// <summary>Compares the records of an earlier moment with those that a restore would bring now, by the production planner.</summary>
internal sealed class RestoreChecker
{
    private readonly Simulation _sim;
    private readonly OperatorStore _store;
    private readonly Dictionary<Group, long> _ends = []; // The offset after the last record. Holes and markers need no copy.
    private readonly HashSet<string> _paused = []; // A node may hear late that the operator has resumed copying.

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

    public bool IsAlwaysCopied(Group group) =>
        group is { FirstConfig.IsRemote: true, IsDeleted: false } && !_paused.Contains(group.Topic) && !_sim.Store!.Check.Of(group).HasLost;

    /// <summary>Where the committed records of each copied partition end now, as far as a leader has shown them.</summary>
    public Dictionary<Group, long> Committed() => _ends.ToDictionary(one => one.Key, one => Math.Min(one.Value, one.Key.ShownEnd));

    /// <summary>Null if the store has nothing to restore.</summary>
    public RestorePlan? Plan(bool isLatest = false)
    {
        try
        {
            return new RestorePlanner(_store, StoreKeys.LatestOwner(_store, default), requests: 1, default).PlanRestore(isLatest);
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
            if (group.IsDeleted || copy.LogStart.Value >= end || _paused.Contains(group.Topic)) continue;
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
        Require(plan, Committed(), claim);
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
}
