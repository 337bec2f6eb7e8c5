using System.Text.Json;
using Akka;
using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Configuration;
using Akka.Event;
using Chronik.Broker.Backup;
using Chronik.Broker.Bootstrap;
using Chronik.Broker.Coordinators;
using Chronik.Broker.Fitness;
using Chronik.Broker.Leadership;
using Chronik.Broker.Operations;
using Chronik.Broker.Partitions;
using Chronik.Broker.Restarts;
using Chronik.Broker.Schedules;
using Chronik.Broker.Schemas;
using Chronik.Groups;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Persistence;
using Chronik.Protocol;
using Chronik.Replication;
using Chronik.Storage;

namespace Chronik.Broker;

/// <summary>
/// A Chronik node inside an actor system: its replicas, its controller and its coordinators. The caller opens the storage before, and
/// closes it afterwards.
/// </summary>
/// <remarks>
/// Stops with the actor system's CoordinatedShutdown: in phase before-service-unbind the node transfers its leaderships, in phase
/// service-stop its actors and its background work end.
/// </remarks>
internal sealed class ChronikNode : IBrokerNode
{
    private static readonly TimeSpan StopTimeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan WorkersTimeout = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan TransferTimeout = TimeSpan.FromSeconds(7); // A node that works needs 6 s at most.

    private readonly NodeParts _parts;
    private readonly NodeStorage _storage;
    private readonly IActorRef _root;
    private readonly TimeProvider _time;
    private readonly ILoggingAdapter _logger;
    private volatile bool _isAbandoned;

    private ChronikNode(
        ActorSystem system, NodeStorage storage, BufferPool buffers, TimeProvider time, string dataDirectory, ChronikNodeOptions options)
    {
        ChronikPersistence.Install(system, storage, buffers);
        _storage = storage;
        _time = time;
        _logger = Logging.GetLogger(system, typeof(ChronikNode));
        _parts = new NodeParts(system, storage, buffers, time, dataDirectory, options);
        NodeSetup setup = _parts.Setup(system, options);
        _root = system.ActorOf(Props.Create(() => new NodeActor(setup)), "chronik");
        if (setup.Bootstrap is { HasMembership: true }) GossipActor.Start(system);
        storage.CheckpointWanted += partitionId => _parts.Actors.ContinueWith(
            actors => actors.Result.Partitions.Tell(new CheckpointNeeded(partitionId), ActorRefs.NoSender),
            TaskContinuationOptions.ExecuteSynchronously);
        CoordinatedShutdown.Get(system).AddTask(CoordinatedShutdown.PhaseBeforeServiceUnbind, "chronik-leadership-transfer", async () =>
        {
            await TransferLeadershipsAsync((_, _) => { }).ConfigureAwait(false);
            return Done.Instance;
        });
        CoordinatedShutdown.Get(system).AddTask(CoordinatedShutdown.PhaseServiceStop, "chronik-node", async () =>
        {
            try
            {
                await _root.GracefulStop(StopTimeout).ConfigureAwait(false);
            }
            finally
            {
                _parts.Dispose(); // In any case: this is the last chance to do it.
                foreach (string thread in await _parts.Node.Workers.StopAsync(WorkersTimeout).ConfigureAwait(false))
                    _logger.Warning("stopping: {0} did not end in {1} s; its disk or store may hang", thread, WorkersTimeout.TotalSeconds);
            }

            return Done.Instance;
        });
    }

    /// <summary>The defaults that the actor system needs below its own configuration.</summary>
    public static Config DefaultConfig() => ConfigurationFactory
        .FromResource<ChronikNode>("Chronik.Broker.reference.conf")
        .WithFallback(ChronikPersistence.DefaultConfig());

    /// <summary>
    /// A log filter for the actor system. Without it, Akka.NET logs a lost connection several times, and each attempt to reach an absent
    /// node. Chronik's own log already names the missing nodes.
    /// </summary>
    public static Setup LogFilter() => new LogFilterBuilder()
        .ExcludeMessageContaining("gated for").ExcludeMessageContaining("No response from remote")
        .ExcludeMessageContaining("Couldn't join seed nodes").ExcludeMessageContaining("Disassociated")
        .ExcludeMessageContaining("as UNREACHABLE").ExcludeMessageContaining("flushing might not have been successful").Build();

