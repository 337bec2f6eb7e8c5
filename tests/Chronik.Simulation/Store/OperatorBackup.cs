using Chronik.Broker.Backup;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Simulation.Checks;
using Chronik.Simulation.World;

namespace Chronik.Simulation.Store;

/// <summary>Runs the production 'cluster backup' and 'cluster status', and compares their answers with what a restore brings.</summary>
internal sealed class OperatorBackup(Simulation sim, SimRandom random)
{
    private ImmediateBackup? _last;
    private StoreWorker? _running; // The node on which a backup runs.
    private (long Changes, long Entries) _compared; // The state of the store and of the logs at the last "up to date".

    /// <summary>The number of backups that have ended without a fault.</summary>
    public int Finished { get; private set; }

    /// <summary>What the last backup waits for.</summary>
    public string? Waiting => _last?.Progress.Waiting;

    private RestoreChecker Restore => sim.Store!.Check.Restore;

    public void Begin() => sim.Repeat(random, sim.Parameters.Store!.BackupEvery, () => sim.Store!.IsCalm, BackUp);

    /// <summary>Starts a backup on any node, unless one is running.</summary>
    public void BackUp()
    {
        if (_running is not null && sim.Nodes.Any(node => node.Store == _running)) return;
        Node node = random.Pick(sim.Nodes);
        if (node.Services?.Context.Metadata.Image.Level is not >= FeatureLevel.Oldest) return;
        Dictionary<Group, long> before = Restore.Committed();
        _running = node.Store!;
        _running.Start(stopped =>
        {
            _last = new ImmediateBackup(node.Services.Backups, _running, _running.CommandOptions, stopped);
            BackupAnswer answer = _last.Run();
            _running = null;
            if (sim.Trace.IsOn) node.Log($"the backup has ended: {answer.Fault ?? "complete"}");
            if (answer.Fault is not null || sim.Successor is not null) return;
            Finished++;
            sim.Used.Add(Feature.Backups);
            Restore.Require(Restore.Plan(), before, $"a backup at node {node.Id} has ended");
        });
    }

    /// <summary>Asks a node for the status of the whole cluster.</summary>
    public void CheckStatus(Node asked)
    {
        (long, long) state = (sim.Store!.Bucket.Changes, sim.Groups.Sum(group => group.Check.CommittedIndex));
        if (state == _compared || sim.Successor is not null || StatusAt(asked)?.State != BackupState.UpToDate) return;
        _compared = state;
        sim.Used.Add(Feature.UpToDate);
        Restore.RequireAll($"node {asked.Id} says that the backup is up to date");
    }

    private BackupStatus? StatusAt(Node asked)
    {
        MetadataImage image = asked.Services!.Context.Metadata.Image;
        int empty = sim.Topics.WithoutReplicas(sim.Leader(0)?.Metadata!.Image ?? image).Count();
        BackupStatus withoutReplicas = new("", 0, 0, 0, Problem: null) { KnownPartitions = empty };
        IEnumerable<BackupStatus?> answers = sim.Nodes.Where(node => !node.IsPaused).Select(node => node.Store?.Status?.Describe(""));
        BackupStatus? status = BackupStatus.Aggregate(answers.Append(withoutReplicas), image, uncopied: []);
        return sim.Plant.Shell == ShellFault.OverlookLeaderless && status is not null ? status with { UnknownPartitions = 0 } : status;
    }
}
