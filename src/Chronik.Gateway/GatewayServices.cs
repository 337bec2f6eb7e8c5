using System.Net;
using Akka.Actor;
using Chronik.Broker;
using Chronik.Gateway.Access;
using Chronik.Gateway.FatalAnswers;
using Chronik.Gateway.Forwarding;
using Chronik.Gateway.Handlers;
using Chronik.Gateway.Logins;
using Chronik.Gateway.Network;
using Chronik.Gateway.Quotas;
using Chronik.Gateway.Shares;
using Chronik.Gateway.Telemetry;
using Chronik.Gateway.Tls;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Replication;
using Chronik.Security;
using Microsoft.Extensions.Logging;

namespace Chronik.Gateway;

/// <summary>Shared by all connections of a node. Thread-safe.</summary>
public sealed class GatewayServices
{
    /// <param name="buffers">For request bodies. Must be the node's own pool, because the node takes over the batches.</param>
    /// <param name="scheduler">Ends long polls.</param>
    /// <param name="audit">Gets each refused request; null: <paramref name="log"/> does.</param>
    public GatewayServices(
        IBrokerNode node, GatewaySettings settings, BufferPool buffers, IScheduler scheduler, GatewayMetrics metrics, ILogger log,
        TimeProvider time, ILogger? audit = null)
    {
        Node = node;
        Settings = settings;
        Buffers = buffers;
        Scheduler = scheduler;
        Metrics = metrics;
        Log = log;
        Time = time;
        Audit = new AuditLog(audit ?? log, time);
        Logins = new LoginLog(audit ?? log, time);
        FatalAnswers = new FatalAnswerLog(node, log, time);
        Access = new AccessControl(settings.Access, node, Audit);
        RequestMemory = new MemoryBudget(settings.Limits.EffectiveRequestMemory, BufferPool.BlockBytes(settings.Limits.MaxRequestBytes));
        Forwarding = new ForwardingShare((RequestMemory.Limit - BufferPool.BlockBytes(settings.Limits.MaxRequestBytes)) / 2);
        AnswerMemory = new AnswerMemory(
            settings.Limits.MaxAnswerMemory, settings.Limits.AnswerMemoryGrace, settings.Limits.RequestMemoryPatience, time);
        Sessions = new FetchSessions(settings.Limits, time);
        ShareSessions = new ShareSessions(settings.Limits);
        Quotas = new QuotaKeeper(this);
        metrics.Clients = Quotas;
        if (settings.ClientMetrics is { } collector) Telemetry = new ClientTelemetry(new MetricsCollector(collector, log, time), time);
        Apis = new ApiTable(this);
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

    /// <summary>Bytes of large decoded requests and of large unsent answers.</summary>
    public long AnswerBytesInUse => AnswerMemory.InUse;

    /// <summary>Gets who logged in, and who could not.</summary>
    internal LoginLog Logins { get; }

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
    internal ForwardingShare Forwarding { get; }

    /// <summary>For large decoded requests and large answers.</summary>
    internal AnswerMemory AnswerMemory { get; }

    internal FetchSessions Sessions { get; }

    /// <summary>The members of share groups that read here.</summary>
    internal ShareSessions ShareSessions { get; }

    /// <summary>Counts what clients use of their quotas.</summary>
    internal QuotaKeeper Quotas { get; }

    /// <summary>Takes metrics of clients; null without a collector.</summary>
    internal ClientTelemetry? Telemetry { get; }

    internal ApiTable Apis { get; }

    /// <summary>The present settings of a share group.</summary>
    internal ShareTerms ShareTermsOf(string groupId)
    {
        GroupConfig config = GroupConfigs.Parse(Node.Metadata, groupId, Node.Id, Node.Settings);
        return new ShareTerms
        {
            LockMs = config.ShareLockDurationMs,
            MaxDeliveries = config.ShareDeliveryCountLimit,
            MaxInFlight = config.SharePartitionMaxLocks,
            MayRenew = config.ShareAllowsRenewal,
            ReadsCommitted = config.ShareReadsCommitted,
        };
    }

    /// <summary>The credentials that logins are checked against.</summary>
    internal Users UsersAt(long nowMs) => new(Node.Metadata.Security, new LoginKeys(Node.ClusterId, Settings.Tokens?.Secret), nowMs);

    /// <summary>
    /// The brokers with the addresses that a client of <paramref name="connection"/> should use. Always contains this node. Contains
    /// unavailable brokers only with <paramref name="includeFenced"/>.
    /// </summary>
    internal List<BrokerAddress> BrokersFor(KafkaConnection connection, bool includeFenced = false)
    {
        MetadataImage image = Node.Metadata;
        List<BrokerAddress> brokers = new(Math.Max(1, image.Brokers.Count)) { SelfFor(connection) };
        foreach (BrokerImage broker in image.Brokers.Values)
        {
            if (broker.Id != Node.Id && (Serves(broker) || includeFenced) && AddressOf(broker, connection.Listener.Name) is { } address)
                brokers.Add(address);
        }

        brokers.Sort((a, b) => a.Id.Value.CompareTo(b.Id.Value));
        return brokers;
    }

    /// <summary>
    /// True when clients may be sent to this broker: it is this node, a live broker, or one that this node can reach.
    /// Clients never see the others.
    /// </summary>
    internal bool IsServing(NodeId id) =>
        id == Node.Id || (Node.Metadata.Brokers.TryGetValue(id, out BrokerImage? broker) && Serves(broker));

    /// <summary>
    /// Where clients send changes of the cluster. While no controller is known, that is this node, which waits for one and forwards the
    /// request: some clients give up when the response names no controller, or one that is not in the list of brokers.
    /// </summary>
    internal NodeId ControllerFor(KafkaConnection connection) =>
        Node.Controller is { IsSome: true } known && Find(known, connection) is not null ? known : Node.Id;

    /// <summary>
    /// The address at which a client of <paramref name="connection"/> reaches a broker; null for an unknown or unavailable broker, and for
    /// one without the client's listener.
    /// </summary>
    internal BrokerAddress? Find(NodeId id, KafkaConnection connection)
    {
        if (id == Node.Id) return SelfFor(connection);
        return Node.Metadata.Brokers.TryGetValue(id, out BrokerImage? broker) && Serves(broker)
            ? AddressOf(broker, connection.Listener.Name)
            : null;
    }

    /// <summary>Where this node reaches another one to forward requests; null when it is not known, or does not listen there.</summary>
    internal BrokerAddress? FindForForwarding(NodeId id) =>
        Node.Metadata.Brokers.TryGetValue(id, out BrokerImage? broker) && Serves(broker)
            ? AddressOf(broker, Settings.InterBrokerListener)
            : null;

    /// <summary>The brokers that clients of a listener cannot reach, because these do not have it; null when there are none.</summary>
    internal HashSet<NodeId>? BrokersWithout(ListenerInfo listener)
    {
        HashSet<NodeId>? without = null;
        foreach (BrokerImage broker in Node.Metadata.Brokers.Values)
            if (broker.Id != Node.Id && broker.EndpointOf(listener.Name) is null) (without ??= []).Add(broker.Id);
        return without;
    }

    // Without a controller, IsLive may be outdated. A client of a node that is cut off must still find the other nodes.
    private bool Serves(BrokerImage broker) => broker.IsLive || Node.IsReachable(broker.Id);

    private static BrokerAddress? AddressOf(BrokerImage broker, string listener) => broker.EndpointOf(listener) is { } endpoint
        ? new BrokerAddress(broker.Id, endpoint.Host, endpoint.Port, broker.Rack ?? broker.DataCenter) { IsFenced = !broker.IsLive }
        : null;

    // Without a configured address, use the one that the client has reached: it works for this client.
    private BrokerAddress SelfFor(KafkaConnection connection)
    {
        IPEndPoint? reached = connection.Local as IPEndPoint;
        IPAddress? address = reached?.Address is { IsIPv4MappedToIPv6: true } mapped ? mapped.MapToIPv4() : reached?.Address;
        (string? host, int? port) = Settings.AdvertisedBy(connection.Listener);
        return new BrokerAddress(
            Node.Id,
            host ?? address?.ToString() ?? "localhost",
            port ?? reached?.Port ?? 0,
            Settings.Rack ?? Settings.DataCenter);
    }
}

/// <summary>The address of a broker, as a client should use it.</summary>
/// <param name="Rack">The rack, or the data centre when the broker has no rack; may be null.</param>
internal readonly record struct BrokerAddress(NodeId Id, string Host, int Port, string? Rack)
{
    /// <summary>True when the controller could not reach the broker.</summary>
    public bool IsFenced { get; init; }
}
