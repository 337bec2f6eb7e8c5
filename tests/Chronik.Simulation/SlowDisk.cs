using System.Collections.Immutable;
using Chronik.Broker.Leadership;
using Chronik.Broker.Transport;
using Chronik.Model;

namespace Chronik.Simulation;

/// <summary>Slows a node's disk down. The production detector judges the disk, and the node transfers its leaderships.</summary>
internal sealed class SlowDisk(Simulation sim, Node node)
{
    private const long CheckMicros = 200_000;

    // A tenth of the production's waits, because a run lasts only some seconds.
    private static readonly SlowDiskLimits Limits = new()
    {
        SlowAfter = TimeSpan.FromMilliseconds(500),
        HealthyAfter = TimeSpan.FromSeconds(1),
    };

    private readonly List<long> _syncMicros = []; // Since the last look.
    private SlowDiskDetector _detector = new(Limits, sim.Time);
    private long? _writeBeganAt;

    /// <summary>The extra time for each write; 0 for a healthy disk.</summary>
    public long DelayMicros { get; set; }

    public DiskReport Report => _detector.Report;

    public void Start()
    {
        _detector = new SlowDiskDetector(Limits, sim.Time);
        _syncMicros.Clear();
        _writeBeganAt = null;
        if (sim.Parameters.SlowDiskEvery > 0) node.Plan(CheckMicros, Check);
    }

    public void WriteBegins() => _writeBeganAt = sim.Now;

    public void WriteEnds()
    {
        if (_writeBeganAt is { } began && sim.Parameters.SlowDiskEvery > 0) _syncMicros.Add(sim.Now - began);
        _writeBeganAt = null;
    }

    private void Check()
    {
        node.Plan(CheckMicros, Check);
        Judge();
        if (_detector.NeedsProbe)
        {
            node.Storage!.Wal.Probe();
            node.Writes.Plan();
        }

        if (!Report.IsSlow) return;
        ImmutableArray<NodeId> slow = [.. sim.Nodes.Where(other => other.SlowDisk.Report.IsSlow).Select(other => other.Self)];
        foreach (ReplicaHost? replica in node.Replicas)
            if (replica is not null && SlowDiskTransfer.WorksWithoutThisDisk(replica.View, IsWell)) replica.Leadership.Transfer(slow);

        bool IsWell(NodeId other) => node.Contacts.IsAlive(other) && !node.Contacts.IsStopping(other) && !slow.Contains(other);
    }

    private void Judge()
    {
        _syncMicros.Sort();
        TimeSpan? median = _syncMicros.Count == 0 ? null : TimeSpan.FromMicroseconds(_syncMicros[_syncMicros.Count / 2]);
        _syncMicros.Clear();
        TimeSpan running = TimeSpan.FromMicroseconds(sim.Now - (_writeBeganAt ?? sim.Now));
        IEnumerable<Node> peers = sim.Nodes.Where(other => other != node && node.Contacts.IsAlive(other.Self));
        bool wasSlow = Report.IsSlow;
        _detector.Check(median, running, [.. peers.Select(other => (DiskReport?)other.SlowDisk.Report)]);
        if (sim.Trace.IsOn && Report.IsSlow != wasSlow) node.Log(Report.Problem ?? "the disk is no longer slow");
    }
}
