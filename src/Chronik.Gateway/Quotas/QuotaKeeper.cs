using Chronik.Gateway.Access;
using Chronik.Gateway.Forwarding;
using Chronik.Gateway.Network;
using Chronik.Metadata;
using Chronik.Protocol.Messages;
using Chronik.Security;

namespace Chronik.Gateway.Quotas;

/// <summary>
/// Counts what clients use of this node's quotas. Reads the quotas for each request, so a change takes effect at once. Thread-safe.
/// </summary>
internal sealed class QuotaKeeper(GatewayServices services)
{
    /// <summary>A fetch gets no more than this many seconds of its quota at once, as in Kafka. Otherwise it could never be sent.</summary>
    private const int FetchSeconds = 10;

    private readonly ClientQuotas _clients = new();

    /// <summary>False while no quota is set. Requests are not measured then.</summary>
    public bool IsUsed => !Quotas.Quotas.IsEmpty;

    private SecurityImage Quotas => services.Node.Metadata.Security;

    private long NowMs => services.Time.GetTimestamp() / (services.Time.TimestampFrequency / 1000);

    /// <summary>Counts a produce request.</summary>
    /// <returns>How long the client has to pause, in milliseconds.</returns>
    public long CountProduce(Request request) => Count(request, QuotaKeys.ProducerByteRate, request.Size);

    /// <summary>Counts the time that a thread worked for a client.</summary>
    /// <returns>How long the client has to pause, in milliseconds.</returns>
    public long CountWork(Request request, TimeSpan work) =>
        Count(request, QuotaKeys.RequestPercentage, 100 * work.TotalSeconds);

    /// <summary>Counts the records of a fetch.</summary>
    /// <returns>How long the client has to pause, and whether it gets the records nevertheless.</returns>
    public (long PauseMs, bool IsSent) CountFetch(Request request, long bytes) => IsExempt(request)
        ? (0, true)
        : _clients.RecordFetch(Quotas, request.Connection.Principal.Name, request.ClientId, bytes, NowMs);

    /// <summary>Lowers the limits of a fetch to what its quota allows.</summary>
    public void Bound(FetchRequest body, Request request)
    {
        int most = Bound(body.MaxBytes, request);
        if (most == body.MaxBytes) return;
        body.MaxBytes = most;
        body.MinBytes = Math.Min(body.MinBytes, body.MaxBytes);
    }

    /// <summary>Lowers the number of bytes that a fetch may get to what its quota allows.</summary>
    public int Bound(int maxBytes, Request request)
    {
        if (!IsUsed || IsExempt(request)) return maxBytes;
        string user = request.Connection.Principal.Name;
        return QuotaRules.Find(Quotas, QuotaKeys.ConsumerByteRate, user, request.ClientId) is { } quota
            ? (int)Math.Min(maxBytes, FetchSeconds * quota.Limit)
            : maxBytes;
    }

    /// <summary>
    /// Counts partitions that a client wants to create or delete. The client has to pause if the quota is exceeded.
    /// </summary>
    /// <param name="request">The request.</param>
    /// <param name="topics">The topics of the request.</param>
    /// <param name="partitionsOf">How many partitions of a topic would change; 0 if the change fails for another reason.</param>
    /// <param name="strictSince">The first version with THROTTLING_QUOTA_EXCEEDED. Older ones are carried out.</param>
    /// <returns>The topics that may change now, and those that get THROTTLING_QUOTA_EXCEEDED.</returns>
    public (IReadOnlyList<T> Allowed, IReadOnlyList<T> Refused) CountChanges<T>(
        Request request, IReadOnlyList<T> topics, Func<T, int> partitionsOf, short strictSince)
    {
        if (!IsUsed || IsExempt(request)) return (topics, []);
        bool isStrict = request.Version >= strictSince;
        List<T> allowed = [];
        List<T> refused = [];
        foreach (T topic in topics)
        {
            int partitions = partitionsOf(topic);
            long pause = partitions <= 0 ? 0 : _clients.RecordMutations(
                Quotas, request.Connection.Principal.Name, request.ClientId, partitions, isStrict, NowMs);
            request.PauseMs = Math.Max(request.PauseMs, pause);
            (isStrict && pause > 0 ? refused : allowed).Add(topic);
        }

        return (allowed, refused);
    }

    /// <summary>Counts a new connection.</summary>
    /// <returns>How long to wait before it is closed, in milliseconds; 0 when it may stay.</returns>
    public long CountConnection(string host) => IsUsed ? _clients.RecordConnection(Quotas, host, NowMs) : 0;

    /// <summary>The clients that use most of a quota, the busiest first.</summary>
    public IReadOnlyList<ClientUsage> Busiest(string key, int most) => _clients.Busiest(key, most, NowMs);

    private long Count(Request request, string key, double amount) => IsExempt(request)
        ? 0
        : _clients.Record(Quotas, key, request.Connection.Principal.Name, request.ClientId, amount, NowMs);

    /// <summary>
    /// The broker's own process has no quota. What another broker forwards was counted there. A client can pretend to be a broker only
    /// where brokers forward and rights are not checked.
    /// </summary>
    private bool IsExempt(Request request)
    {
        KafkaConnection connection = request.Connection;
        if (connection.Principal == InProcess.Principal) return true;
        if (!services.Settings.Forward) return false;
        return Forwarder.IsForwarded(request.ClientId) && connection.Listener.Name == services.Settings.InterBrokerListener
            && services.Access.Allows(
                connection.Client, AclOperation.ClusterAction, AclResourceType.Cluster, AclRule.ClusterName, isAudited: false);
    }
}
