using System.Diagnostics;
using System.Globalization;
using System.Net;
using Akka.Actor;
using Chronik.Broker;
using Chronik.Broker.Fitness;
using Chronik.Broker.Operations;
using Chronik.Broker.Partitions;
using Chronik.Broker.Schemas;
using Chronik.Broker.Tls;
using Chronik.Broker.Transport;
using Chronik.Gateway;
using Chronik.Gateway.Access;
using Chronik.Gateway.Tls;
using Chronik.Groups;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.ObjectStore;
using Chronik.Protocol.Clients;
using Chronik.Server.Configuration;
using Chronik.Server.Discovery;
using Chronik.Server.Endpoints;
using Chronik.Server.Hosting;
using Chronik.Server.Logging;
using Chronik.Server.Resources;
using Chronik.Storage;
using Chronik.WebConsole;
using Microsoft.AspNetCore.Connections;

namespace Chronik.Server;

/// <summary>One broker within this process. The executable runs one; tests and applications can run more.</summary>
/// <remarks>
/// A start that fails leaves no traces: the host binds its ports first. Then it opens the storage, which refuses a folder that is locked or
/// belongs to another node before it writes anything. Kafka clients that connect meanwhile wait; health is served from the beginning.
/// A stop first transfers this node's leaderships, while clients are still connected. Then it closes client connections, stops the actors
/// (CoordinatedShutdown) and closes the storage.
/// </remarks>
public sealed class ChronikHost : IAsyncDisposable
{
    private const int BallastBytes = (16 << 20) + TailWriter.DefaultBytes; // For some thousand elections on a full disk, and all tails.

    private const string RemovedText = "this node was removed from its cluster";

    /// <summary>Only for tests of upgrades: with the value 1, the process speaks, writes and reads like the first version.</summary>
    private const string NewestLevelVariable = "CHRONIK_TEST_MAX_LEVEL";

    private readonly ChronikOptions _options;
    private readonly HostParts _parts;
    private readonly OpenFiles _files;
    private readonly ILogger _log;
    private readonly WaitingClients _clients;
    private readonly HostPorts _ports;
    private readonly HostStop _stop;
    private readonly WatchedDisk _disk;
    private readonly NodeEndpoints _endpoints;
    private readonly HostHttp _http;
    private readonly BufferPool _buffers = new();
    private readonly TaskCompletionSource _ready = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource<NodeMetrics?> _metricsBuilt = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Lock _stoppingLock = new();
    private readonly NodeMeters _meters = new();
    private readonly GatewayMetrics _gatewayMetrics;
    private volatile NodeMetrics? _metrics;
    private volatile NodeConsole? _console;
    private readonly CancellationTokenSource _backgroundWork = new();
    private NodeStorage? _storage;
    private IObjectStore? _objectStore;
    private ChronikNode? _node;
    private Task? _stopping;

    private ChronikHost(ChronikOptions options, TextWriter progress, HostParts parts, OpenFiles files, int maxFrameBytes)
    {
        _parts = parts;
        _files = files;
        // Two nodes of one process may get the same options, but each needs its own account of memory.
        _options = options with { Groups = options.Groups with { Memory = new GroupMemory(options.Groups.Memory.MaxBytes) } };
        LineLoggerProvider logs = new(progress, options);
        _log = logs.CreateLogger("chronik");
        _clients = new WaitingClients(options, files, _log);
        DiskWatch watch = new(parts.StopTime);
        _disk = new WatchedDisk(parts.Disk, watch);
        _stop = new HostStop(_log, watch);
        _endpoints = new NodeEndpoints(options);
        _endpoints.RequireProtected();
        _ports = new HostPorts(_options, maxFrameBytes, logs, files, _clients);
        AuditLog audit = new(logs.CreateLogger(AuditLog.Category), parts.Time);
        _http = new HostHttp(this, options, _endpoints, audit, _log, _ports.App.Services);
        _ports.App.Run(_http.RespondAsync);
        _gatewayMetrics = new GatewayMetrics(_meters);
    }

    /// <summary>Completes when the node serves clients; fails when it cannot start.</summary>
    public Task Ready => _ready.Task;

    /// <summary>Completes when the node has stopped, whether <see cref="StopAsync"/> was called or it stopped by itself.</summary>
    public Task Ended => _ended.Task;

