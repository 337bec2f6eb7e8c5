using Chronik.Model;

namespace Chronik.Simulation;

/// <summary>Writes on their way to a node's disk, and the actions that follow them.</summary>
internal sealed class NodeWrites(Simulation sim, Node node, SimRandom random)
{
    private readonly List<Completion> _completions = [];
    private readonly List<Completion> _completing = [];
    // For each group, the end of the committed records that have reached the disk.
    private readonly KafkaOffset[] _onDisk = new KafkaOffset[sim.Topics.GroupsMax];
    private bool _isPlanned;
    private bool _waitsForDisk; // A run is due, but the disk hangs.

    /// <summary>The extra time for each write; 0 for a healthy disk.</summary>
    public long DelayMicros { get; set; }

    /// <summary>While true, no write ends.</summary>
    public bool Hangs
    {
        get;
        set
        {
            field = value;
            if (value || !_waitsForDisk) return;
            _waitsForDisk = false;
            sim.Queue.Plan(sim.Now, new Event(EventKind.Disk, node.Id, node.Incarnation, null));
        }
    }

    public void Clear()
    {
        _completions.Clear();
        _isPlanned = false;
        _waitsForDisk = false;
    }

    /// <summary>The highest offset of a group that this node's disk has ever had.</summary>
    public KafkaOffset OnDisk(int group) => _onDisk[group];

    /// <summary>The records before an offset are on this node's disk.</summary>
    public void Stores(int group, KafkaOffset end)
    {
        if (end > _onDisk[group]) _onDisk[group] = end;
    }

    /// <summary>Plans a run of the disk for queued writes.</summary>
    public void Plan()
    {
        if (_isPlanned) return;
        _isPlanned = true;
        node.Fitness.WriteBegins();
        long delay = random.Between(sim.Parameters.DiskMin, sim.Parameters.DiskMax) + DelayMicros;
        sim.Queue.Plan(sim.Now + delay, new Event(EventKind.Disk, node.Id, node.Incarnation, null));
    }

    /// <summary>Keeps storage's answers until the node's next turn, like a mailbox.</summary>
    public void Complete(ReplicaHost? replica, Exception? failure, Action? then) =>
        _completions.Add(new Completion(replica, failure, then));

    /// <summary>Runs the disk, then the actions that follow.</summary>
    public void Run()
    {
        _waitsForDisk = Hangs;
        if (Hangs) return;
        _isPlanned = false;
        node.Fitness.WriteEnds();
        node.Disk.RunStorage();
        if (node.IsPaused) return; // The kernel still writes; the process learns of it later.
        // On a power failure in between, the node may or may not have acted on its durable writes.
        if (node.Disk.IsPowerLost && random.Chance(0.5)) return;
        // Copied, because these actions may queue more.
        _completing.Clear();
        _completing.AddRange(_completions);
        _completions.Clear();
        foreach (Completion done in _completing)
        {
            if (done.Replica is { } replica) replica.Take(() => Finish(done));
            else node.Take(() => Finish(done));
        }
    }

    private void Finish(in Completion done)
    {
        if (done.Replica is { HasEnded: true }) return;
        if (done.Failure is { } failure)
        {
            node.Disk.Require(); // A failure of the disk is not the replica's fault.
            throw failure;
        }

        if (done.Then is { } then) then();
        else done.Replica!.WriteDone();
    }

    private readonly record struct Completion(ReplicaHost? Replica, Exception? Failure, Action? Then);
}
