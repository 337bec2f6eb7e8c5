using Chronik.Broker.Liveness;
using Chronik.Model;
using Chronik.Simulation.Checks;
using Chronik.Simulation.Store;

namespace Chronik.Simulation;

/// <summary>
/// The properties of one run, drawn from its seed. Times are in microseconds of virtual time. Faults with the interval 0 do not happen.
/// </summary>
internal sealed record Parameters
{
    /// <summary>The brokers' default for max.message.bytes.</summary>
    public const int MaxMessageBytes = 8_000;

    /// <summary>The largest move. Calls between nodes have just enough room for it.</summary>
    public const int DeliveryBytes = MaxMessageBytes - 200;

    public required ulong Seed { get; init; }

    public int Nodes { get; init; } = 3;

    /// <summary>The partitions of the topic for ordinary clients. Features add their own topics.</summary>
    public int Partitions { get; init; } = 2;

    /// <summary>The first number of voters in each partition's group. The metadata group has all nodes.</summary>
    public int Replicas { get; init; } = 3;

    public long TickMicros { get; init; } = 50_000;

    /// <summary>At each start, a node draws an election timeout of up to this multiple of the usual one.</summary>
    public int TimeoutFactorMax { get; init; } = 1;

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
        (long)(TickMicros * Math.Min(LivenessOptions.LeaseFraction * ElectionTicks, (ElectionTicks - 1) * (1 - Skew) / (1 + Skew)));

    /// <summary>False if a lease may end before the answer that gives it has arrived. A leader then seldom has one.</summary>
    public bool HasLeases => LeaseMicros > 3 * (TickMicros + DelayMax);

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

    /// <summary>True if a peer's pauses do not raise the limit for its silence. Then nodes are lost more often.</summary>
    public bool HasFixedSilence { get; init; }

    /// <summary>The time for work on a node; null when only disks and the network take time.</summary>
    public Speed? Speed { get; init; }

    // Disks.
    public long DiskMin { get; init; } = 100;

    public long DiskMax { get; init; } = 1_000;

    public int WalFileBytes { get; init; } = 64 << 10;

    public int WalFillAheadBytes { get; init; }

    public long WalQueueBytes { get; init; } = 64 << 20;

    public int CheckpointBytes { get; init; } = 4 << 10;

    public int SegmentBytes { get; init; } = 16 << 10;

    /// <summary>Waiting bytes of a partition, and of its node, from which batches are written directly; the first is 0 for never.</summary>
    public long DirectBytes { get; init; }

    public long DirectQueueBytes { get; init; }

    /// <summary>A node's memory for the tails of segments. With 0, each append writes to its file.</summary>
    public long TailBytes { get; init; }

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

    /// <summary>True with a transactional producer.</summary>
    public bool HasTransactions { get; init; }

    /// <summary>True with a share group that reads all partitions.</summary>
    public bool HasShares { get; init; }

    /// <summary>The share group keeps the order of each key.</summary>
    public bool HasOrder { get; init; }

    /// <summary>True if the share group fetches through the gateway's dispatcher. Not for runs with a store.</summary>
    public bool HasDispatcher { get; init; }

    /// <summary>True with the members of three kinds of groups.</summary>
    public bool HasMembers { get; init; }

    /// <summary>True when ACLs, users and quotas change.</summary>
    public bool HasAcls { get; init; }

    /// <summary>True if clients register and delete schemas.</summary>
    public bool HasSchemas { get; init; }

    public bool HasSchedule { get; init; }

    /// <summary>True if the share group has pauses and dead letters.</summary>
    public bool HasLetters { get; init; }

    /// <summary>True if topics have key.index=on.</summary>
    public bool HasKeys { get; init; }

    public bool HasVersions { get; init; }

    /// <summary>True if a topic is copied from another cluster.</summary>
    public bool HasImport { get; init; }

    /// <summary>Mean time between an operator's changes of the topics.</summary>
    public long OperatorEvery { get; init; }

    /// <summary>
    /// True if replicas get their settings from their node's metadata, as in production. Otherwise they know them from the start, and so
    /// also work while the metadata have no leader.
    /// </summary>
    public bool FollowsSettings => OperatorEvery > 0 || HasSchedule || HasLetters || HasUndo || HasImport || CopiesSchemas;

    /// <summary>The topic of the schemas is copied only at a level that the first settings do not know.</summary>
    private bool CopiesSchemas => HasSchemas && Store is not null;

    /// <summary>Null without an object store.</summary>
    public StoreParameters? Store { get; init; }

