using System.Collections.Immutable;
using Akka.Actor;
using Akka.Event;
using Chronik.Broker.Backup;
using Chronik.Broker.Bootstrap;
using Chronik.Broker.Controller;
using Chronik.Broker.Coordinators;
using Chronik.Broker.Fitness;
using Chronik.Broker.Leadership;
using Chronik.Broker.Liveness;
using Chronik.Broker.ObjectStore;
using Chronik.Broker.Operations;
using Chronik.Broker.Partitions;
using Chronik.Broker.Restarts;
using Chronik.Broker.Schedules;
using Chronik.Broker.Schemas;
using Chronik.Broker.Transport;
using Chronik.Groups;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Storage;
using Chronik.Transactions;

namespace Chronik.Broker;

/// <summary>The parts of a node that are not actors.</summary>
internal sealed class NodeParts : IDisposable
{
    private const int TimeoutsUntilControllerIsMissing = 6; // An election may take several rounds.

    private readonly TaskCompletionSource<NodeActors> _actors = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource<string> _refused = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _left = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly NodeStorage _storage;
    private readonly string _dataDirectory;
    private readonly PeerRegistry _others = new();
    private readonly RegisterBroker _registration;
    private readonly ControllerSetup _controller;
    private readonly TopicSource _topics;
    private readonly SchemaLog _schemaLog;
    private readonly SyncCheck _sync;
    private readonly FitnessMonitor _fitness;
    private readonly (MetadataImage Image, KafkaOffset End)? _unmigrated; // The stored metadata, if the directory needs a migration.

