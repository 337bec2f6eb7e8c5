using Chronik.Broker;
using Chronik.Metadata;
using Chronik.Security;

namespace Chronik.Gateway.Access;

/// <summary>
/// Counts what clients use of this node's quotas. Reads the quotas for each request, so a change takes effect at once. Thread-safe.
/// </summary>
internal sealed class QuotaManager(IBrokerNode node, TimeProvider time)
{
    /// <summary>A fetch gets no more than this many seconds of its quota at once, as in Kafka. Otherwise it could never be sent.</summary>
    private const int FetchSeconds = 10;

    private readonly ClientQuotas _clients = new();

    /// <summary>False while no quota is set. Requests are not measured then.</summary>
    public bool IsUsed => !Quotas.Quotas.IsEmpty;

    private SecurityImage Quotas => node.Metadata.Security;

    private long NowMs => time.GetTimestamp() / (time.TimestampFrequency / 1000);

    /// <summary>Counts an amount for the quota with that key.</summary>
    /// <returns>How long the client has to pause, in milliseconds.</returns>
    public long RecordAndGetThrottleMs(string key, string user, string clientId, double amount) =>
        _clients.Record(Quotas, key, user, clientId, amount, NowMs);

    /// <summary>Counts the records of a fetch.</summary>
    /// <returns>How long the client has to pause, and whether it gets the records nevertheless.</returns>
    public (long PauseMs, bool IsSent) CountFetch(string user, string clientId, long bytes) =>
        _clients.RecordFetch(Quotas, user, clientId, bytes, NowMs);

    /// <summary>Counts partitions that a client wants to create or delete.</summary>
    /// <returns>How long the client has to pause, in milliseconds.</returns>
    public long CountMutations(string user, string clientId, int partitions, bool isStrict) =>
        _clients.RecordMutations(Quotas, user, clientId, partitions, isStrict, NowMs);

    /// <summary>Counts a new connection.</summary>
    /// <returns>How long to wait before it is closed, in milliseconds; 0 when it may stay.</returns>
    public long CountConnection(string host) => IsUsed ? _clients.RecordConnection(Quotas, host, NowMs) : 0;

    /// <summary>Lowers the number of bytes that a fetch may get to what its quota allows.</summary>
    public int LimitFetch(string user, string clientId, int maxBytes) =>
        QuotaRules.Find(Quotas, QuotaKeys.ConsumerByteRate, user, clientId) is { } quota
            ? (int)Math.Min(maxBytes, FetchSeconds * quota.Limit)
            : maxBytes;

    /// <summary>The clients that use most of a quota, the busiest first.</summary>
    public IReadOnlyList<ClientUsage> Busiest(string key, int max) => _clients.Busiest(key, max, NowMs);
}
