namespace Chronik.Simulation.Bootstrap;

/// <summary>The properties of one run, drawn from its seed. Times are in microseconds.</summary>
internal sealed record FoundingParameters
{
    public required ulong Seed { get; init; }

    public int Nodes { get; init; } = 6;

    public int Expect { get; init; } = 3;

    /// <summary>How many nodes are seed nodes. With none, each node knows the addresses that DNS has told it.</summary>
    public int Seeds { get; init; }

    /// <summary>With 1, no node has id 0 at first.</summary>
    public int FirstId { get; init; }

    public long Duration { get; init; } = 30_000_000;

    public long DelayMax { get; init; } = 20_000;

    public double Loss { get; init; }

    public double Duplication { get; init; }

    /// <summary>After this silence, a node counts as lost.</summary>
    public long SilenceTimeoutMicros { get; init; } = 1_000_000;

    public long CrashEvery { get; init; }

    /// <summary>Mean time between power failures during a write of a promise.</summary>
    public long TearEvery { get; init; }

    /// <summary>Mean time between lost disks, where operators may start the node again anyway.</summary>
    public long WipeEvery { get; init; }

    /// <summary>Mean time between the answers of DNS, or of Akka.Cluster.</summary>
    public long TellEvery { get; init; } = 500_000;

    /// <summary>The chance of each node to be in such an answer.</summary>
    public double Knows { get; init; }

    public long CutEvery { get; init; }

    /// <summary>The chance of a fault right after a node has accepted or joined a cluster.</summary>
    public double Disturbances { get; init; }

    public long DownMax { get; init; } = 3_000_000;

    /// <summary>True when a standby takes over at the end, while the other nodes still run.</summary>
    public bool TakesOver { get; init; }

    /// <summary>
    /// True when the first node has created a cluster alone. The others then start with settings for a new cluster of all nodes, and may
    /// not resolve its name for a long time.
    /// </summary>
    public bool Grows { get; init; }

    public static FoundingParameters Draw(ulong seed)
    {
        SimRandom random = new(seed ^ 0xF0);
        bool hasSeeds = random.Chance(0.5);
        int expect = random.Chance(0.6) ? 3 : random.Chance(0.3) ? 5 : hasSeeds ? 1 : 2; // DNS alone does not suffice for a single node.
        int nodes = expect + (int)random.Between(0, 3);
        return new FoundingParameters
        {
            Seed = seed,
            Expect = expect,
            Nodes = nodes,
            Seeds = !hasSeeds ? 0 : random.Chance(0.5) ? nodes : (int)random.Between(expect, nodes),
            FirstId = random.Next(2),
            Duration = random.Between(5_000_000, 40_000_000),
            DelayMax = random.Logarithmic(500, 300_000),
            Loss = random.Chance(0.6) ? random.Unit() * 0.4 : 0,
            Duplication = random.Chance(0.5) ? random.Unit() * 0.1 : 0,
            SilenceTimeoutMicros = random.Logarithmic(300_000, 3_000_000),
            CrashEvery = random.Chance(0.8) ? random.Logarithmic(300_000, 8_000_000) : 0,
            TearEvery = random.Chance(0.5) ? random.Logarithmic(300_000, 8_000_000) : 0,
            WipeEvery = random.Chance(0.4) ? random.Logarithmic(1_000_000, 10_000_000) : 0,
            TellEvery = random.Logarithmic(100_000, 3_000_000),
            CutEvery = random.Chance(0.5) ? random.Logarithmic(500_000, 8_000_000) : 0,
            DownMax = random.Logarithmic(100_000, 8_000_000),
            Disturbances = random.Chance(0.7) ? random.Unit() : 0,
            Knows = 0.1 + (random.Unit() * 0.5),
            TakesOver = random.Chance(0.3),
            Grows = hasSeeds && random.Chance(0.4),
        };
    }
}
