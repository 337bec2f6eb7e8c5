namespace Chronik.Simulation;

internal enum IllnessKind
{
    Down,
    Paused,
    CutOff,

    /// <summary>Some links fail, in one direction or both. The node may still be a good leader.</summary>
    BrokenLinks,

    /// <summary>No write ends, but the replicas run.</summary>
    HungSyncs,

    /// <summary>No write ends, and all replicas are blocked.</summary>
    HungDisk,

    /// <summary>The replicas are blocked one after the other, as their threads are used up.</summary>
    SpreadingBlock,
    SlowDisk,
    ReserveReached,
    FullWal,
    Demoted,
}

/// <summary>A fault of one node that does not end by itself.</summary>
internal sealed class Illness(Simulation sim, Node node, IllnessKind kind, SimRandom random)
{
    private const long SlowWriteMicros = 1_000_000;

    private readonly (int From, int To)[] _cuts =
    [
        .. from other in sim.Nodes
           where other != node
           from link in new[] { (node.Id, other.Id), (other.Id, node.Id) }
           where kind == IllnessKind.CutOff || (kind == IllnessKind.BrokenLinks && random.Chance(0.5))
           select link,
    ];

    public Node Node => node;

    public IllnessKind Kind => kind;

    /// <summary>Call this often: the end of an earlier fault or a restart may have cured the node.</summary>
    public void Apply()
    {
        foreach ((int from, int to) in _cuts)
            if (!sim.Network.IsCut(from, to)) sim.Network.Cut(from, to);
        node.Writes.Hangs = kind is IllnessKind.HungSyncs or IllnessKind.HungDisk or IllnessKind.SpreadingBlock;
        node.Writes.DelayMicros = kind == IllnessKind.SlowDisk ? SlowWriteMicros : 0;
        node.Fitness.IsDemoted = kind == IllnessKind.Demoted;
        switch (kind)
        {
            case IllnessKind.Down when node.IsUp:
                node.Crash(CrashKind.Kill);
                break;
            case IllnessKind.Paused:
                node.Pause();
                break;
            case IllnessKind.HungDisk or IllnessKind.SpreadingBlock:
                foreach (ReplicaHost? replica in node.Replicas)
                    if (replica is { IsHanging: false } && (kind == IllnessKind.HungDisk || random.Chance(0.1))) replica.Hang();
                break;
            case IllnessKind.ReserveReached:
                node.Disk.Space.ReachReserve(NodeSpace.ReserveBytes * 3 / 4);
                break;
            case IllnessKind.FullWal:
                node.Disk.Space.FillWal();
                break;
        }
    }

    public override string ToString() => $"node {node.Id} is {kind}";
}