    /// <summary>Where Kafka clients connect. Port 0 in the options is replaced by the port that was chosen.</summary>
    public IReadOnlyList<IPEndPoint> KafkaEndpoints => _ports.Kafka;

    /// <summary>The address of health, metrics and the console.</summary>
    public Uri HttpAddress => new(_ports.UrlOf(_options.Http));

    /// <summary>The address of the schema registry (schema.registry.url); null without <c>chronik.registry</c>.</summary>
    public Uri? RegistryAddress => _options.Registry is { } port ? new Uri(_ports.UrlOf(port)) : null;

    /// <summary>The port for other nodes, with port 0 replaced by the port that was chosen; null for a node without a cluster.</summary>
    public int? AkkaPort =>
        _options.Cluster is null ? null : ((ExtendedActorSystem)Actors).Provider.DefaultAddress.Port;

    /// <summary>The node; null until the storage is open.</summary>
    internal IBrokerNode? Node => _node;

    /// <summary>The line that the executable prints once it serves clients.</summary>
    public string ReadyLine
    {
        get
        {
            string age = (DateTime.Now - Process.GetCurrentProcess().StartTime).TotalSeconds.ToString("0.0", CultureInfo.InvariantCulture);
            string cluster = _options.Cluster is { } joined
                ? $", cluster {_node!.ClusterId} with {_node.LiveBrokers} nodes at {joined.Listener.Endpoint.Address}:{AkkaPort}"
                : "";
            string registry = _options.Registry is { } port ? $", registry {_ports.UrlOf(port)}" : "";
            return $"chronik ready: kafka {string.Join(',', KafkaEndpoints)}, http {HttpAddress.ToString().TrimEnd('/')}{registry}"
                + $"{cluster}, data {_options.Storage.DataDirectory} ({age} s)";
        }
    }

    /// <summary>
    /// Starts a node. Returns once its ports are bound and its storage is open; <see cref="Ready"/> completes when it serves clients.
    /// </summary>
    /// <param name="options">The node's configuration.</param>
    /// <param name="progress">Receives the log, one line for each event.</param>
    /// <exception cref="ChronikStartException">A port or the data folder is not available. Nothing was changed on disk.</exception>
    public static Task<ChronikHost> StartAsync(ChronikOptions options, TextWriter progress) =>
        StartAsync(options, progress, new HostParts());

    internal static Task<ChronikHost> StartAsync(ChronikOptions options, TextWriter progress, IDisk disk, int? openFiles = null) =>
        StartAsync(options, progress, new HostParts { Disk = disk, OpenFiles = openFiles });

