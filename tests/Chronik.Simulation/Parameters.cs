using Chronik.Broker.Transport;
using Chronik.Model;
using Chronik.Replication;
using Chronik.Simulation.Store;

namespace Chronik.Simulation;

/// <summary>
/// The properties of one run, drawn from its seed. Times are in microseconds of virtual time. Faults with the interval 0 do not happen.
/// </summary>
internal sealed record Parameters
{
    /// <summary>Tests name the lower seeds that find rare faults. So only seeds from this one on draw what was added later.</summary>
    public const ulong FirstFreeSeed = 10_000;

    public required ulong Seed { get; init; }

    public int Nodes { get; init; } = 3;

    /// <summary>Partitions in addition to the metadata group.</summary>
    public int Partitions { get; init; } = 2;

    /// <summary>The first number of voters in each partition's group. The metadata group has all nodes.</summary>
    public int Replicas { get; init; } = 3;

    /// <summary>True if all nodes behave as if hundreds of their groups were awake.</summary>
    public bool IsCrowded { get; init; }

    public long TickMicros { get; init; } = 50_000;

    public int ElectionTicks { get; init; } = 10;

    public int HeartbeatTicks { get; init; } = 2;

    public int MessageBytes { get; init; } = 64 << 10;

    public int InflightMessages { get; init; } = 32;

    /// <summary>Clocks run slower or faster by up to this factor.</summary>
    public double Skew { get; init; }

    /// <summary>
    /// The length of a leader's lease: as in production, unless the clocks differ by more than that allows. By the slowest clock, the lease
    /// must end before a voter with the fastest clock may vote for another node. That voter may be a tick early, because it hears from the
    /// leader between two ticks.
    /// </summary>
    public long LeaseMicros =>
        (long)(TickMicros * Math.Min(LeaderLease.Caution * ElectionTicks, (ElectionTicks - 1) * (1 - Skew) / (1 + Skew)));

    public long Duration { get; init; } = 20_000_000;

    // The network.
    public long DelayMin { get; init; } = 200;

    public long DelayMax { get; init; } = 1_000;

    /// <summary>Nodes from this one on are in another data centre.</summary>
    public int FirstFar { get; init; } = int.MaxValue;

    /// <summary>The additional delay between the data centres, in one direction.</summary>
    public long FarDelay { get; init; }

    public double Loss { get; init; }

    public double Duplication { get; init; }

    /// <summary>True when messages between two nodes may overtake each other.</summary>
    public bool Reorders { get; init; }

    /// <summary>True when the peers of an ended process learn of it at once, because its connections are closed.</summary>
    public bool NoticesDeath { get; init; }

    /// <summary>How far a peer's pauses may raise the limit for its silence; 1 for a fixed limit.</summary>
    public int SilenceTimes { get; init; } = SilenceLimit.Times;

    /// <summary>False if idle nodes ping each other directly, like those of older releases.</summary>
    public bool RelaysPings { get; init; } = true;

    /// <summary>The time for work on a node; null when only disks and the network take time.</summary>
    public Speed? Speed { get; init; }

    // Disks.
    public long DiskMin { get; init; } = 100;

    public long DiskMax { get; init; } = 1_000;

    public int WalFileBytes { get; init; } = 64 << 10;

    public int WalFillAheadBytes { get; init; }

    public int CheckpointBytes { get; init; } = 4 << 10;

    public int SegmentBytes { get; init; } = 16 << 10;

    /// <summary>Waiting bytes of a partition, and of its node, from which batches are written directly; the first is 0 for never.</summary>
    public long DirectBytes { get; init; }

    public long DirectQueueBytes { get; init; }

    /// <summary>Size of a snapshot message.</summary>
    public int ChunkBytes { get; init; } = 16 << 10;

    /// <summary>Number of snapshot messages on their way.</summary>
    public int ChunksUnderWay { get; init; } = 2;

    /// <summary>How long a follower may lag behind and still count as in sync.</summary>
    public long InSyncMicros { get; init; } = 3_000_000;