    public NodeParts(
        ActorSystem system, NodeStorage storage, BufferPool buffers, TimeProvider time, string dataDirectory, ChronikNodeOptions options)
    {
        _storage = storage;
        _dataDirectory = dataDirectory;
        Settings = options.Settings;
        if (storage.Identity.NeedsMigration) _unmigrated = MetadataLog.StoredImage(storage);
        NodeIdentity identity = storage.Identity;
        LivenessOptions liveness = new(options.ElectionTimeout);
        Ticker ticker = new(time, liveness);
        TimeProvider machine = (time as ClusterClock)?.Machine ?? time;
        PeerHub peers = new(identity.NodeId, identity.DirectoryId, time, buffers, new PeerOptions
        {
            Liveness = liveness,
            Timeouts = new ElectionTimeouts(
                options.ElectionTimeout, LivenessOptions.Default.ElectionTimeout, storage.ElectionTimeout, time,
                text => Logging.GetLogger(system, typeof(PeerHub)).Warning(text)),
            HasPingThread = machine == BootTime.Instance || machine == TimeProvider.System,
            IsCrowded = () => ticker.IsCrowded,
            Meters = storage.Meters,
        });
        if (identity.IsFormed) peers.SetClusterId(identity.ClusterId);
        Readiness = new NodeReadiness(storage, Partitions, peers, Published, time, options.Cluster is not null);
        Locator = new PartitionLocator(identity.NodeId, Partitions, peers.Leaders);
        PartitionMeters meters = new(storage.Meters, identity.NodeId, Partitions);
        Node = new NodeContext(identity.NodeId, storage, buffers, time, ticker, options.Limits, meters, peers)
        {
            StandsAlone = options.Cluster is null,
            ObjectStore = options.ObjectStore is { } store ? new NodeObjectStore(store, storage.Meters, time, system) : null,
            Metadata = Published,
            Settings = Settings,
            Authorizer = options.Authorizer,
        };
        peers.Clock?.IsAlone = () => Node.IsOnlyLiveBroker;
        if (Node.ObjectStore is { } objectStore)
        {
            ILoggingAdapter logger = Logging.GetLogger(system, typeof(RemoteReader));
            RemoteReader = new RemoteReader(objectStore.Options, objectStore.Store, objectStore.Status, time, logger);
        }

        _registration = new RegisterBroker(identity.NodeId, EndpointsOf(system, options), options.Rack)
        {
            Directory = identity.DirectoryId,
            Incarnation = Guid.NewGuid(),
            Protocol = new ProtocolVersions(FeatureLevel.Oldest, options.NewestLevel),
            DataCenter = options.DataCenter,
        };
        ControllerMonitor = new ControllerMonitor(time, TimeoutsUntilControllerIsMissing * options.ElectionTimeout);
        _controller = new ControllerSetup(
            Node, Partitions, _registration, options.Settings, options.MetadataLogRecords, _others, Published, Readiness.Fail)
        {
            FenceAfter = options.Cluster?.FenceAfter ?? TimeSpan.MaxValue,
            Refused = Refuse,
            Watch = ControllerMonitor,
            Balances = options.Balances,
            ServesSavedMetadata = options.ServesSavedMetadata,
            StorageStatus = () => Storage,
            Left = Leave,
            FirstUsers = options.FirstUsers,
        };
        Task<IActorRef> controllerActor = ActorAsync(actors => actors.Controller);
        NodeRpcClient rpc = new(peers, _others);
        Router = new CommandRouter(identity.NodeId, Partitions, Locator, rpc, Published, controllerActor);
        Operator = new ClusterOperator(
            _controller, Router, Locator, controllerActor,
            () => ((ExtendedActorSystem)system).Provider.DefaultAddress is { Host: { } host, Port: { } port } ? $"{host}:{port}" : null);
        Restore = new ClusterRestore(options.ObjectStore, Published, Router.SubmitAsync)
        {
            Predecessor = identity.Predecessor,
            Logs = new SurvivorLogs(Node, Partitions),
            Workers = Node.Workers,
            FreeBytes = () => Node.Storage.UsableBytes,
        };
        Task<IActorRef> leadershipsActor = ActorAsync(actors => actors.Leaderships);
        TransferClient = new LeaderTransferClient(identity.NodeId, Published, Locator, peers, rpc, leadershipsActor);
        Markers = new MarkerWriter(Node, Partitions, GroupCoordinators);
        Backup = new NodeBackup(Node, Partitions, rpc, Restore);
        Backup.Backups.Points.TellCoordinator = (id, hold) => TransactionCoordinators.Find(id.Partition)?.Tell(hold, ActorRefs.NoSender);
        Transactions = new TransactionRouter(Node, Locator, rpc, Router, TransactionCoordinators, Markers);
        MetadataReader metadata = new(Partitions, Published);
        _topics = new TopicSource(metadata.ReadAsync, new MetadataPropagation(Node, Partitions, rpc).WaitAsync);
        Shares = new ShareRouter(Node, Locator, Partitions, rpc)
        {
            FindInStore = (partition, timestampMs) =>
                new TimestampLookup(partition, RemoteReader, partition.View.HighWatermark).FindAsync(timestampMs),
        };
        OrderedQueues = new OrderedQueues(question => Shares.SendAsync(question, LeaderEpoch.BeforeFirst), Node.Time);
        Jumps = new HiddenJumps(Node, Locator, Partitions, rpc);
        Coordinators = new CoordinatorRouter(
            Node, Settings, Router, Partitions, Locator, GroupCoordinators, TransactionCoordinators, Transactions,
            options.Cluster?.BootstrapExpect ?? 1);
        LeaderCalls leaders = new(identity.NodeId, Locator.LeaderOf, rpc.AskAsync);
        Schedules = new ScheduleIds(
            new IdSearch(Partitions, leaders), new DeliveryRouter(Node, Partitions, leaders), Node.Time, metadata.ReadAsync);
        Node.SendDelivery = Schedules.Deliveries.SendAsync;
        Node.IsLeaderIntact = (leader, partitionId) => DamageChecks.AskLeaderAsync(rpc, leader, partitionId);
        _schemaLog = new SchemaLog(Node, Partitions, leaders);
        Schemas = new(() => new NodeSchemas(
            new SchemaFollower(Node, _schemaLog, metadata.ReadAsync, Logging.GetLogger(system, typeof(NodeSchemas))), _schemaLog,
            () => Coordinators.EnsureTopicAsync(TopicNames.Schemas), time, options.Settings.SchemaMemory));
        OffsetMemory = new MemoryAccount(options.Settings.OffsetMemory);
        TransactionMemory = new MemoryAccount(options.Settings.TransactionMemory);
        Requests = new NodeRequests(identity.NodeId, rpc, Published);
        RestartSetup restarts = new(Node, Partitions, peers, Locator.InSyncOf, rpc.AskAsync);
        _sync = new SyncCheck(restarts);
        CatchUp = new CatchUpProbe(_sync, time);
        StopCheck = new StopCheck(restarts, _sync);
        StrandedRequests = new StrandedRequests(peers);
        _fitness = new FitnessMonitor(
            Node, Locator, FitnessLimits.For(options.ElectionTimeout), Logging.GetLogger(system, typeof(FitnessMonitor)));
        Published.Changed += Readiness.OnMetadataChanged;
        peers.Leaders.Changed += Readiness.OnReplicaSettled;
        if (_unmigrated is null || options.Cluster is not null) return; // In a cluster, bootstrap migrates.
        if (Migration.RefuseAlone(_unmigrated.Value.Image, identity) is { } refusal) Refuse(refusal);
        else Logging.GetLogger(system, typeof(ChronikNode)).Info("{0}", storage.Owner.Migrate());
    }

