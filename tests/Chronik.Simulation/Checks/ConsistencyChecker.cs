using Chronik.ObjectStore;
using Chronik.Simulation.World;

namespace Chronik.Simulation.Checks;

/// <summary>
/// A restore brings each transaction whole or not at all, and no position without the output of the work before it. This class checks the
/// production planner's plan; <see cref="RemoteRangeChecker"/> checks that the restored logs follow it.
/// </summary>
internal sealed class ConsistencyChecker(Simulation sim, RestoreChecker restore, PositionChecker positions)
{
    private readonly List<(LogPlace Commit, LogPlace Output)> _commits = [];
    private readonly List<(LogPlace Job, LogPlace Output)> _jobs = [];

    public void OffsetCommitted(LogPlace commit, LogPlace output) => _commits.Add((commit, output));

    /// <summary>A leader answers for deleted records without looking at them.</summary>
    public void Accepted(LogPlace job, LogPlace output)
    {
        if (job.Offset >= Math.Max(job.Group.ProposedStart, job.Group.Check.Records.LostEnd)) _jobs.Add((job, output));
    }

    /// <summary>All disks may be lost at this moment.</summary>
    public void Check()
    {
        if (sim.Successor is not null || !restore.HasPoint || restore.Plan() is not { } plan) return;
        RestorePlan latest = restore.Plan(RestoreTarget.Latest)!;
        foreach (Group group in sim.Topics.Living.Where(restore.IsInPoint)) RequireLeastCut(group, plan, latest);
        RequireConsistent(plan);
        if (sim.Parameters.Store!.RestoresExactly) RequireConsistent(restore.Plan(RestoreTarget.Exact)!);
    }

    private void RequireConsistent(RestorePlan plan)
    {
        RequireWholeTransactions(plan);
        foreach ((LogPlace commit, LogPlace output) in _commits)
            if (commit.Offset < plan.Find(commit.Group.Id).End.Value && !restore.IsLeftOut(commit.Group))
                RequireOutput(plan, output, $"the committed offset at {commit}");
        foreach ((LogPlace job, LogPlace output) in _jobs.Where(one => !one.Job.Group.IsDeleted))
        {
            long? start = plan.Find(job.Group.Id).Positions?.ShareStarts?.GetValueOrDefault(ShareClient.GroupId);
            if (job.Offset < start) RequireOutput(plan, output, $"a share group that has passed {job}");
        }

        foreach ((LogPlace source, LogPlace arrival) in positions.PassedIn(plan))
            RequireOutput(plan, arrival, $"a position after {source}");
    }

    private static bool Has(RestorePlan plan, LogPlace place) => plan.Find(place.Group.Id) is var planned
        && place.Offset < planned.End.Value
        && planned.Chosen().Any(range => range.First.Value <= place.Offset && place.Offset < range.Next.Value);

    /// <summary>False for a record whose deletion counts, that has no copy, or that a take-over may have lost.</summary>
    private bool IsPromised(RestorePlan plan, LogPlace place) => restore.IsInPoint(place.Group)
        && place.Offset >= Math.Max(plan.Find(place.Group.Id).LogStart ?? 0, place.Group.Check.Records.LostEnd);

    private void RequireLeastCut(Group group, RestorePlan plan, RestorePlan latest)
    {
        RestoredPartition planned = plan.Find(group.Id);
        if (planned.MissedEnd is { } end) throw new SimulationFailure($"the store lacks objects to restore {group.Check.Name} up to {end}");
        bool mayBeCut = group.Topic == Topics.Offsets || (sim.Parameters.HasTransactions && group.Topic != Topics.Events);
        if (planned.End < latest.Find(group.Id).End && !mayBeCut)
            throw new SimulationFailure($"a restore cuts {group.Check.Name} at {planned.End}, which has no transactions");
    }

    private void RequireOutput(RestorePlan plan, LogPlace output, string position)
    {
        if (IsPromised(plan, output) && !Has(plan, output))
            throw new SimulationFailure($"a restore skips work: it brings {position}, and lacks the output at {output}");
    }

    private void RequireWholeTransactions(RestorePlan plan)
    {
        if (sim.Transactions is null || sim.Groups.Any(group => group.Topic == Topics.TransactionLog && restore.IsLeftOut(group))) return;
        Dictionary<Group, HashSet<long>> cutOpen =
            sim.Groups.ToDictionary(one => one, one => one.Check.Records.OpenAt(plan.Find(one.Id).Cut));
        foreach (IGrouping<int, (Group Group, long Record)> transaction in sim.Transactions.Records)
        {
            ILookup<bool, LogPlace> isShown = transaction
                .Select(one => new LogPlace(one.Group, one.Group.Check.Records.Offsets[(int)one.Record]))
                .Where(place => IsPromised(plan, place)).ToLookup(IsShown);
            if (isShown.Count < 2) continue;
            throw new SimulationFailure(
                $"a restore tears transaction {transaction.Key}: it shows {isShown[true].First()}, and not {isShown[false].First()}");
        }

        bool IsShown(LogPlace place) =>
            Has(plan, place) && !place.Group.Check.Records.IsAborted(place.Offset) && !cutOpen[place.Group].Contains(place.Offset);
    }
}