    /// <summary>Starts a node. <see cref="Ready"/> completes when it serves clients.</summary>
    public static ChronikNode Start(
        ActorSystem system, NodeStorage storage, BufferPool buffers, TimeProvider time, string dataDirectory, ChronikNodeOptions options) =>
        new(system, storage, buffers, time, dataDirectory, options);

    /// <summary>
    /// Completes when the metadata is loaded and all replicas of this node have leaders, or after 10 s. A replica that cannot start is left
    /// out: the log says why, and all other partitions work. In a new cluster, the first nodes must also have registered, because topics
    /// get their replicas on them; this takes up to 10 s more. Fails when the node cannot work at all.
    /// </summary>
    public Task Ready => _parts.Readiness.Ready;

    /// <summary>The reason why the node cannot change anything, even if its storage works; null while it can.</summary>
    public string? Failure => _parts.Readiness.Failure;

    /// <summary>
    /// The reason why nothing can be created or changed in the whole cluster, for people. This happens without a controller, for example on
    /// the smaller side of a divided network. Null while there is a controller, and during an election.
    /// </summary>
    public string? ClusterProblem => _parts.ControllerMonitor.Problem;

    /// <summary>
    /// Number of live brokers in the metadata. Without a controller: the nodes that this one is in contact with, itself included.
    /// </summary>
    public int LiveBrokers => ClusterProblem is null ? Metadata.LiveCount : Metadata.Brokers.Keys.Count(IsReachable);

    /// <summary>Completes with a reason when the node cannot be in the cluster that it met. Then it must stop.</summary>
    public Task<string> Refused => _parts.Refused;

    /// <summary>
    /// Completes when an operator has removed this node from its cluster. Then it must stop. Either its replicas are gone, or it was away
    /// and they are outdated. It keeps its data directory. If it is started again, it joins as an empty node.
    /// </summary>
    public Task Left => _parts.Left;

    public ClusterOperator Operator => _parts.Operator;

    /// <summary>Created on first use, so that a node without schemas loads none of their code.</summary>
    internal Lazy<NodeSchemas> Schemas => _parts.Schemas;

    internal ScheduleIds Schedules => _parts.Schedules;

    internal OrderedQueues OrderedQueues => _parts.OrderedQueues;

    public ClusterRestore Restore => _parts.Restore;

    internal NodeBackup Backup => _parts.Backup;

    internal CatchUpProbe CatchUp => _parts.CatchUp;

    internal ShareRouter Shares => _parts.Shares;

    internal StopCheck StopCheck => _parts.StopCheck;

    /// <summary>True if the node stops as if its process were killed.</summary>
    internal bool IsAbandoned => _isAbandoned;

    /// <summary>Number of replicas with a known leader, and of all replicas: the progress of <see cref="Ready"/>.</summary>
    public (int Led, int All) Progress => _parts.Readiness.Progress;

    public NodeId Id => _storage.Identity.NodeId;

    public string ClusterId => _storage.Identity.ClusterId;

    public MetadataImage Metadata => _parts.Published.Image;

    public NodeId Controller => _parts.Locator.LeaderOf(PartitionId.Metadata);

    public BrokerSettings Settings => _parts.Settings;

    public RemoteReader? RemoteReader => _parts.RemoteReader;

    public StorageStatus Storage => _parts.Storage;

    /// <summary>A warning while this node's disk is far slower than those of the other nodes; otherwise null.</summary>
    public string? DiskProblem => Fitness.Disk?.Problem;

    /// <summary>This node's verdict on itself.</summary>
    internal FitnessReport Fitness => _parts.Node.Fitness.Of(Id);

    internal RunningSteps Steps => _parts.Node.Steps;

    FitnessReport IBrokerNode.Fitness => Fitness;

    bool IBrokerNode.HasLoadedMetadata => _parts.Published.IsLoaded;

