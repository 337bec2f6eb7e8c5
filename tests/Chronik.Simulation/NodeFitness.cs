using Chronik.Broker.Fitness;
using Chronik.Broker.Leadership;
using Chronik.Model;
using Chronik.Simulation.World;

namespace Chronik.Simulation;

/// <summary>In place of the monitor and of /leaderships: steps the production judge, and transfers the leaderships.</summary>
internal sealed class NodeFitness(Simulation sim, Node node)
{
    private const long InspectionMicros = 200_000;

    // A tenth of the production's long waits, because a run lasts only some seconds.
    private static readonly FitnessLimits Limits = new()
    {
        FitAfter = TimeSpan.FromSeconds(1),
        WaitsRememberedFor = TimeSpan.FromSeconds(1.5),
        SlowDisk = new SlowDiskLimits { SlowAfter = TimeSpan.FromMilliseconds(500), HealthyAfter = TimeSpan.FromSeconds(1) },
    };

    private readonly List<long> _writeMicros = []; // Since the last inspection.
    private readonly List<FitnessReport> _peers = [];
    private FitnessJudge _judge = new(Limits, sim.Time);
    private long? _writeBeganAt;
    private long _inspectedAt;

    public FitnessReport Report => _judge.Report;

    /// <summary>An operator's order, which outlasts a restart.</summary>
    public bool IsDemoted { get; set; }

    public void Start()
    {
        _judge = new FitnessJudge(Limits, sim.Time);
        _writeMicros.Clear();
        _writeBeganAt = null;
    }

    public void WriteBegins() => _writeBeganAt = sim.Now;

    public void WriteEnds()
    {
        if (_writeBeganAt is { } began && sim.JudgesFitness) _writeMicros.Add(sim.Now - began);
        _writeBeganAt = null;
    }

    /// <summary>Called before each round of pings.</summary>
    public void Judge()
    {
        if (!sim.JudgesFitness) return;
        _peers.Clear();
        foreach (Node other in sim.Nodes)
            if (other != node && node.Contacts.IsAlive(other.Self)) _peers.Add(node.Contacts.ReportOf(other.Self));
        bool inspects = sim.Now - _inspectedAt >= InspectionMicros;
        if (inspects) MeasureDisk();
        UnfitReason before = Report.Reason;
        _judge.Judge(GatherEvidence(), _peers);
        if (sim.Trace.IsOn && Report.Reason != before) node.Log(Report.Problem ?? "fit again");
        if (inspects && !Report.IsFit) StepAside();
    }

    private void MeasureDisk()
    {
        _inspectedAt = sim.Now;
        _writeMicros.Sort();
        TimeSpan? median = _writeMicros.Count == 0 ? null : TimeSpan.FromMicroseconds(_writeMicros[_writeMicros.Count / 2]);
        _writeMicros.Clear();
        _judge.MeasureDisk(median, Since(_writeBeganAt), _peers);
        if (!_judge.NeedsProbe) return;
        node.Storage!.Wal.Probe();
        node.Writes.Plan();
    }

    private FitnessEvidence GatherEvidence()
    {
        WorkWait longest = new("a write", Since(_writeBeganAt));
        foreach (ReplicaHost? replica in node.Replicas) longest = longest.OrLonger(new WorkWait("a replica", Since(replica?.HangsSince)));
        return new FitnessEvidence
        {
            LongestWait = longest,
            Missing = 2 * (sim.Nodes.Count - 1 - _peers.Count) > sim.Nodes.Count && sim.Growth is null ? "the majority" : null,
            FreeBytes = node.Disk.Current.Free,
            ReserveBytes = node.Storage!.ReserveBytes,
            WalShortage = node.Storage.Wal.Shortage,
            IsDemoted = IsDemoted,
        };
    }

    private void StepAside()
    {
        if (sim.Plant.Shell == ShellFault.KeepLeading) return;
        foreach (ReplicaHost? replica in node.Replicas)
        {
            if (replica is not { IsHanging: false } || !UnfitTransfer.IsBetterLedElsewhere(replica.View, node.Self, ReportOf)) continue;
            sim.Used.Add(Feature.SteppingAside);
            replica.Leadership.Transfer(needsFitNode: true);
        }
    }

    private FitnessReport? ReportOf(NodeId other) =>
        node.Contacts.IsAlive(other) && !node.Contacts.IsStopping(other) ? node.Contacts.ReportOf(other) : null;

    private TimeSpan Since(long? began) => TimeSpan.FromMicroseconds(sim.Now - (began ?? sim.Now));
}
