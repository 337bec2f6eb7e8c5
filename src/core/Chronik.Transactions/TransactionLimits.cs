using Chronik.Model;

namespace Chronik.Transactions;

/// <summary>The limits of a coordinator. They never change while it runs.</summary>
internal sealed record TransactionLimits
{
    internal const string MemoryKey = "chronik.limits.transaction-memory";

    /// <summary>
    /// <c>transaction.max.timeout.ms</c>, default 15 min. A longer timeout gets INVALID_TRANSACTION_TIMEOUT, because consumers of committed
    /// records may have to wait that long for a dead producer.
    /// </summary>
    public int TimeoutMaxMs { get; init; } = 900_000;

    /// <summary><c>transactional.id.expiration.ms</c>, default 7 days. Unused ids are removed after this time.</summary>
    public long IdExpirationMs { get; init; } = 604_800_000;

    /// <summary>
    /// How long a request waits for the previous transaction to end, default 5 s. Then it gets CONCURRENT_TRANSACTIONS, which most clients
    /// retry.
    /// </summary>
    public int PatienceMs { get; init; } = 5_000;

    /// <summary>The same for EndTxn, default 25 s. Longer, because some clients never retry it.</summary>
    public int EndPatienceMs { get; init; } = 25_000;

    /// <summary>How long to wait for the answer to a marker before it is sent again, default 2 s.</summary>
    public int MarkerTimeoutMs { get; init; } = 2_000;

    /// <summary>Pause before a refused marker or a failed write is repeated, default 50 ms.</summary>
    public int RetryMs { get; init; } = 50;

    /// <summary>
    /// Transactional ids per coordinator, default 100,000. Above it a new id gets COORDINATOR_NOT_AVAILABLE, which clients retry. Existing
    /// ids still work.
    /// </summary>
    public int IdsMax { get; init; } = 100_000;

    /// <summary>Waiting requests per transactional id, default 100. Further ones get CONCURRENT_TRANSACTIONS at once.</summary>
    public int WaitingMax { get; init; } = 100;

    /// <summary>Partitions per transaction, default 100,000. A request that exceeds it gets INVALID_REQUEST.</summary>
    public int PartitionsMax { get; init; } = 100_000;

    /// <summary>Memory for transactional ids, shared by coordinators. Near its limit, a new id gets COORDINATOR_NOT_AVAILABLE.</summary>
    internal MemoryAccount? Memory { get; init; }

    internal TransactionFault PlantedFault { get; init; }
}