    bool IBrokerNode.IsStale => Fitness.Reason == UnfitReason.CutOff || (Fitness.IsStalled && _parts.Node.Peers.HasPeerAhead);

    StrandedRequests IBrokerNode.StrandedRequests => _parts.StrandedRequests;

    /// <summary>How far this machine's clock is ahead of the other nodes.</summary>
    internal TimeSpan ClockOffset => _parts.Node.Peers.Clock?.Offset ?? TimeSpan.Zero;

    public CompactionReport Compaction => _parts.Node.Compaction.Report;

    internal KeyMemory KeyMemory => _parts.Node.Replicas.KeyMemory;

    internal MemoryAccount ScheduleMemory => _parts.Node.Replicas.ScheduleMemory.Account;

    internal MemoryAccount ProducerMemory => _parts.Node.Replicas.ProducerMemory;

    internal MemoryAccount ShareMemory => _parts.Node.Replicas.ShareMemory;

    internal MemoryAccount AbortMemory => _parts.Node.Replicas.AbortMemory;

    internal MemoryAccount OffsetMemory => _parts.OffsetMemory;

    internal MemoryAccount TransactionMemory => _parts.TransactionMemory;

    public Partition? Find(TopicPartition name) =>
        Metadata.Topics.TryGetValue(name.Topic, out TopicImage? topic) ? Find(topic.Id, name.Partition) : null;

    public Partition? Find(TopicId topic, int partition) => _parts.Partitions.Find(new PartitionId(topic, partition));

    public PartitionLocation? Locate(TopicId topic, int partition) => _parts.Locator.Locate(Metadata, topic, partition);

    /// <inheritdoc cref="LocalPartitions.WaitForLeasesAsync"/>
    internal Task WaitForLeasesAsync() => _parts.Partitions.WaitForLeasesAsync(_parts.Node.Peers.Options.Liveness.Lease);

    public bool IsReachable(NodeId node) => _parts.Node.Peers.IsAlive(node);

    public bool CanServeReads(NodeId node) => _parts.Node.Peers.IsFit(node) && !_parts.Node.Peers.IsStopping(node);

    public Task<QuorumState> DescribeMetadataQuorumAsync() => _parts.Router.DescribeQuorumAsync();

    public IReadOnlyList<SnapshotTransferStatus> SnapshotTransfers => _parts.Node.Snapshots.All;

    public Task<IActorRef> ActorOfAsync(Props props, string name) => _root.Ask<IActorRef>(new StartChild(props, name), LocalAsk.Timeout);

    public async Task<IReadOnlyList<ItemResult>> SubmitAsync(MetadataCommand command, TimeSpan timeout)
    {
        TimeSpan left = timeout;
        // The copy may use half of the timeout, so that the command keeps at least the other half.
        if (command is DeleteTopics deletion) left -= await CopyLastRecordsAsync(deletion, timeout / 2).ConfigureAwait(false);
        try
        {
            return (await _parts.Router.SubmitAsync(command, left).ConfigureAwait(false)).Results;
        }
        catch (AskTimeoutException e)
        {
            throw new TimeoutException($"the metadata was not changed within {timeout}", e);
        }
    }

    public Task<KafkaOffset> CopyBeforeDeletionAsync(Partition partition, KafkaOffset before, TimeSpan most) =>
        new CopyBeforeDeletion(Backup.Backups, _logger).WaitAsync(partition, before, most);

    public Task<IReadOnlyList<ItemResult>> MoveLeadersAsync(IReadOnlyList<LeaderMove> moves, TimeSpan timeout) =>
        _parts.TransferClient.TransferAsync(moves, timeout);

    /// <summary>
    /// Transfers all leaderships to other nodes, the metadata's last, because this node is about to stop. Completes when this node knows
    /// the new leaders, or after 6 s; at once when there is no other node. Keep clients connected until then: this node tells them the new
    /// leaders. Later calls return the result of the first one.
    /// </summary>
    /// <param name="progress">Called once a second, with the number of leaderships left, and of all.</param>
    public async Task<TransferReport> TransferLeadershipsAsync(Action<int, int> progress)
    {
        if (_isAbandoned || !_parts.Actors.IsCompletedSuccessfully) return new TransferReport(0, [], TimeSpan.Zero);
        long began = _time.GetTimestamp();
        try
        {
            IActorRef leaderships = _parts.Actors.Result.Leaderships;
            return await leaderships.Ask<TransferReport>(new TransferAll(progress), TransferTimeout).ConfigureAwait(false);
        }
        catch (AskTimeoutException)
        {
            return new TransferReport(0, ["the node did not answer"], _time.GetElapsedTime(began));
        }
    }

