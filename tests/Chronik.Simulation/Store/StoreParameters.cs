using Chronik.Broker.Partitions;

namespace Chronik.Simulation.Store;

/// <summary>The nodes' settings for the object store, and its faults. Times are in microseconds.</summary>
internal sealed record StoreParameters
{
    /// <summary>Only for its defaults, which users have.</summary>
    private static readonly ObjectStoreOptions Production = new(null!);

    /// <summary>How long committed records may wait before they are copied.</summary>
    public long UploadMicros { get; init; } = 500_000;

    /// <summary>The size at which records are copied without waiting.</summary>
    public int RangeBytes { get; init; } = 8 << 10;

    /// <summary>How many small objects are joined at least. Few runs have as many objects as production needs.</summary>
    public int JoinedParts { get; init; } = Production.JoinedParts;

    /// <summary>How much of the copied records the replicas keep; -1 for all.</summary>
    public long LocalBytes { get; init; } = -1;

    /// <summary>The partitions that a node copies or restores at once.</summary>
    public int Transfers { get; init; } = 4;

    /// <summary>The memory for their objects.</summary>
    public long TransferBytes { get; init; } = 1 << 20;

    /// <summary>How often nodes check for work.</summary>
    public long CheckMicros { get; init; } = 200_000;

    /// <summary>The longest delay of a request.</summary>
    public long DelayMicros { get; init; } = 20_000;

    /// <summary>The timeout for an answer.</summary>
    public long DeadlineMicros { get; init; } = 500_000;

    /// <summary>The chance that a request is refused without an effect (503).</summary>
    public double Refusals { get; init; }

    /// <summary>The chance that a request gets no answer. It is carried out, maybe much later.</summary>
    public double Losses { get; init; }

    /// <summary>The chance that a request is carried out twice.</summary>
    public double Repetitions { get; init; }

    /// <summary>The chance that a request or its answer takes up to the timeout, so that later ones overtake it.</summary>
    public double Delays { get; init; }

    /// <summary>Mean time between outages of the store.</summary>
    public long AwayEvery { get; init; }

    public long AwayMax { get; init; } = 5_000_000;

    /// <summary>True if the requests of an outage are carried out after it, in any order. Otherwise they are lost.</summary>
    public bool Hangs { get; init; }

    /// <summary>Mean time between an operator's runs of 'cluster backup'.</summary>
    public long BackupEvery { get; init; }

    /// <summary>True if the run ends by waiting for the upload interval. Otherwise the operator runs 'cluster backup'.</summary>
    public bool AwaitsInterval { get; init; } = true;

    /// <summary>For how long one partition may hold a restore point back.</summary>
    public long PointDelayMicros { get; init; } = (long)Production.MaxPointDelay.TotalMicroseconds;

    /// <summary>True if the operator restores with --exact.</summary>
    public bool RestoresExactly { get; init; }

    /// <summary>True if an operator runs 'topic restore'.</summary>
    public bool HasUndo { get; init; }

    /// <summary>True if that command makes its plan in the middle of the run, and creates the topic only at the end.</summary>
    public bool DelaysUndo { get; init; }

    /// <inheritdoc cref="Parameters.HasConsumer"/>
    public bool HasConsumer { get; init; }

    /// <summary>True when all disks are lost while faults continue.</summary>
    public bool LosesAllAtOnce { get; init; }

    /// <summary>True when the cluster runs on for a while after another one has replaced it. Needs <see cref="LosesAllAtOnce"/>.</summary>
    public bool GoesOn { get; init; }

    /// <summary>True if the bucket prefers to lose an object with tombstones that the log has dropped.</summary>
    public bool LosesTombstones { get; init; }

    /// <summary>How long the store keeps objects that are no longer needed.</summary>
    public long KeepMicros { get; init; }

    /// <summary>True if these objects outlast the run.</summary>
    public bool KeepsDeleted => KeepMicros >= TimeSpan.MicrosecondsPerDay;

    /// <summary>How often the controller writes a sign of life.</summary>
    public long SignMicros { get; init; } = 2_000_000;

    /// <summary>A store that seldom keeps a node waiting, so that a short run has time for copies and restore points.</summary>
    public StoreParameters Prompt() =>
        this with { AwayEvery = 0, Losses = Losses / 10, Delays = Delays / 20, DelayMicros = Math.Min(DelayMicros, 20_000) };

    public static StoreParameters Draw(ulong seed)
    {
        SimRandom random = new(seed ^ 0x570E);
        StoreParameters quick = new()
        {
            UploadMicros = random.Logarithmic(50_000, 3_000_000),
            RangeBytes = (int)random.Logarithmic(500, 30_000),
            CheckMicros = random.Logarithmic(50_000, 500_000),
            DelayMicros = random.Logarithmic(2_000, 200_000),
            DeadlineMicros = random.Logarithmic(200_000, 2_000_000),
            Refusals = random.Chance(0.5) ? random.Unit() * 0.2 : 0,
            Losses = random.Chance(0.6) ? random.Unit() * 0.2 : 0,
            Repetitions = random.Chance(0.4) ? random.Unit() * 0.1 : 0,
            AwayEvery = random.Chance(0.4) ? random.Logarithmic(2_000_000, 10_000_000) : 0,
            LosesAllAtOnce = random.Chance(0.6),
            LocalBytes = random.Chance(0.5) ? random.Logarithmic(1 << 10, 32 << 10) : -1,
            GoesOn = random.Chance(0.6),
            KeepMicros = random.Chance(0.7) ? random.Logarithmic(500_000, 20_000_000) : 0,
            Transfers = (int)random.Between(1, 6),
            TransferBytes = random.Logarithmic(1_000, 100_000),
            Delays = random.Chance(0.5) ? random.Unit() : 0,
            AwayMax = random.Logarithmic(2_000_000, 60_000_000),
            Hangs = random.Chance(0.5),
            BackupEvery = random.Chance(0.5) ? random.Logarithmic(1_000_000, 10_000_000) : 0,
            HasUndo = random.Chance(0.5),
            HasConsumer = seed % 3 > 0,
            RestoresExactly = seed % 11 > 7,
            JoinedParts = seed % 7 == 0 ? Production.JoinedParts : 2 + (int)(seed % 7 / 2),
        };
        if (seed % 13 > 8) quick = quick with { PointDelayMicros = 500_000 * (long)(seed % 13 - 8) };
        if (random.Chance(0.2)) quick = quick with { DeadlineMicros = random.Between(2_000_000, 15_000_000), Delays = quick.Delays / 10 };
        if (random.Chance(0.3)) quick = quick with { KeepMicros = (long)Production.KeepDeleted.TotalMicroseconds };
        if (random.Chance(0.5)) return quick;
        return quick with
        {
            UploadMicros = (long)Production.UploadInterval.TotalMicroseconds,
            RangeBytes = random.Chance(0.4) ? Production.RangeBytes : quick.RangeBytes,
            AwaitsInterval = random.Chance(0.05), // Idle minutes cost as much time as a whole run.
        };
    }
}