    /// <summary>The controller of the simulator knows no standbys, and would give one a vote in the new topic.</summary>
    public bool HasUndo => Store is { HasUndo: true } && !HasStandby;

    /// <summary>True if requests and markers are seldom lost or late, so that many transactions meet a restore point.</summary>
    public bool CommitsQuickly { get; init; }

    /// <summary>True if a consumer writes outputs and commits offsets. Transactions then commit offsets, too.</summary>
    public bool HasConsumer => Store is { HasConsumer: true };

    /// <summary>True when the last node is a standby, which takes over at the end.</summary>
    public bool HasStandby { get; init; }

    /// <summary>The standby is lost, too, and a voter takes over.</summary>
    public bool VoterSurvives { get; init; }

    public int VotingNodes => Grows ? 1 : HasStandby ? Nodes - 1 : Nodes;

    /// <summary>True if the cluster begins with one node. At the end, its nodes restart in turn.</summary>
    public bool Grows { get; init; }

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

    /// <summary>The chance that a node gets a batch while its disk syncs a file.</summary>
    public double WorkDuringSyncs { get; init; }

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

    /// <summary>True if the topic with versions has key.erase.ms, and its writers delete versions.</summary>
    public bool Erases { get; init; }

    public int Keys { get; init; }

    public long RetentionBytes { get; init; } = -1;

    /// <summary>No retention is chosen. The clients' timestamps are decades old, so each record expires once it is finished.</summary>
    public bool HasDefaultRetention { get; init; }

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

    /// <summary>Mean time between links that break in both directions, which one side notices at once.</summary>
    public long BrokenLinkEvery { get; init; }

    /// <summary>Mean time between new contact numbers, as when a partition that is not simulated gives up its leader.</summary>
    public long NewContactEvery { get; init; }

    public long PauseEvery { get; init; }

    /// <summary>Mean time between replicas that take no message and no tick for a while, although their node pings.</summary>
    public long HangEvery { get; init; }

    /// <summary>Mean time between disks that become slow for a while. With 0, the nodes do not measure their disks.</summary>
    public long SlowDiskEvery { get; init; }

    /// <summary>False: all nodes count as fit until the end of the faults, like those of an older version. Raft must cope alone.</summary>
    public bool JudgesFitness { get; init; }

    /// <summary>Whether a minority of the nodes stays ill when the faults end (<see cref="LivenessChecker"/>).</summary>
    public bool HasLastingIllness { get; init; }

    /// <summary>Mean time between connections that are closed and refused while the process runs on, as when a proxy ends.</summary>
    public long FalseEndEvery { get; init; }

    public long FullDiskEvery { get; init; }

    /// <summary>Mean time between nodes that reach the disk's reserve, or the limit of the memory for indexes, or a full WAL.</summary>
    public long ShortageEvery { get; init; }

    public long ClockStepEvery { get; init; }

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

    public long HangMax { get; init; } = 12_000_000;

    public long FullDiskMax { get; init; } = 6_000_000;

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

    /// <summary>The times of production for this run's ticks, but with a round of pings at each tick.</summary>
    public LivenessOptions Liveness(int factor = 1)
    {
        LivenessOptions usual = new(TimeSpan.FromMicroseconds(factor * ElectionTicks * TickMicros));
        return usual with
        {
            Raft = usual.Raft with
            {
                ElectionTimeoutTicks = ElectionTicks,
                HeartbeatTicks = HeartbeatTicks,
                QuiesceTicks = 2 * ElectionTicks,
            },
            PingInterval = TimeSpan.FromMicroseconds(factor * TickMicros),
            MaxSilenceTimeout = HasFixedSilence ? usual.SilenceTimeout : usual.MaxSilenceTimeout,
        };
    }

    /// <summary>Adds a transactional producer, with at least two partitions for it.</summary>
    public Parameters WithTransactions() => this with { HasTransactions = true, Partitions = Math.Max(2, Partitions) };

    public Parameters WithMembers() => this with { HasMembers = true, HasShares = true };

    public Parameters WithDefaultRetention() => this with { HasDefaultRetention = true, RetentionBytes = -1, RetentionEvery = 300_000 };

    /// <summary>Adds a schedule, and the retention that must spare its records.</summary>
    public Parameters WithSchedule() => this with { HasSchedule = true, RetentionEvery = 500_000 };

    public Parameters WithLetters() => this with { HasLetters = true, HasShares = true };

    /// <summary>Adds an operator who changes topics and deletes records, and nodes that hear of it late.</summary>
    public Parameters WithOperator() =>
        this with { OperatorEvery = 400_000, DeleteEvery = 3_000_000, LagEvery = 3_000_000, LagMax = 5_000_000 };

