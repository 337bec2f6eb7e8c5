namespace Chronik.Broker.ObjectStore;

/// <summary>How much a node asks of an object store at once, and how it retries.</summary>
internal sealed record TransferLimits
{
    /// <summary>The partitions that may use the store at once. Key: chronik.remote.transfers.</summary>
    public int Transfers { get; init; } = 32;

    /// <summary>Memory for the objects of these transfers. One transfer may always run. Key: chronik.remote.transfer-memory.</summary>
    public long MemoryBytes { get; init; } = 128L << 20;

    public TimeSpan FirstBackoff { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>Restored partitions serve no clients until they are complete, so no pause for the store is long.</summary>
    public TimeSpan LongestBackoff { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>The pause after a failure that is not the store's, such as a damaged log.</summary>
    public TimeSpan PauseAfterFailure { get; init; } = TimeSpan.FromSeconds(10);
}
