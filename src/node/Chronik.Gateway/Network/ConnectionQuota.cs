using Chronik.Gateway.Access;
using Chronik.Gateway.Forwarding;
using Chronik.Metadata;
using Chronik.Protocol;
using Chronik.Protocol.Messages;

namespace Chronik.Gateway.Network;

/// <summary>
/// Holds one connection to its client's quotas: the answer names a pause and leaves at once, and then nothing is read from the connection
/// for as long (KIP-219). For the connection actor's thread. Does nothing while no quota is set.
/// </summary>
internal sealed class ConnectionQuota(KafkaConnection connection)
{
    private readonly QuotaManager _quotas = connection.Services.Quotas;
    private readonly TimeProvider _time = connection.Services.Time;
    private long _workingSince; // 0 while the thread does not work for this connection, or is not measured.
    private TimeSpan _unchargedWork;

    private string User => connection.Principal.Name;

    /// <summary>The thread begins to work for the connection.</summary>
    public void BeginWork()
    {
        if (_quotas.IsUsed) _workingSince = _time.GetTimestamp();
    }

    /// <summary>The thread ends its work for the connection.</summary>
    public void EndWork()
    {
        if (_workingSince == 0) return;
        _unchargedWork += _time.GetElapsedTime(_workingSince);
        _workingSince = 0;
    }

    /// <summary>Counts the records that a fetch has found, and sets the request's pause.</summary>
    /// <returns>False when the client has to pause, and gets an answer without records.</returns>
    public bool TryChargeFetch(Request request, long bytes)
    {
        if (!_quotas.IsUsed || IsExempt(request)) return true;
        (long pause, bool isSent) = _quotas.CountFetch(User, request.ClientId, bytes);
        request.PauseMs = pause;
        return isSent;
    }

    /// <summary>Counts records that are sent in any case, and sets the request's pause.</summary>
    public void ChargeFetch(Request request, long bytes)
    {
        if (_quotas.IsUsed) request.PauseMs = CountForPause(request, QuotaKeys.ConsumerByteRate, bytes);
    }

    /// <summary>Counts an answered request, writes the longest of its pauses into the answer, and pauses the connection.</summary>
    public void Charge(Request request)
    {
        if (!_quotas.IsUsed) return;
        if (_workingSince != 0)
        {
            // Adds the time so far to _unchargedWork, and goes on measuring.
            EndWork();
            BeginWork();
        }

        long pause = Math.Max(request.PauseMs, CountForPause(request, QuotaKeys.RequestPercentage, PercentOfSecond(_unchargedWork)));
        _unchargedWork = TimeSpan.Zero;
        if (request.Api is ApiKey.Produce or ApiKey.Import)
            pause = Math.Max(pause, CountForPause(request, QuotaKeys.ProducerByteRate, (long)request.Size + request.ScheduledBytes));
        if (request.Response is ReadKeyResponse read)
            pause = Math.Max(pause, CountForPause(request, QuotaKeys.ConsumerByteRate, read.Batches.Length));
        if (request.Response is ReadKeysResponse reads)
            pause = Math.Max(pause, CountForPause(request, QuotaKeys.ConsumerByteRate, reads.Answers.Sum(part => part.Batches.Length)));
        if (pause == 0) return;
        request.PauseMs = pause;
        if (request.Response is IThrottledResponse answer) answer.ThrottleTimeMs = (int)Math.Min(pause, int.MaxValue);
        connection.Pause(TimeSpan.FromMilliseconds(pause));
        connection.Services.Metrics.CountThrottle("quota");
        if (request.Api is ApiKey.Fetch or ApiKey.ShareFetch)
            connection.Services.Metrics.Notes.NoteThrottledFetch(ClientName.Of(request.ClientId, connection.ClientHost), pause);
    }

    /// <summary>Counts work that another thread has done for a request. The next answer names the pause. Any thread.</summary>
    public void CountWork(Request request, TimeSpan time)
    {
        if (_quotas.IsUsed) CountForPause(request, QuotaKeys.RequestPercentage, PercentOfSecond(time));
    }

    /// <summary>Lowers the number of bytes that a fetch may get to what its quota allows.</summary>
    public int LimitFetch(Request request, int maxBytes) =>
        !_quotas.IsUsed || IsExempt(request) ? maxBytes : _quotas.LimitFetch(User, request.ClientId, maxBytes);

    /// <summary>
    /// Counts partitions that a client wants to create or delete. Raises the request's pause if the quota is exceeded. Any thread.
    /// </summary>
    /// <param name="request">The request.</param>
    /// <param name="topics">The topics of the request.</param>
    /// <param name="partitionsOf">How many partitions of a topic would change; 0 if the change fails for another reason.</param>
    /// <param name="strictSince">The first version with THROTTLING_QUOTA_EXCEEDED. Older ones are carried out.</param>
    /// <returns>The topics that may change now, and those that get THROTTLING_QUOTA_EXCEEDED.</returns>
    public (IReadOnlyList<T> Allowed, IReadOnlyList<T> Refused) CountChanges<T>(
        Request request, IReadOnlyList<T> topics, Func<T, int> partitionsOf, short strictSince)
    {
        if (!_quotas.IsUsed || IsExempt(request)) return (topics, []);
        bool isStrict = request.Version >= strictSince;
        List<T> allowed = [];
        List<T> refused = [];
        foreach (T topic in topics)
        {
            int partitions = partitionsOf(topic);
            long pause = partitions <= 0 ? 0 : _quotas.CountMutations(User, request.ClientId, partitions, isStrict);
            request.PauseMs = Math.Max(request.PauseMs, pause);
            if (isStrict && pause > 0) refused.Add(topic);
            else allowed.Add(topic);
        }

        return (allowed, refused);
    }

    /// <summary>The unit of the quota request_percentage: 100 stands for one second of one thread.</summary>
    private static double PercentOfSecond(TimeSpan work) => 100 * work.TotalSeconds;

    /// <summary>Adds an amount to the client's use of a quota. Returns how long the client must pause, in milliseconds.</summary>
    private long CountForPause(Request request, string key, double amount) =>
        IsExempt(request) ? 0 : _quotas.RecordAndGetThrottleMs(key, User, request.ClientId, amount);

    /// <summary>
    /// The broker's own process has no quota. What another broker forwards was counted there. A client can pretend to be a broker only
    /// where brokers forward and ACLs are not checked.
    /// </summary>
    public bool IsExempt(Request request)
    {
        GatewayServices services = connection.Services;
        if (connection.Principal == InProcess.Principal) return true;
        if (!services.Settings.Forward) return false;
        return Forwarder.IsForwarded(request.ClientId) && connection.Listener.Name == services.Settings.InterBrokerListener
            && services.Access.Allows(
                connection.Client, AclOperation.ClusterAction, AclResourceType.Cluster, AclRule.ClusterName, isAudited: false);
    }
}
