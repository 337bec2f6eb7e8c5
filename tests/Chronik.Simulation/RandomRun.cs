
namespace Chronik.Simulation;

/// <summary>Draws a run from its seed. Each kind of fault is missing in some runs, so that no kind hides the effects of another.</summary>
internal static class RandomRun
{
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
            HasFixedSilence = random.Chance(0.3),
            WorkDuringSyncs = random.Chance(0.5) ? random.Unit() * 0.3 : 0,
            HangEvery = Maybe(0.3, 3_000_000, 20_000_000),
            BrokenLinkEvery = Maybe(0.2, 2_000_000, 15_000_000),
            NewContactEvery = Maybe(0.2, 1_000_000, 10_000_000),
            FalseEndEvery = Maybe(0.2, 3_000_000, 20_000_000),
            FullDiskEvery = Maybe(0.35, 2_000_000, 15_000_000),
        };
        if (random.Chance(0.25)) drawn = drawn.WithTransactions();
        if (random.Chance(0.5)) drawn = drawn.WithDirectWrites();
        if (random.Chance(0.15)) drawn = drawn.WithIdleGroups();
        drawn = drawn with { SlowDiskEvery = Maybe(0.2, 3_000_000, 15_000_000) };
        drawn = drawn with { TailBytes = (seed % 5) switch { 0 => 0, 1 => 16 << 10, _ => 1 << 20 } };
        return drawn with { JudgesFitness = random.Chance(0.6) || drawn.SlowDiskEvery > 0 };

        long Maybe(double chance, long low, long high) => random.Chance(chance) ? random.Logarithmic(low, high) : 0;
    }
}
