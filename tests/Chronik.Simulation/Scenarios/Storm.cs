using Xunit;

namespace Chronik.Simulation.Scenarios;

/// <summary>
/// Three nodes on one machine, with the load of 9,000 partitions on two processors. There are fewer partitions, and the processors are
/// slower. At the start, all partitions have leaders and sleep.
/// </summary>
internal sealed class Storm : IDisposable
{
    private const int Partitions = 1_000;
    private const int Slowness = 9;
    private const long Look = 50_000; // Checking every partition after each event would take most of the test's time.

    private readonly Scenario _scenario;

    /// <param name="isOneMachine">False: each node has two processors of its own.</param>
    public Storm(bool isOneMachine = true)
    {
        _scenario = new Scenario(Parameters.Calm(1, partitions: Partitions) with
        {
            Speed = new Speed { IsShared = isOneMachine },
            NoticesDeath = true,
            WalFileBytes = 8 << 20,
            CheckpointBytes = 1 << 20,
            DiskMin = 500,
            DiskMax = 2_000,
        });
        Await(() => IsLed && IsAsleep, "leader of each partition, and sleep");
        foreach (Node node in Nodes) node.Processors!.Slowness = Slowness;
    }

    public Simulation Sim => _scenario.Sim;

    public IReadOnlyList<Node> Nodes => _scenario.Nodes;

    /// <summary>Number of terms, with or without a leader.</summary>
    public long Elections => Sim.Groups.Sum(group => group.Check.Elections.HighestTerm);

    public bool IsLed => Groups.All(group => Sim.Leader(group) is not null);

    public bool IsAsleep => Nodes.All(node => node.Replicas.All(replica => replica is null || replica.Core.IsAsleep));

    /// <summary>True when all replicas on running nodes have the same records.</summary>
    public bool IsCaughtUp => Groups.All(group => Sim.Leader(group) is { } leader
        && Nodes.All(node => node.Replicas[group] is not { } replica || replica.AppliedNext == leader.AppliedNext));

    private IEnumerable<int> Groups => Enumerable.Range(0, Sim.Groups.Count);

    public int LedBy(int node) => Nodes[node].Replicas.Count(replica => replica is { IsLeading: true });

    /// <summary>Waits for all partitions. The limit is 1 ms for each simulated partition.</summary>
    public void Await(Func<bool> condition, string what)
    {
        long within = 1_000 * Slowness * Partitions;
        for (long end = Sim.Now + within; !condition(); Sim.RunFor(Look))
            Assert.True(Sim.Now < end, $"no {what} within {within / 1e6} s of virtual time");
    }

    /// <summary>Writes a record to every partition at the same moment.</summary>
    public void WriteToAll()
    {
        foreach (int group in Groups.Skip(1))
            if (Sim.Leader(group) is { } leader) leader.Take(() => leader.Produce(1, 100));
    }

    public void Dispose() => _scenario.Dispose();
}
