using Akka.Actor;
using Chronik.Broker;
using Chronik.Broker.Coordinators;
using Chronik.Broker.Fitness;
using Chronik.Broker.Schedules;
using Chronik.Broker.Schemas;
using Chronik.Gateway.Access;
using Chronik.Gateway.FatalAnswers;
using Chronik.Gateway.Memory;
using Chronik.Gateway.Queues;
using Chronik.Gateway.Sessions;
using Chronik.Gateway.Tls;
using Chronik.Model;
using Chronik.Security;
using Microsoft.Extensions.Logging;

namespace Chronik.Gateway;

/// <summary>Shared by all connections of a node. Thread-safe.</summary>
internal sealed class GatewayServices
{
    private long _lastConnectionId;

    /// <param name="buffers">For request bodies. Must be the node's own pool, because the node takes over the batches.</param>
    /// <param name="scheduler">Ends long polls.</param>
    /// <param name="audit">Gets each refused request; null: <paramref name="log"/> does.</param>
    public GatewayServices(
        IBrokerNode node, GatewaySettings settings, BufferPool buffers, IScheduler scheduler, GatewayMetrics metrics, ILogger log,
        TimeProvider time, ILogger? audit = null)
    {
        Node = node;
        Settings = settings;
        Steps = (node as ChronikNode)?.Steps ?? new RunningSteps();
        Buffers = buffers;
        Scheduler = scheduler;
        Metrics = metrics;
        Log = log;
        Time = time;
        Audit = new AuditLog(audit ?? log, time);
        LoginLog = new LoginLog(audit ?? log, time);
        FatalAnswers = new FatalAnswerLog(node, log, time);
        Access = new AccessControl(settings.Access, node, Audit);

        // The request memory has a reserve for one request of the largest size. Forwarded requests may hold half of the rest.
        RequestMemory = new MemoryBudget(settings.Limits.EffectiveRequestMemory, BufferPool.BlockBytes(settings.Limits.MaxRequestBytes));
        ForwardingBudget = new ForwardingBudget((RequestMemory.Limit - BufferPool.BlockBytes(settings.Limits.MaxRequestBytes)) / 2);
        AnswerMemory = new MemoryBudget(settings.Limits.MaxAnswerMemory, reserve: settings.Limits.LargestAnswerBytes);
        Sessions = new FetchSessions(settings.Limits, time);
        ShareSessions = new ShareSessions(settings.Limits);
        ShareDispatchers = new ShareDispatchers(settings.Limits, time);
        Quotas = new QuotaManager(node, time);
        metrics.Clients = Quotas;
    }

    public IBrokerNode Node { get; }

    public GatewaySettings Settings { get; }

    public GatewayLimits Limits => Settings.Limits;

    public GatewayMetrics Metrics { get; }

    /// <summary>Knows what clients may do.</summary>
    public AccessControl Access { get; init; }

    /// <summary>Gets each refused request.</summary>
    public AuditLog Audit { get; }

    /// <summary>
    /// Called for each request that was answered or that ended its connection, on the connection's thread. Returns false to withhold the
    /// answer, which closes the connection.
    /// </summary>
    public Func<AnsweredRequest, bool>? Answered { get; init; }

    /// <summary>Encrypts forwarded requests; null: they travel in plain text.</summary>
    public TlsClient? ForwardingTls { get; init; }

    /// <summary>Bytes of requests that are arriving or not answered yet.</summary>
    public long RequestBytesInUse => RequestMemory.InUse;

    public long RequestBytesLimit => RequestMemory.Limit;

    /// <summary>Bytes of decoded requests, and of answers that are not sent yet.</summary>
    public long AnswerBytesInUse => AnswerMemory.InUse;

    /// <summary>Null for a node that cannot check schemas. Topics that demand them then take no records.</summary>
    internal Lazy<NodeSchemas>? Schemas => (Node as ChronikNode)?.Schemas;

    internal ScheduleIds? Schedules => (Node as ChronikNode)?.Schedules;

    internal OrderedQueues? OrderedQueues => (Node as ChronikNode)?.OrderedQueues;

    /// <summary>Shows the node a connection that is blocked, such as by a read that hangs.</summary>
    internal RunningSteps Steps { get; }

    /// <summary>Gets who logged in, and who could not.</summary>
    internal LoginLog LoginLog { get; }

    /// <summary>Gets the answers that end a producer or a group member.</summary>
    internal FatalAnswerLog FatalAnswers { get; }

    /// <summary>For request bodies.</summary>
    internal BufferPool Buffers { get; }

    /// <summary>Ends long polls.</summary>
    internal IScheduler Scheduler { get; }

    internal ILogger Log { get; }

    internal TimeProvider Time { get; }

    internal MemoryBudget RequestMemory { get; }

    /// <summary>The share of <see cref="RequestMemory"/> for forwarded requests.</summary>
    internal ForwardingBudget ForwardingBudget { get; }

    /// <summary>For decoded requests and for answers.</summary>
    internal MemoryBudget AnswerMemory { get; }

    /// <summary>For long requests before a login. They have their own memory, so that strangers cannot take that of clients.</summary>
    internal MemoryBudget LoginMemory { get; } = new(GatewayLimits.LoginMemory, reserve: GatewayLimits.LoginRequestBytes);

    internal FetchSessions Sessions { get; }

    /// <summary>The members of share groups that read here.</summary>
    internal ShareSessions ShareSessions { get; }

    internal ShareDispatchers ShareDispatchers { get; }

    /// <summary>Counts what clients use of their quotas.</summary>
    internal QuotaManager Quotas { get; }

    internal long NextConnectionId() => Interlocked.Increment(ref _lastConnectionId);

    /// <summary>The credentials that logins are checked against.</summary>
    internal Users UsersAt(long nowMs) => new(Node.Metadata.Security, new LoginKeys(Node.ClusterId, Settings.Tokens?.Secret), nowMs);
}
