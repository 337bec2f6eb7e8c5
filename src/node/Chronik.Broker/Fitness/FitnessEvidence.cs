namespace Chronik.Broker.Fitness;

/// <summary>Work that has made no progress for some time.</summary>
/// <param name="Work">For people, such as "a write to the disk"; null if no work waits.</param>
internal readonly record struct WorkWait(string? Work, TimeSpan Time)
{
    public WorkWait OrLonger(WorkWait other) => other.Time > Time ? other : this;
}

/// <summary>What a node knows about itself at one moment, without asking its disk or its replicas.</summary>
internal readonly record struct FitnessEvidence
{
    /// <summary>Why the storage has failed; null if it works.</summary>
    public string? StorageFailure { get; init; }

    public WorkWait LongestWait { get; init; }

    /// <summary>Names the brokers that the node misses, while they could form a cluster without it; otherwise null.</summary>
    public string? Missing { get; init; }

    /// <summary>By the last measurement.</summary>
    public long FreeBytes { get; init; }

    public long ReserveBytes { get; init; }

    /// <summary>Why the WAL cannot write although space seems to be free, as with a quota; null if it can.</summary>
    public string? WalShortage { get; init; }

    public bool IsDemoted { get; init; }
}
