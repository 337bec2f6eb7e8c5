using Chronik.Model;
using Chronik.ObjectStore;
using Chronik.Simulation.Checks;
using Chronik.Simulation.World;

namespace Chronik.Simulation.Store;

/// <summary>A cluster that has lost all its disks. An operator lets another one replace it, from the bucket.</summary>
internal sealed class LostCluster
{
    private readonly Simulation _lost;

    private LostCluster(Simulation lost)
    {
        _lost = lost;
        Bucket = lost.Store!.Bucket;
        Bucket.Settle();
        Number = (lost.Former?.Number ?? 1) + 1;
        ClusterId = $"cluster {Number}";
        lost.Store.Check.Consistency.Check();
        RestorePlan? latest = lost.Store.Check.Restore.Plan(RestoreTarget.Latest);
        Plan = new OperatorRestore(lost, ClusterId).Run();
        RequirePlanned(lost, latest!);
    }

    /// <summary>Null when the cluster was lost before it wrote anything to restore, or the checks have ended.</summary>
    public static LostCluster? Of(Simulation lost) =>
        lost.Store!.Check.CanFollow && lost.Store.Bucket.List("cluster/", late: 0).Count > 0 ? new LostCluster(lost) : null;

    public Bucket Bucket { get; }

    /// <summary>The number of clusters so far.</summary>
    public int Number { get; }

    /// <summary>The id of the replacing cluster.</summary>
    public string ClusterId { get; }

    public RestorePlan Plan { get; }

    /// <summary>The records that a partition of the plan had.</summary>
    public FormerRecords RecordsOf(PartitionId id)
    {
        Group group = _lost.Topics.Find(id)!;
        RemoteRangeChecker copy = _lost.Store!.Check.Of(group);
        return new FormerRecords(group.Check, Plan.Epoch, Plan.Find(id).End, Start, Plan.Find(id).Cut);

        // A partition that was lost during its own restore has no start yet.
        KafkaOffset Start() => !copy.IsRestored && group.Check.Records.Former is { } former ? new KafkaOffset(former.Start) : copy.LogStart;
    }

    public RecordHistory HistoryOf(PartitionId id) => _lost.Store!.Check.Of(_lost.Topics.Find(id)!).History;

    /// <summary>The lost cluster's clients, which remember what it has told them.</summary>
    public T Clients<T>()
        where T : IWorkload => _lost.Workloads.OfType<T>().Single();

    /// <summary>Every range that a log named must be in the plan, unless the restore point cuts it.</summary>
    private void RequirePlanned(Simulation lost, RestorePlan latest)
    {
        foreach (Group group in lost.Topics.Living.Skip(1))
        {
            RemoteRangeChecker named = lost.Store!.Check.Of(group);
            if (named.Ranges.Count == 0) continue; // All records were deleted, so the partition starts empty.
            RestoredPartition restored = (Plan.Find(group.Id).CutRecords is null ? Plan : latest).Find(group.Id);
            if (restored.End < named.ListedEnd)
                throw new SimulationFailure($"group {group.Check.Name} is restored up to {restored.End}, its ranges end at {named.End}");
            KafkaOffset begin = restored.Begin;
            if (begin > named.LogStart)
                throw new SimulationFailure($"group {group.Check.Name} is restored from {begin} on, it began at {named.LogStart}");
        }
    }
}