    // Metadata.

    /// <summary>The cluster's first level, and the newest one that its nodes support at first.</summary>
    public int Level { get; init; } = FeatureLevel.Newest;

    /// <summary>
    /// True when nodes have exactly the replicas that the metadata places on them, as in production. Otherwise every node has a replica of
    /// every group, and members change at random.
    /// </summary>
    public bool IsPlaced { get; init; }

    /// <summary>Mean time between delays of a node's metadata, and the longest delay.</summary>
    public long LagEvery { get; init; }

    public long LagMax { get; init; } = 5_000_000;

    /// <summary>True with a transactional producer. The first partition is its coordinator's log, and it writes to the others.</summary>
    public bool HasTransactions { get; init; }

    /// <summary>True with a share group that reads all partitions.</summary>
    public bool HasShares { get; init; }

    /// <summary>True with the members of three kinds of groups. The first partition is their coordinator's log.</summary>
    public bool HasMembers { get; init; }

    public bool HasCoordinator => HasTransactions || HasMembers;

    /// <summary>True when ACLs, users and quotas change.</summary>
    public bool HasRights { get; init; }

    /// <summary>Null without an object store.</summary>
    public StoreParameters? Store { get; init; }

    /// <summary>True when the last node is a standby, which takes over at the end.</summary>
    public bool HasStandby { get; init; }

    public int VotingNodes => HasStandby ? Nodes - 1 : Nodes;

    // Clients.
    public long ProduceEvery { get; init; } = 20_000;

    /// <summary>Mean time between sends of an idempotent producer, repetitions included. Each partition has one.</summary>
    public long IdempotentEvery { get; init; }

    public int RecordsMax { get; init; } = 4;

    public int ValueBytesMax { get; init; } = 100;

    public long ReadEvery { get; init; } = 50_000;

    public long CommandEvery { get; init; } = 500_000;

    /// <summary>The longest pause of all clients, in which groups may fall asleep; 0 for none.</summary>
    public long RestMax { get; init; }

    public int MinInsyncReplicas { get; init; } = 1;

    /// <summary>The chance that a producer uses acks=1.</summary>
    public double LeaderAcks { get; init; }

    /// <summary>
    /// True when partitions may be written without syncs: then records survive the end of a process, but not of a machine.
    /// </summary>
    public bool MayRelax { get; init; }

    /// <summary>True when partitions are written without syncs, which needs a run without power failures.</summary>
    public bool IsRelaxed => MayRelax && PowerLossEvery == 0 && TornWriteEvery == 0 && FailedSyncEvery == 0 && CrashAllEvery == 0;

    /// <summary>Mean time between deletions of a partition's first records.</summary>
    public long DeleteEvery { get; init; }

    /// <summary>Mean time between runs of retention, and the bytes that it leaves; -1 for all.</summary>
    public long RetentionEvery { get; init; }

    /// <summary>Mean time between compactions on a node. With 0 there are none, and every record has its own key.</summary>
    public long CompactEvery { get; init; }

    public int Keys { get; init; }

    public long RetentionBytes { get; init; } = -1;

    // Faults, by the mean time between two of a kind.
    public long PowerLossEvery { get; init; }

    public long KillEvery { get; init; }

    public long TornWriteEvery { get; init; }

    public long FailedSyncEvery { get; init; }

    public long BitFlipEvery { get; init; }

    public long WipeEvery { get; init; }

    public long CrashAllEvery { get; init; }

    public long PartitionEvery { get; init; }

    /// <summary>Mean time between broken connections that only one side notices.</summary>
    public long DisconnectEvery { get; init; }

    public long PauseEvery { get; init; }

    public long MembershipEvery { get; init; }

    public long TransferEvery { get; init; }

    public long CheckpointEvery { get; init; }

    /// <summary>Mean time between planned stops of a node.</summary>
    public long PlannedStopEvery { get; init; }

    /// <summary>Mean time between moves by an operator, cancelled ones included.</summary>
    public long MoveEvery { get; init; }