    internal static async Task<ChronikHost> StartAsync(ChronikOptions options, TextWriter progress, HostParts parts)
    {
        if (SuperUsers.WhyNoneEver(options, parts) is { } lockedOut) throw new ChronikStartException(lockedOut);
        OpenFiles files = new(parts.OpenFiles ?? OpenFileLimit.OfProcess(), parts.Disk);
        DataFolder.RequireReadable(options.Storage.DataDirectory);
        files.RequireEnoughFor(options.Storage.DataDirectory);
        ChronikOptions fitting = MemoryLimits.Fit(options, GC.GetGCMemoryInfo().TotalAvailableMemoryBytes, out string? memoryWarning);

        // A frame between nodes must hold the largest request or the largest delivery, with 1 MiB to spare.
        int deliveryBytes = Math.Min(options.Gateway.Limits.MaxRequestBytes, DeliveryRouter.BatchBytesMax);
        int frameBytes = Math.Max(options.Gateway.Limits.MaxRequestBytes, DeliveryRouter.CallBytes(deliveryBytes)) + (1 << 20);
        fitting = fitting with { Partitions = fitting.Partitions with { DeliveryBytes = deliveryBytes } };
        ChronikHost host = new(fitting, progress, parts, files, frameBytes);
        if (memoryWarning is not null) host._log.LogLine(LogLevel.Warning, memoryWarning);
        foreach (string warning in options.Warnings) host._log.LogLine(LogLevel.Warning, warning);
        foreach (BearerKeys keys in options.BearerKeys)
            _ = keys.RefreshAsync((level, line) => host._log.LogLine(level, line), host._backgroundWork.Token);
        try
        {
            await host._ports.BindAsync().ConfigureAwait(false);
            host.OpenStorage();
            foreach (string row in host._endpoints.Table) host._log.LogLine(LogLevel.Information, row);
            foreach (string warning in host._endpoints.Warnings) host._log.LogLine(LogLevel.Warning, warning);
            host.StartNode();
            return host;
        }
        catch
        {
            await host.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    /// <summary>
    /// Transfers this node's leaderships, stops serving clients, then stops the actors and closes the storage. Usually takes less than
    /// 2 s; some seconds more if other nodes take over, or if the disk or the object store is slow. Acknowledged records are on disk even
    /// if this is never called. If the disk hangs, this returns after about 20 s, and the data folder stays locked until the disk answers.
    /// </summary>
    public Task StopAsync()
    {
        lock (_stoppingLock) return _stopping ??= StopOnceAsync();
    }

    /// <summary>Stops the node if it is still running.</summary>
    public async ValueTask DisposeAsync() => await StopAsync().ConfigureAwait(false);

    /// <summary>Stops the node without transferring its leaderships, as if its process were killed.</summary>
    internal Task AbandonAsync()
    {
        _node?.Abandon();
        return StopAsync();
    }

    /// <summary>
    /// Serves an in-process Kafka connection until it ends. Its client may do everything, and is told the addresses of the inter-broker
    /// listener.
    /// </summary>
    internal Task ServeAsync(ConnectionContext connection)
    {
        // A single broker may have no listener for other brokers. Metadata for such a listener would name no leader.
        Listener listener =
            _options.Kafka.FirstOrDefault(kafka => kafka.Info.Name == _options.Gateway.InterBrokerListener) ?? _options.Kafka[0];
        connection.Features.Set(InProcess.Feature);
        connection.Features.Set(new ListenerInfo(listener.Info.Name, ListenerProtocol.Plaintext));
        return _clients.ServeAsync(connection);
    }

    /// <summary>
    /// Serves an in-process connection with the permissions of a user of the console. Prefers a listener that all brokers have, so that the
    /// metadata names them all.
    /// </summary>
    internal Task ServeAsync(ConnectionContext connection, Security.Client caller)
    {
        string[] names = [.. _options.Kafka.Select(listener => listener.Info.Name)];
        string? onAllBrokers = Array.Find(names, name => _node!.Metadata.Brokers.Values.All(broker => broker.EndpointOf(name) is not null));
        connection.Features.Set(InProcess.For(caller));
        connection.Features.Set(new ListenerInfo(onAllBrokers ?? names[0], ListenerProtocol.Plaintext));
        return _clients.ServeAsync(connection);
    }

    /// <summary>Encrypts connections to other brokers; null: they are plain.</summary>
    internal TlsClient? InterBrokerTls
    {
        get
        {
            Listener? listener = _options.Kafka.FirstOrDefault(kafka => kafka.Info.Name == _options.Gateway.InterBrokerListener);
            return listener?.Tls is { } settings ? new TlsClient(_ports.Certificates.Of(listener)!, settings) : null;
        }
    }

    /// <summary>How this node logs in on other brokers; null: it does not.</summary>
    internal SaslCredentials? InterBrokerLogin => _options.Gateway.InterBrokerLogin;

    /// <inheritdoc cref="HostStop.WasGivenUp"/>
    internal bool WasStopGivenUp => _stop.WasGivenUp;

    /// <summary>The nodes that a test has cut off from this one.</summary>
    internal BrokenLinks BrokenLinks => BrokenLinks.Of(Actors);

    /// <summary>Tells the node that a test has set its clock ahead.</summary>
    internal void OnClockAdvanced() => _node?.NoteTime();

    /// <summary>Null if the node has caught up since its start. Ask only a node that is ready.</summary>
    internal Task<string?> WhyNotCaughtUpAsync() => _node!.CatchUp.WhyNotAsync();

    /// <summary>Null until the node is ready. The metrics are built right after that; the result is null for a node without them.</summary>
    internal Task<NodeMetrics?>? Metrics => _ready.Task.IsCompletedSuccessfully ? _metricsBuilt.Task : null;

    /// <summary>Null until the storage is open.</summary>
    internal ClusterOperator? Operator => _node?.Operator;

    /// <summary>How many of this node's replicas know a leader, and how many replicas there are.</summary>
    internal (int Led, int All) Progress => _node?.Progress ?? default;

    /// <summary>Tells a person where the console is. A browser cannot open the address that stands for all interfaces.</summary>
    internal string ConsoleLine =>
        $"Console: {(HttpAddress.Host is "0.0.0.0" or "[::]" ? new UriBuilder(HttpAddress) { Host = "localhost" }.Uri : HttpAddress)}";

    internal void LogConsoleLine() => _log.LogLine(LogLevel.Information, ConsoleLine);

    /// <summary>Null until the node is ready.</summary>
    internal NodeSchemas? Schemas => _ready.Task.IsCompletedSuccessfully ? _node!.Schemas.Value : null;

    /// <summary>Null while the node is starting.</summary>
    internal NodeConsole? Console => _console;

    /// <summary>A problem of a node that serves clients, such as a full disk; null if there is none.</summary>
    internal string? ServingProblemText => ServingProblem?.Text;

    private NodeProblem? ServingProblem
    {
        get
        {
            if (_storage is { HasRoom: false } storage)
                return new($"produce is refused: {storage.FreeBytes} bytes free, "
                    + $"chronik.storage.reserve-bytes = {_options.Storage.ReserveBytes}");
            if (_node?.Fitness is { Reason: not UnfitReason.Demoted, Problem: { } illness }) return new(illness);
            if (_node?.Progress is var (led, all) && led < all)
                return new($"{all - led} of {all} partitions have no leader", NodeProblem.Leaderless);
            string? expiry = Certificates.Select(certificate => certificate.Remark).FirstOrDefault(remark => remark is not null);
            if (expiry is not null) return new(expiry);
            bool admitsAnyNode = _endpoints.Nodes is { NeedsProof: false, Warning: not null };
            if (admitsAnyNode) return new($"anybody can join as a node: {_endpoints.NodesAdvice}");
            return _node?.Fitness.Problem is { } demotion ? new(demotion) : null; // Last, as it may last long, and must hide nothing.
        }
    }

    /// <summary>Why the node does not serve clients; null when it does.</summary>
    internal string? WhyNotReady => ReadinessProblem?.Text;

    private NodeProblem? ReadinessProblem
    {
        get
        {
            if (_node is { Left.IsCompleted: true }) return new(RemovedText);
            if (_stopping is not null) return new("the node is stopping");
            if (_node is not { } node || _storage is not { } storage) return new("the storage is being opened");
            if (storage.Failure is { } failure) return new($"the storage failed: {failure.Message}");

            // Any other unfit node still serves what no other can, so a load balancer must keep it. That includes one
            // whose writes wait for space: clients must reach it to delete topics.
            if (node.Fitness is { IsStalled: true, Problem: { } stall } && storage.Wal.Shortage is null) return new(stall);
            if (node.ClusterProblem is { } problem) return new(problem, NodeProblem.NoController);
            if (_ready.Task.IsCompletedSuccessfully) return null; // Also on a full disk: consumers still need an address to connect to.
            if (storage.Identity.NeedsMigration) return new("waiting for other nodes of this version, to migrate the data directory");
            (int led, int all) = node.Progress;
            return new(storage.Identity.IsFormed ? $"{led} of {all} partitions are ready" : "waiting for other nodes to form a cluster");
        }
    }

    /// <summary>The certificates of the ports; none without TLS.</summary>
    internal IReadOnlyCollection<CertificateStore> Certificates => _ports.Certificates.All;

    internal ActorSystem Actors => _ports.App.Services.GetRequiredService<ActorSystem>();

    private static int NewestLevel =>
        int.TryParse(Environment.GetEnvironmentVariable(NewestLevelVariable), CultureInfo.InvariantCulture, out int level)
            ? level
            : FeatureLevel.Newest;

    private void OpenStorage()
    {
        StorageOptions options = _options.Storage with
        {
            NewestLevel = NewestLevel,
            Meters = _meters,
            BallastBytes = BallastBytes,
            MaxOpenFiles = () => _files.ForStorage(_gatewayMetrics.Connections),
        };
        _storage = HostStorage.Open(_options, options, _disk, _parts.Time, _buffers, _log);
    }

    /// <summary>
    /// The host that other brokers send clients to. A broker that listens on all addresses advertises the one where other nodes reach it.
    /// </summary>
    private string HostFor(IPAddress bound, ActorSystem system)
    {
        string? akkaHost = _options.Cluster is null ? null : ((ExtendedActorSystem)system).Provider.DefaultAddress.Host;
        if (akkaHost is null) return bound.ToString();
        if (bound.Equals(IPAddress.Any) || bound.Equals(IPAddress.IPv6Any)) return akkaHost;
        bool isAkkaLoopback =
            akkaHost == "localhost" || (IPAddress.TryParse(akkaHost, out IPAddress? address) && IPAddress.IsLoopback(address));
        if (IPAddress.IsLoopback(bound) && !isAkkaLoopback)
            _log.LogLine(
                LogLevel.Warning,
                $"chronik.kafka.listeners = {bound}: only clients on this machine reach this broker, but others send all clients to it");
        return bound.ToString();
    }

    private void StartNode()
    {
        ActorSystem system = Actors;
        IEnumerable<BrokerEndpoint> endpoints = _options.Kafka.Zip(KafkaEndpoints, (listener, boundEndpoint) =>
        {
            (string? host, int? port) = _options.Gateway.AdvertisedBy(listener.Info);
            return new BrokerEndpoint(listener.Info.Name, host ?? HostFor(boundEndpoint.Address, system), port ?? boundEndpoint.Port);
        });
        _node = ChronikNode.Start(system, _storage!, _buffers, _parts.Time, _options.Storage.DataDirectory, new ChronikNodeOptions
        {
            Endpoints = [.. endpoints],
            Rack = _options.Gateway.Rack,
            DataCenter = _options.Gateway.DataCenter,
            Settings = _options.Broker,
            Authorizer = _options.Gateway.Access is { Mode: AccessMode.On } acls ? new(acls.SuperUsers, acls.AllowsUnprotected) : null,
            Limits = _options.Partitions,
            GroupLimits = _options.Groups,
            ElectionTimeout = _options.ElectionTimeout,
            Balances = _options.Balances,
            ServesSavedMetadata = _options.Gateway.Access.Mode != AccessMode.On && !_options.Kafka.Any(port => port.Info.HasLogin),
            FirstUsers = () =>
            [
                .. FirstAdmin.Credentials(_options.AdminPasswordFile),
                .. _parts.Users.SelectMany(user => FirstAdmin.CredentialsOf(user.Key, user.Value)),
            ],
            NewestLevel = NewestLevel,
            ObjectStore = OpenObjectStore(),
            Cluster = _options.Cluster is { } cluster
                ? new ClusterOptions
                {
                    BootstrapExpect = cluster.BootstrapExpect,
                    Seeds = cluster.Seeds,
                    Discovers = cluster.Discovery is not null,
                    HasFixedPort = cluster.Listener.Endpoint.Port != 0,
                    Progress = line => _log.LogLine(LogLevel.Information, line),
                }
                : null,
        });
        if (_options.Cluster is { Discovery: { } discovery })
        {
            NodeDiscovery nodes = new(
                discovery, _options.Cluster.Seeds.Count > 0, new SrvLookup(discovery).AskAsync, _node.Meet, _log, TimeProvider.System);
            _ = nodes.RunAsync(_backgroundWork.Token);
        }

        _console = StartConsole(_node);
        _ = AdmitClientsAsync(system, _node);
        _ = StopWhenRefusedAsync(_node);
        _ = StopWhenLeftAsync(_node);
    }

    private ObjectStoreOptions? OpenObjectStore()
    {
        if (_options.ObjectStore is not { } settings) return null;
        _objectStore = StoreLocation.Open(settings.Location);
        return new ObjectStoreOptions(_objectStore)
        {
            UploadInterval = settings.UploadInterval,
            CacheBytes = settings.CacheBytes,
            KeepDeleted = settings.KeepDeleted,
            Transfers = settings.Transfers,
            TransferBytes = settings.TransferBytes,
            FlushTimeout = settings.FlushTimeout,
            MaxPointDelay = settings.MaxPointDelay,
        };
    }

    private NodeConsole StartConsole(ChronikNode node) => new(new ConsoleHost
    {
        Node = node,
        Storage = _storage!,
        GatewayMetrics = _gatewayMetrics,
        Access = _options.Gateway.Access,
        SearchLimits = _options.Searches,
        HasTls = _options.Http.Tls is not null,
        Endpoints =
        [
            .. _endpoints.All.Select(endpoint =>
                new EntranceRow(endpoint.Name, endpoint.Port.Text, endpoint.IsEncrypted, endpoint.Admits, endpoint.Warning)),
        ],
        Certificates = Certificates,
        Problem = () => ReadinessProblem ?? ServingProblem,
        Connect = ConnectConsole,
        RegisterSchema = _http.RegisterSchema,
        Ended = Ended,
    });

    private (Stream Requests, Stream Answers) ConnectConsole(Security.Client caller)
    {
        InProcessConnection opened =
            InProcessConnection.Open(connection => ServeAsync(connection, caller), Ended, ConsoleConnector.ClientId);
        return (opened.Requests, opened.Answers);
    }

    private async Task AdmitClientsAsync(ActorSystem system, ChronikNode node)
    {
        try
        {
            await node.Ready.ConfigureAwait(false);
            await SuperUsers.RequireAsync(_options, node).ConfigureAwait(false);
            IServiceProvider provider = _ports.App.Services;
            ILoggerFactory logs = provider.GetRequiredService<ILoggerFactory>();
            GatewayServices services = new(
                node, _options.Gateway, _buffers, system.Scheduler, _gatewayMetrics, logs.CreateLogger("Chronik.Gateway"), _parts.Time,
                logs.CreateLogger(AuditLog.Category))
            {
                Answered = _parts.Answered,
                ForwardingTls = InterBrokerTls,
            };
            _http.OnNodeReady(services);
            IActorRef connections = await node.ActorOfAsync(ConnectionsActor.Props(services), "connections").ConfigureAwait(false);
            _clients.Admit(new KafkaConnectionHandler(services, connections, () => _files.ForClients, _files.Limit));
            _ready.TrySetResult();
            _log.LogLine(LogLevel.Information, $"ready: version {typeof(ChronikHost).Assembly.GetName().Version?.ToString(3)}");

            // The metrics come last, because building them takes 0.1 s. Requests for /metrics wait for that, and Kafka clients do not.
            lock (_stoppingLock)
            {
                // A host that is stopping would never dispose the metrics.
                if (_stopping is null && _parts.HasMetrics)
                    _metrics = new NodeMetrics(new MeasuredParts(this, node, _storage!, services, _buffers), _options, system, provider);
            }
        }
        catch (Exception e)
        {
            if (_ready.Task.IsCompletedSuccessfully) _log.LogLine(LogLevel.Error, "this node has no metrics", e);
            _ready.TrySetException(new ChronikStartException($"the node cannot serve: {e.Message}", e));
        }

        _metricsBuilt.SetResult(_metrics);
    }

    /// <summary>Stops a node that the cluster refuses, and fails <see cref="Ready"/> with the reason.</summary>
    private async Task StopWhenRefusedAsync(ChronikNode node)
    {
        ChronikStartException refused = new($"the node cannot serve: {await node.Refused.ConfigureAwait(false)}");
        _ready.TrySetException(refused);
        await StopAsync().ConfigureAwait(false);
        _ended.TrySetException(refused);
    }

    /// <summary>Stops the node when an operator removes it from the cluster.</summary>
    private async Task StopWhenLeftAsync(ChronikNode node)
    {
        await node.Left.ConfigureAwait(false);
        _log.LogLine(LogLevel.Warning, $"{RemovedText}, and stops");
        await StopAsync().ConfigureAwait(false);
    }

    private async Task StopOnceAsync()
    {
        await _stop.RunAsync(StopPartsAsync).ConfigureAwait(false);
        _ready.TrySetException(new ChronikStartException("the node was stopped before it could serve"));

        // For a node that the cluster has refused, StopWhenRefusedAsync fails Ended with the reason.
        if (_node?.Refused.IsCompleted != true) _ended.TrySetResult();
    }

    private async Task StopPartsAsync()
    {
        await _backgroundWork.CancelAsync().ConfigureAwait(false);
        StopFlush flush = new(_ready.Task.IsCompletedSuccessfully ? _node : null, _options.ObjectStore, _log);
        await _stop.AttemptAsync(flush.BeginAsync).ConfigureAwait(false); // The other nodes may be about to stop, too.
        // Without a cluster, no other node can take over.
        if (_node is { Refused.IsCompleted: false } node && _options.Cluster is not null)
            await _stop.AttemptAsync(() => _stop.TransferLeadershipsAsync(node)).ConfigureAwait(false);

        _clients.Dismiss();
        _console?.Dispose();
        await _stop.AttemptAsync(() => _stop.StopServingAsync(_ports.App, _node is null ? null : Actors, flush)).ConfigureAwait(false);
        _ports.Certificates.Dispose();
        _storage?.Dispose();
        _objectStore?.Dispose();
        if (_node is not null) _log.LogLine(LogLevel.Information, "stopped");
        _metrics?.Dispose();
        _gatewayMetrics.Dispose();
    }
}