    public Parameters WithLimits() => this with { ShortageEvery = 4_000_000, WalQueueBytes = 16 << 10 };

    /// <summary>Leaves the processor and the logs to the clients of one feature.</summary>
    public Parameters WithFewRecords() => this with { Partitions = 1, ProduceEvery = 300_000, IdempotentEvery = 0, WorkDuringSyncs = 0 };

    /// <summary>Adds a standby, which must continue alone at the end.</summary>
    public Parameters WithStandby() =>
        this with { IsPlaced = false, MayRelax = false, HasStandby = true, Nodes = Nodes + 1 };

    /// <summary>Adds an object store, from which another cluster restores everything at the end.</summary>
    public Parameters WithStore() => this with
    {
        RetentionEvery = RetentionEvery > 0 ? RetentionEvery : 1_000_000,
        Store = StoreParameters.Draw(Seed),
        ProgressWithin = 5 * ProgressWithin, // A slow store needs minutes to copy or restore hundreds of small ranges.
    };

    /// <summary>Adds a store from which an operator restores a topic.</summary>
    public Parameters WithUndo() => WithStore() with { Store = StoreParameters.Draw(Seed) with { HasUndo = true } };

    /// <summary>Adds transfers, a consumer and a queue, and a store that is often ahead of its restore point.</summary>
    public Parameters WithRestorePoints() => WithTransactions().WithStore() with
    {
        CommitsQuickly = Seed % 5 > 0,
        HasShares = true,
        Store = StoreParameters.Draw(Seed).Prompt() with { HasConsumer = true, UploadMicros = 1_000_000, RangeBytes = 1_000 },
    };

    /// <summary>Adds a store that the standby takes over.</summary>
    public Parameters WithStoreTakenOver() => WithStandby().WithStore() with
    {
        Store = StoreParameters.Draw(Seed) with { LosesAllAtOnce = false },
        VoterSurvives = Seed % 2 == 0,
        Duration = Math.Min(Duration, 10_000_000),
    };

    /// <summary>Adds a store for one log that is compacted often. It has so many keys that some stay deleted.</summary>
    public Parameters WithCompactedCopy() => WithStore() with
    {
        Store = StoreParameters.Draw(Seed) with { LocalBytes = -1, LosesTombstones = true },
        Partitions = 1,
        CompactEvery = 200_000,
        Keys = Math.Min(8 * Keys, byte.MaxValue), // A shared key is one byte.
        SegmentBytes = Math.Min(SegmentBytes, 2 << 10),
        RetentionBytes = -1,
        Duration = Math.Min(Duration, 15_000_000),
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

    /// <summary>Only the controller places replicas. No disk is damaged, because it may have the only replica.</summary>
    public Parameters WithGrowth() => this with
    {
        Grows = true,
        IsPlaced = true,
        Replicas = 1,
        WipeEvery = 0,
        BitFlipEvery = 0,
        MembershipEvery = 0,
        MoveEvery = 0,
    };

    /// <summary>Lets disks run full often, and often just when a batch begins a segment.</summary>
    public Parameters WithFullDisks() => this with { FullDiskEvery = 2_000_000, SegmentBytes = Math.Min(SegmentBytes, 2 << 10) };

    /// <summary>Makes clients so rare that groups mostly sleep, while contacts break often. Leases then rest on pings.</summary>
    public Parameters WithIdleGroups()
    {
        SimRandom random = new(Seed ^ 0x1D1E);
        Parameters idle = this with
        {
            Duration = 2 * Duration,
            ProduceEvery = random.Logarithmic(2_000_000, 20_000_000),
            ReadEvery = random.Logarithmic(500_000, 5_000_000),
            CommandEvery = 10_000_000,
            IdempotentEvery = 0,
            PauseEvery = random.Logarithmic(1_000_000, 8_000_000),
            PauseMax = 5 * ElectionTicks * TickMicros,
            BrokenLinkEvery = random.Logarithmic(3_000_000, 30_000_000),
            NewContactEvery = random.Logarithmic(500_000, 10_000_000),
            HangEvery = random.Logarithmic(5_000_000, 50_000_000),
        };

        // Each crash and each move wakes the groups.
        return random.Chance(0.3) ? idle : idle with
        {
            PowerLossEvery = 0,
            KillEvery = 0,
            TornWriteEvery = 0,
            WipeEvery = 0,
            CrashAllEvery = 0,
            PlannedStopEvery = 0,
            PartitionEvery = 0,
            MembershipEvery = 0,
            MoveEvery = 0,
        };
    }
}