    /// <summary>The chance that a node crashes right after its vote, and returns before the election is over.</summary>
    public double VoterCrashes { get; init; }

    public long DownMax { get; init; } = 3_000_000;

    public long PartitionMax { get; init; } = 4_000_000;

    public long PauseMax { get; init; } = 3_000_000;

    /// <summary>Without faults, the cluster must make progress within this virtual time.</summary>
    public long ProgressWithin { get; init; } = 120_000_000;

    /// <summary>A cluster without faults and clients, for scenarios that bring their own.</summary>
    public static Parameters Calm(ulong seed, int nodes = 3, int partitions = 1) => new()
    {
        Seed = seed,
        Nodes = nodes,
        Partitions = partitions,
        Replicas = nodes,
        ProduceEvery = 0,
        ReadEvery = 0,
        CommandEvery = 0,
    };

    /// <summary>Adds a transactional producer, with at least two partitions for it. Its coordinator's log is never deleted.</summary>
    public Parameters WithTransactions() =>
        this with { HasTransactions = true, Partitions = Math.Max(3, Partitions), DeleteEvery = 0, RetentionEvery = 0 };

    /// <summary>Adds groups with members. Their coordinator takes the place of that of transactions.</summary>
    public Parameters WithMembers() =>
        this with { HasMembers = true, HasShares = true, HasTransactions = false, DeleteEvery = 0, RetentionEvery = 0 };

    /// <summary>Adds a standby, which must continue alone at the end.</summary>
    public Parameters WithStandby() =>
        this with { IsPlaced = false, MayRelax = false, HasStandby = true, Nodes = Nodes + 1 };

    /// <summary>Adds an object store, from which another cluster restores everything at the end.</summary>
    public Parameters WithStore() => this with
    {
        RetentionEvery = RetentionEvery > 0 ? RetentionEvery : 1_000_000,
        Store = StoreParameters.Draw(Seed),
    };

    /// <summary>Makes sure that logs are compacted.</summary>
    public Parameters WithCompaction() => this with { CompactEvery = CompactEvery > 0 ? CompactEvery : 300_000 };

    /// <summary>Makes sure that batches are written directly, always or only now and then.</summary>
    public Parameters WithDirectWrites()
    {
        SimRandom random = new(~Seed);
        long bytes = random.Chance(0.5) ? 1 : random.Logarithmic(100, 2_000);
        return this with { DirectBytes = bytes, DirectQueueBytes = random.Chance(0.7) ? 0 : 2 * bytes, MayRelax = false };
    }