    public NodeContext Node { get; }

    public ScheduleIds Schedules { get; }

    /// <summary>Null without an object store.</summary>
    public RemoteReader? RemoteReader { get; }

    public BrokerSettings Settings { get; }

    public MemoryAccount OffsetMemory { get; }

    public MemoryAccount TransactionMemory { get; }

    public LocalPartitions Partitions { get; } = new();

    public LocalCoordinators GroupCoordinators { get; } = new();

    public LocalCoordinators TransactionCoordinators { get; } = new();

    public PublishedMetadata Published { get; } = new();

    public NodeReadiness Readiness { get; }

    public PartitionLocator Locator { get; }

    public ControllerMonitor ControllerMonitor { get; }

    public CommandRouter Router { get; }

    public ClusterOperator Operator { get; }

    public ClusterRestore Restore { get; }

    public NodeBackup Backup { get; }

    public LeaderTransferClient TransferClient { get; }

    public MarkerWriter Markers { get; }

    public TransactionRouter Transactions { get; }

    public ShareRouter Shares { get; }

    public OrderedQueues OrderedQueues { get; }

    public HiddenJumps Jumps { get; }

    public CoordinatorRouter Coordinators { get; }

    public Lazy<NodeSchemas> Schemas { get; }

    public NodeRequests Requests { get; }

    public CatchUpProbe CatchUp { get; }

    public StopCheck StopCheck { get; }

    public StrandedRequests StrandedRequests { get; }

    public Task<NodeActors> Actors => _actors.Task;

    /// <summary>Completes with the reason when this node may not be in the cluster.</summary>
    public Task<string> Refused => _refused.Task;

    /// <summary>Completes when this node has left the cluster.</summary>
    public Task Left => _left.Task;

    public StorageStatus Storage => new(_dataDirectory, _storage.TotalBytes, _storage.FreeBytes, _storage.Failure?.Message);

    /// <summary>The store's time for an undo begins only with the next restore point, so offsets are kept for twice as long.</summary>
    private GroupLimits GroupLimitsOf(ChronikNodeOptions options) => options.GroupLimits with
    {
        OffsetMemory = OffsetMemory,
        DeletedOffsetsRetentionMs = 2 * (long)(options.ObjectStore?.KeepDeleted.TotalMilliseconds ?? 0),
    };