    /// <summary>
    /// Sets addresses of actor systems where other nodes may run, in addition to the seed nodes. Replaces the previous ones; nodes that
    /// were met stay. Does nothing on a node that runs alone.
    /// </summary>
    public void Meet(IReadOnlyList<string> nodes)
    {
        ContactPoints contacts = new([.. nodes.Select(Address.Parse)]);
        _parts.Actors.ContinueWith(
            actors => actors.Result.Membership.Tell(contacts, ActorRefs.NoSender), CancellationToken.None,
            TaskContinuationOptions.OnlyOnRanToCompletion, TaskScheduler.Default);
    }

    /// <summary>Makes the node stop without transferring leaderships, as if its process were killed.</summary>
    public void Abandon() => _isAbandoned = true;

    /// <summary>
    /// Checks retention, schedules, and the timeouts of groups and transactions now. Timers do not notice when the clock is set ahead.
    /// </summary>
    public void NoteTime()
    {
        if (!_parts.Actors.IsCompletedSuccessfully) return;
        _parts.Actors.Result.Partitions.Tell(ApplyRetention.Instance, ActorRefs.NoSender);
        foreach ((int _, IActorRef coordinator) in _parts.GroupCoordinators.All.Concat(_parts.TransactionCoordinators.All))
            coordinator.Tell(ClockAdvanced.Instance, ActorRefs.NoSender);
    }

    public Task<(KafkaError Error, NodeId Coordinator)> FindGroupCoordinatorAsync(string groupId) =>
        _parts.Coordinators.FindGroupCoordinatorAsync(groupId);

    public Task<IResponseMessage?> AskGroupCoordinatorAsync(
        string groupId, IRequestMessage request, short version, RequestOrigin origin, KafkaOffset? confirmedAt = null) =>
        _parts.Coordinators.AskGroupCoordinatorAsync(groupId, request, version, origin, confirmedAt);

    public Task<IReadOnlyList<IResponseMessage>> AskAllGroupCoordinatorsAsync(
        IRequestMessage request, short version, RequestOrigin origin) =>
        _parts.Coordinators.AskAllGroupCoordinatorsAsync(request, version, origin);

    Task<Dictionary<TopicPartition, HiddenJump>> IBrokerNode.FindHiddenJumpsAsync(IEnumerable<TopicPartition> names) =>
        _parts.Jumps.FindAsync(names);

    public TopicPartition? OffsetsPartitionOf(string groupId) =>
        _parts.Coordinators.OffsetsPartitionOf(groupId);

    public Task<(KafkaError Error, NodeId Coordinator)> FindTransactionCoordinatorAsync(string transactionalId) =>
        _parts.Coordinators.FindTransactionCoordinatorAsync(transactionalId);

    public Task<IResponseMessage?> AskTransactionCoordinatorAsync(
        string transactionalId, IRequestMessage request, short version, CancellationToken withdrawn = default) =>
        _parts.Coordinators.AskTransactionCoordinatorAsync(transactionalId, request, version, withdrawn);

    public Task<IReadOnlyList<IResponseMessage>> AskAllTransactionCoordinatorsAsync(IRequestMessage request, short version) =>
        _parts.Coordinators.AskAllTransactionCoordinatorsAsync(request, version);

    public Task<IReadOnlyList<KafkaError>> JoinTransactionAsync(JoinTransaction join) => _parts.Transactions.JoinAsync(join);

    public async Task<KafkaError> WriteMarkerAsync(
        TopicPartition partition, long producerId, short producerEpoch, bool isCommit, int coordinatorEpoch)
    {
        MarkerRequest order = new(partition.Topic, partition.Partition, producerId, producerEpoch, isCommit, coordinatorEpoch);
        return (await _parts.Markers.WriteAsync(new WriteMarkers([order])).ConfigureAwait(false)).Errors[0];
    }