    /// <summary>Draws a run. Each kind of fault is missing in some runs, so that no kind hides the effects of another.</summary>
    public static Parameters Draw(ulong seed)
    {
        SimRandom random = new(seed);
        int nodes = random.Chance(0.6) ? 3 : 5;
        long delayMin = random.Logarithmic(50, 5_000);
        long diskMin = random.Logarithmic(50, 2_000);
        bool quiet = random.Chance(0.25);
        Parameters drawn = new()
        {
            Seed = seed,
            Nodes = nodes,
            Partitions = (int)random.Between(1, 3),
            Replicas = 3,
            ElectionTicks = (int)random.Between(5, 15),
            HeartbeatTicks = (int)random.Between(1, 3),
            MessageBytes = (int)random.Logarithmic(200, 64 << 10),
            InflightMessages = (int)random.Between(1, 32),
            Skew = random.Chance(0.5) ? random.Unit() * 0.4 : 0,
            Duration = random.Between(5_000_000, 30_000_000),
            DelayMin = delayMin,
            DelayMax = delayMin + random.Logarithmic(100, 60_000),
            Loss = random.Chance(0.6) ? random.Unit() * 0.1 : 0,
            Duplication = random.Chance(0.5) ? random.Unit() * 0.05 : 0,
            Reorders = random.Chance(0.5),
            NoticesDeath = random.Chance(0.5),
            DiskMin = diskMin,
            DiskMax = diskMin + random.Logarithmic(100, 30_000),
            WalFileBytes = random.Chance(0.7) ? 64 << 10 : 24 << 10,
            WalFillAheadBytes = random.Chance(0.3) ? 16 << 10 : 0,
            CheckpointBytes = (int)random.Logarithmic(2 << 10, 64 << 10),
            SegmentBytes = (int)random.Logarithmic(1 << 10, 64 << 10),
            ProduceEvery = random.Logarithmic(5_000, 200_000),
            IdempotentEvery = Maybe(0.5, 10_000, 300_000),
            RecordsMax = (int)random.Between(1, 6),
            ValueBytesMax = (int)random.Logarithmic(16, 1_000),
            ReadEvery = random.Logarithmic(20_000, 400_000),
            CommandEvery = random.Logarithmic(200_000, 2_000_000),
            RestMax = quiet ? random.Between(5_000_000, 20_000_000) : 0,
            PowerLossEvery = Maybe(0.5, 2_000_000, 15_000_000),
            KillEvery = Maybe(0.4, 2_000_000, 15_000_000),
            TornWriteEvery = Maybe(0.4, 2_000_000, 15_000_000),
            FailedSyncEvery = Maybe(0.15, 5_000_000, 20_000_000),
            BitFlipEvery = Maybe(0.25, 4_000_000, 20_000_000),
            WipeEvery = Maybe(0.25, 4_000_000, 20_000_000),
            CrashAllEvery = Maybe(0.25, 5_000_000, 20_000_000),
            PartitionEvery = Maybe(0.6, 1_000_000, 10_000_000),
            PauseEvery = Maybe(0.4, 1_000_000, 10_000_000),
            MembershipEvery = Maybe(0.35, 1_000_000, 8_000_000),
            TransferEvery = Maybe(0.35, 1_000_000, 8_000_000),
            CheckpointEvery = Maybe(0.5, 200_000, 4_000_000),
            VoterCrashes = random.Chance(0.3) ? 0.2 : 0,
            DownMax = random.Logarithmic(200_000, 8_000_000),
            PartitionMax = random.Logarithmic(500_000, 8_000_000),
            PauseMax = random.Logarithmic(200_000, 5_000_000),
        };
        drawn = drawn with
        {
            ChunkBytes = (int)random.Logarithmic(2 << 10, 16 << 10),
            ChunksUnderWay = (int)random.Between(1, 8),
            InSyncMicros = random.Logarithmic(500_000, 5_000_000),
            PlannedStopEvery = Maybe(0.35, 2_000_000, 10_000_000),
            IsPlaced = random.Chance(0.5),
            MoveEvery = Maybe(0.7, 1_000_000, 8_000_000),
            LagEvery = Maybe(0.5, 500_000, 8_000_000),
            LagMax = random.Logarithmic(200_000, 20_000_000),
            DisconnectEvery = Maybe(0.4, 500_000, 8_000_000),
            MinInsyncReplicas = (int)random.Between(1, 3),
            LeaderAcks = random.Chance(0.3) ? random.Unit() * 0.5 : 0,
            DeleteEvery = Maybe(0.3, 500_000, 8_000_000),
            RetentionEvery = Maybe(0.3, 500_000, 4_000_000),
            RetentionBytes = random.Logarithmic(2 << 10, 64 << 10),
            MayRelax = random.Chance(0.7),
            CompactEvery = Maybe(0.4, 200_000, 4_000_000),
            Keys = (int)random.Logarithmic(4, 100),
        };
        if (random.Chance(0.25)) drawn = drawn.WithTransactions();
        bool isFree = seed >= FirstFreeSeed;
        if (isFree && random.Chance(0.5)) drawn = drawn.WithDirectWrites();
        drawn = drawn with { SilenceTimes = isFree && random.Chance(0.7) ? SilenceLimit.Times : 1 };
        return drawn with { IsCrowded = isFree && random.Chance(0.4), RelaysPings = isFree };

        long Maybe(double chance, long low, long high) => random.Chance(chance) ? random.Logarithmic(low, high) : 0;
    }
}