    public NodeSetup Setup(ActorSystem system, ChronikNodeOptions options) => new(
        Node,
        Partitions,
        new CoordinatorsSetup(
            GroupCoordinators,
            partition => GroupCoordinatorActor.Props(
                Node, partition, _topics, GroupLimitsOf(options),
                group => GroupConfigs.Parse(Published.Image, group, Node.Self, Settings), Shares.SendAsync)),
        new CoordinatorsSetup(
            TransactionCoordinators,
            partition => TransactionCoordinatorActor.Props(Node, partition, TransactionLimits(), Transactions.Calls)),
        Transactions,
        Markers,
        Shares,
        _schemaLog,
        Schedules,
        Backup,
        _sync,
        _controller,
        Router,
        new LeadershipsSetup(Node, Partitions, Locator, Published, _others) { ElectionTimeout = options.ElectionTimeout },
        Requests,
        options.Cluster is null ? null : Bootstrap(system, options.Cluster),
        actors => _actors.TrySetResult(actors),
        Readiness.OnReplicaSettled);

    /// <summary>Disposes of the parts that are not actors, but not of the storage.</summary>
    public void Dispose()
    {
        _fitness.Dispose();
        Node.Workers.Dispose();
        Node.Ticker.Dispose();
        Node.Peers.Dispose();
        Node.Meters.Dispose();
        Node.Snapshots.Dispose();
        Node.Compaction.Dispose();
        RemoteReader?.Dispose();
        Node.ObjectStore?.Dispose();
    }

    private Task<IActorRef> ActorAsync(Func<NodeActors, IActorRef> which) => _actors.Task.ContinueWith(
        actors => which(actors.Result), CancellationToken.None, TaskContinuationOptions.OnlyOnRanToCompletion, TaskScheduler.Default);

    private TransactionLimits TransactionLimits() => new()
    {
        TimeoutMaxMs = BrokerConfigs.IntValue(Published.Image, Node.Self, Settings, "transaction.max.timeout.ms"),
        IdExpirationMs = BrokerConfigs.IntValue(Published.Image, Node.Self, Settings, "transactional.id.expiration.ms"),
        Memory = TransactionMemory,
    };

    private ClusterBootstrapSetup Bootstrap(ActorSystem system, ClusterOptions cluster) => new(
        Node,
        SelfOf(system, cluster),
        _registration.Incarnation,
        cluster.BootstrapExpect,
        cluster.Reach ?? ((address, path) => ((ExtendedActorSystem)system).Provider.ResolveActorRef($"{address}/user/{path}")),
        _others,
        cluster.Progress,
        cluster.Reach is null,
        Refuse)
    {
        Seeds = [.. cluster.Seeds.Select(Address.Parse)],
        Discovers = cluster.Discovers,
        HasFixedPort = cluster.HasFixedPort,
        Protocol = _registration.Protocol,
        Stored = ClusterMembers.Of(_unmigrated ?? MetadataLog.StoredBrokers(_storage), SelfOf(system, cluster)),
        LastLive = _unmigrated is null ? [] : Migration.LastLiveIn(_unmigrated.Value.Image, _storage.Identity),
        Left = Leave,
        IsLed = () => Locator.LeaderOf(PartitionId.Metadata).IsSome,
    };

    /// <summary>The addresses for clients, and the one for other nodes.</summary>
    private static ImmutableArray<BrokerEndpoint> EndpointsOf(ActorSystem system, ChronikNodeOptions options) =>
        options.Cluster is { } cluster && SelfOf(system, cluster) is { Host: { } host, Port: { } port }
            ? options.Endpoints.Add(new BrokerEndpoint(BrokerEndpoint.ForBrokers, host, port))
            : options.Endpoints;

    private static Address SelfOf(ActorSystem system, ClusterOptions cluster) =>
        cluster.Self ?? ((ExtendedActorSystem)system).Provider.DefaultAddress;

    private void Leave() => _left.TrySetResult();

    private void Refuse(string reason)
    {
        _refused.TrySetResult(reason);
        Readiness.Fail(new InvalidOperationException(reason));
    }
}