    /// <summary>Number of elections that replicas of this node have started.</summary>
    public long Elections => _parts.Node.Meters.Elections;

    /// <summary>Number of replicas on this node, and of partitions that it leads, without the metadata.</summary>
    public (int All, int Led) Replicas =>
    (
        _parts.Partitions.Count - (_parts.Partitions.Find(PartitionId.Metadata) is null ? 0 : 1),
        _parts.Node.Peers.Announcements.LedCount
    );

    /// <summary>Bytes and records that were committed on this node as leader since it started.</summary>
    public (long Bytes, long Records) Committed => _parts.Node.Meters.CommittedSoFar;

    /// <summary>How long clients' batches took to commit.</summary>
    public DurationCounts CommitTimes => _parts.Node.Meters.CommitTimes;

    /// <summary>
    /// Answers the questions of other nodes about this one; null until the server sets it. Only the server knows the format.
    /// </summary>
    public Func<JsonElement, Task<JsonElement>>? Answers
    {
        get => _parts.Requests.RequestHandler;
        set => _parts.Requests.RequestHandler = value;
    }

    /// <summary>Asks a node, also this one.</summary>
    /// <returns>The answer; or null and the reason: the node is unreachable or too slow, or it refused.</returns>
    public Task<(JsonElement? Answer, string? Why)> AskAsync(NodeId node, JsonElement question, TimeSpan timeout) =>
        _parts.Requests.AskAsync(node, question, timeout);

    /// <summary>Sorts the partitions that this node leads, and returns the first ones.</summary>
    /// <param name="most">How many at most.</param>
    /// <param name="order">The order.</param>
    /// <param name="filter">A part of the name (TOPIC-NUMBER); empty for all.</param>
    /// <param name="shown">The previous result; see <see cref="PartitionRanking.Pick"/>.</param>
    public IReadOnlyList<LedPartition> FindLed(
        int most, PartitionOrder order, string filter = "", IReadOnlySet<PartitionId>? shown = null) =>
        new LedPartitions(_parts.Partitions).Find(most, order, filter, shown);

    /// <summary>The replicas on this node.</summary>
    internal IEnumerable<Partition> LocalReplicas => _parts.Partitions.All;

    /// <inheritdoc cref="NodeContext.FindNeededByLetters"/>
    internal LetterSurvey FindNeededByLetters
    {
        get => _parts.Node.FindNeededByLetters;
        set => _parts.Node.FindNeededByLetters = value;
    }

    internal Task<List<BlockedSender>> FindBlockedSendersAsync() => BlockedSenders.FindAsync(_parts.Partitions, _parts.Node.Meters);

    /// <summary>The topics of which this node leads a partition whose importer is gone.</summary>
    internal IEnumerable<string> FindAbandonedCopies(long now) =>
        AbandonedCopies.Among(_parts.Partitions.All, now).Select(partition => partition.Name.Topic).Distinct();

    /// <summary>Null when this node does not lead the partition.</summary>
    public LedPartition? DescribeLed(PartitionId group) => new LedPartitions(_parts.Partitions).Describe(group);

    /// <summary>
    /// Copies the topics' last records to the object store before the deletion. Returns the time taken, at most <paramref name="most"/>.
    /// </summary>
    private async Task<TimeSpan> CopyLastRecordsAsync(DeleteTopics deletion, TimeSpan most)
    {
        if (_parts.Node.ObjectStore?.Options.FlushTimeout is not { } allowed) return TimeSpan.Zero;
        long began = _time.GetTimestamp();
        TimeSpan limit = allowed < most ? allowed : most;
        if (await Backup.FlushTopicsAsync(deletion.Topics, limit).ConfigureAwait(false) is { } left)
            _logger.Warning("deleting topics whose last records the backup lacks: {0}", left);
        TimeSpan taken = _time.GetElapsedTime(began);
        return taken < limit ? taken : limit;
    }
}
