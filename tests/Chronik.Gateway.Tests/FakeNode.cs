using System.Collections.Concurrent;
using System.Net;
using Akka.Actor;
using Chronik.Broker;
using Chronik.Broker.Backup;
using Chronik.Broker.Coordinators;
using Chronik.Broker.Fitness;
using Chronik.Broker.Leadership;
using Chronik.Broker.Partitions;
using Chronik.Broker.Transport;
using Chronik.Groups;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.RecordBatches;
using Chronik.Replication;
using Chronik.Storage;

namespace Chronik.Gateway.Tests;

/// <summary>
/// A node without Raft, WAL or coordinators. Production rules decide about the metadata. A partition's replica appends at once, or when the
/// test allows it.
/// </summary>
internal sealed class FakeNode : IBrokerNode, IDisposable
{
    private readonly LocalPartitions _partitions = new();
    private readonly Lock _lock = new();
    private readonly NodeStorage _storage;
    private readonly ActorSystem _system;
    private MetadataImage _image = MetadataImage.Empty;
    private TopicId? _nextTopicId;

    public FakeNode(ActorSystem system, BufferPool buffers, IDisk disk, string folder)
    {
        _system = system;
        StorageOptions options = new() { DataDirectory = folder, OwnThreads = false };
        _storage = NodeStorage.Open(options, Id, null, disk, buffers, TimeProvider.System);
        Change(new FormCluster("fake-cluster"));
        Apply(new LevelChanged(FeatureLevel.Oldest));
        Change(new RegisterBroker(Id, [new BrokerEndpoint("PLAINTEXT", "localhost", 9092)], null));
    }

    public NodeId Id { get; } = new(7);

    public string ClusterId => "fake-cluster";

    public MetadataImage Metadata
    {
        get
        {
            lock (_lock) return _image;
        }
    }

    public BrokerSettings Settings { get; set; } = new();

    public RemoteReader? RemoteReader { get; set; }

    public IReadOnlyList<SnapshotTransferStatus> SnapshotTransfers => [];

    public Task<KafkaOffset> CopyBeforeDeletionAsync(Partition partition, KafkaOffset before, TimeSpan most) => Task.FromResult(before);

    public StorageStatus Storage => new("/fake", 1000, 400, null);

    public FitnessReport Fitness { get; set; } = FitnessReport.Fit;

    public bool IsStale { get; set; }

    public bool HasLoadedMetadata { get; set; } = true;

    bool IBrokerNode.HasLoadedMetadata => HasLoadedMetadata;

    FitnessReport IBrokerNode.Fitness => Fitness;

    bool IBrokerNode.IsStale => IsStale;

    /// <summary>Appends that the replicas have received.</summary>
    public int Appends;

    /// <summary>Appends that another node had passed on.</summary>
    public int ForwardedAppends;

    /// <summary>Requests that its coordinators and replicas have received, and commands that the controller has carried out.</summary>
    public int Commands;

    /// <summary>What the replicas do with inputs about share groups.</summary>
    public Action<ShareInput> Shares { get; set; } = input => input.Refuse(KafkaError.NotLeaderOrFollower);

    /// <summary>What waits at the replicas, for a limit of records; null if they do not lead.</summary>
    public Func<int, IReadOnlyList<SenderStatus>?> Moves { get; set; } = _ => [];

    /// <summary>Reports of damage to the replicas.</summary>
    public int Damages;

    /// <summary>Requested linearizable reads.</summary>
    public int Confirmations;

    /// <summary>The answer to them; with null, the test answers those in <see cref="Unconfirmed"/>.</summary>
    public bool? Confirms { get; set; } = true;

    public ConcurrentQueue<IReadSink> Unconfirmed { get; } = [];

    /// <summary>The announcements of leaders on other nodes.</summary>
    public LeaderTable Leaders { get; } = new();

    public NodeId Controller { get; set; } = new(7);

    /// <summary>The other nodes that can be reached.</summary>
    public HashSet<NodeId> Reachable { get; } = [];

    public QuorumState Quorum { get; set; } = new(NodeId.None, LeaderEpoch.Unknown, KafkaOffset.Unknown, [], []);

    /// <summary>The coordinator of every group.</summary>
    public NodeId GroupCoordinator { get; set; } = new(7);

    /// <summary>The group coordinator's answers; null means NOT_COORDINATOR.</summary>
    public Func<string, IRequestMessage, short, Task<IResponseMessage?>> Coordinator { get; set; } = (_, _, _) =>
        Task.FromResult<IResponseMessage?>(null);

    /// <summary>The answers to requests that go to all coordinators of this node.</summary>
    public IReadOnlyList<IResponseMessage> AllCoordinators { get; set; } = [];

    /// <summary>The exception of SubmitAsync, if set.</summary>
    public Exception? SubmitFails { get; set; }

    /// <summary>Number of calls that fail before the next one succeeds.</summary>
    public int SubmitFailures { get; set; } = int.MaxValue;

    /// <summary>The result of leadership transfers.</summary>
    public Func<LeaderMove, ItemResult> MoveLeader { get; set; } = _ => new ItemResult(KafkaError.None, null);

    public Task<IReadOnlyList<ItemResult>> MoveLeadersAsync(IReadOnlyList<LeaderMove> moves, TimeSpan timeout) =>
        Count(Task.FromResult<IReadOnlyList<ItemResult>>([.. moves.Select(MoveLeader)]));

    public Partition? Find(TopicPartition name)
    {
        return Metadata.Topics.TryGetValue(name.Topic, out TopicImage? topic) ? Find(topic.Id, name.Partition) : null;
    }

    public Partition? Find(TopicId topic, int partition) => _partitions.Find(new PartitionId(topic, partition));

    public PartitionLocation? Locate(TopicId topic, int partition) =>
        new PartitionLocator(Id, _partitions, Leaders).Locate(Metadata, topic, partition);

    public bool IsReachable(NodeId node) => Reachable.Contains(node);

    /// <summary>Nodes that are stopping, or too old to serve consumers as followers.</summary>
    public HashSet<NodeId> ServesNoReads { get; } = [];

    public bool CanServeReads(NodeId node) => IsReachable(node) && !ServesNoReads.Contains(node);

    public Task<QuorumState> DescribeMetadataQuorumAsync() => Task.FromResult(Quorum);

    /// <summary>How long the last command was allowed to take.</summary>
    public TimeSpan LastTimeout { get; private set; }

    public Task<IReadOnlyList<ItemResult>> SubmitAsync(MetadataCommand command, TimeSpan timeout)
    {
        LastTimeout = timeout;
        if (SubmitFails is { } failure && SubmitFailures > 0 && SubmitFailures-- > 0)
            return Task.FromException<IReadOnlyList<ItemResult>>(failure);
        IReadOnlyList<ItemResult> results = Change(command);
        if (results.Any(result => result.Error == KafkaError.None)) Interlocked.Increment(ref Commands);
        return Task.FromResult(results);
    }

    public Task<(KafkaError Error, NodeId Coordinator)> FindGroupCoordinatorAsync(string groupId) =>
        Task.FromResult((KafkaError.None, GroupCoordinator));

    public Task<IResponseMessage?> AskGroupCoordinatorAsync(
        string groupId, IRequestMessage request, short version, RequestOrigin origin, KafkaOffset? confirmedAt = null) =>
        Count(Coordinator(groupId, request, version));

    public TopicPartition? OffsetsPartitionOf(string groupId) => null;

    public Task<(KafkaError Error, NodeId Coordinator)> FindTransactionCoordinatorAsync(string transactionalId) =>
        Task.FromResult((KafkaError.None, GroupCoordinator));

    /// <summary>From the last request to a transaction coordinator.</summary>
    public CancellationToken Withdrawn { get; private set; }

    public Task<IResponseMessage?> AskTransactionCoordinatorAsync(
        string transactionalId, IRequestMessage request, short version, CancellationToken withdrawn = default)
    {
        Withdrawn = withdrawn;
        return Count(Coordinator(transactionalId, request, version));
    }

    public Task<IReadOnlyList<IResponseMessage>> AskAllTransactionCoordinatorsAsync(IRequestMessage request, short version) =>
        Task.FromResult(AllCoordinators);

    public Task<IReadOnlyList<KafkaError>> JoinTransactionAsync(JoinTransaction join) =>
        Count(Task.FromResult<IReadOnlyList<KafkaError>>([.. join.Partitions.Select(_ => KafkaError.InvalidTxnState)]));

    public Task<KafkaError> WriteMarkerAsync(
        TopicPartition partition, long producerId, short producerEpoch, bool isCommit, int coordinatorEpoch) =>
        Count(Task.FromResult(KafkaError.None));

    public Task<IReadOnlyList<IResponseMessage>> AskAllGroupCoordinatorsAsync(
        IRequestMessage request, short version, RequestOrigin origin) =>
        Task.FromResult(AllCoordinators);

    public Task<IActorRef> ActorOfAsync(Props props, string name) => Task.FromResult(_system.ActorOf(props, name));

    /// <summary>Creates a topic with an id that another node has chosen.</summary>
    public TopicImage CreateTopic(string name, Guid id)
    {
        _nextTopicId = new TopicId(id);
        TopicImage topic = CreateTopic(name);
        _nextTopicId = null;
        return topic;
    }

    public TopicImage CreateTopic(string name, int partitions = 1, params KeyValuePair<string, string?>[] configs)
    {
        TopicResult result =
            (TopicResult)Change(new CreateTopics([new NewTopic { Name = name, PartitionCount = partitions, Configs = configs }]))[0];
        Assert.Equal(KafkaError.None, result.Error);
        return Metadata.Topics[name];
    }

    /// <summary>Registers another broker.</summary>
    public NodeId AddBroker(int id, string? rack = null, IPEndPoint? at = null, string? dataCenter = null)
    {
        NodeId node = new(id);
        BrokerEndpoint endpoint = new("PLAINTEXT", at?.Address.ToString() ?? $"host-{id}", at?.Port ?? 9000 + id);
        Change(new RegisterBroker(node, [endpoint], rack) { DataCenter = dataCenter });
        return node;
    }

    public void Apply(MetadataRecord record)
    {
        lock (_lock) _image = _image.Apply(record);
    }

    /// <summary>Creates a topic with one partition on another broker, which announces itself as its leader.</summary>
    public TopicImage CreateTopicOn(NodeId leader, string name, int epoch = 5, TopicId? id = null)
    {
        _nextTopicId = id;
        Change(new CreateTopics([new NewTopic { Name = name, Assignments = [new PartitionAssignment(0, [leader])] }]));
        _nextTopicId = null;
        TopicImage topic = Metadata.Topics[name];
        Leaders.Set(new PartitionId(topic.Id, 0), new LeaderLocation(leader, new LeaderEpoch(epoch), [leader]));
        return topic;
    }

    /// <summary>Makes a partition's replica keep its appends.</summary>
    public void Hold(string topic, int partition = 0) =>
        Find(new TopicPartition(topic, partition))!.Replica.Tell(FakeReplica.Hold, ActorRefs.NoSender);

    /// <summary>Releases the kept appends.</summary>
    public void LetGo(string topic, int partition = 0) =>
        Find(new TopicPartition(topic, partition))!.Replica.Tell(FakeReplica.LetGo, ActorRefs.NoSender);

    /// <summary>Replaces the view that a partition publishes.</summary>
    public void Show(string topic, Func<PartitionView, PartitionView> change)
    {
        Partition partition = Find(new TopicPartition(topic, 0))!;
        partition.Publish(change(partition.View));
    }

    /// <summary>Puts another replica in the place of a fake one.</summary>
    public void Replace(Partition partition)
    {
        _partitions.Remove(partition.Id);
        _partitions.Add(partition);
    }

    public void Dispose() => _storage.Dispose();

    private Task<T> Count<T>(Task<T> answer)
    {
        Interlocked.Increment(ref Commands);
        return answer;
    }

    private IReadOnlyList<ItemResult> Change(MetadataCommand command)
    {
        lock (_lock)
        {
            DecisionContext context = new()
            {
                Self = Id,
                Settings = Settings,
                NewTopicId = () => _nextTopicId ?? new TopicId(Guid.NewGuid()),
            };
            Decision decision = MetadataMachine.Decide(_image, command, context);
            foreach (MetadataRecord record in decision.Records) _image = _image.Apply(record);
            foreach (TopicImage topic in _image.Topics.Values)
                for (int i = 0; i < topic.Partitions.Length; i++)
                    if (topic.Partitions[i].Replicas.Contains(Id) && Find(topic.Id, i) is null) Make(topic, i);
            foreach (Partition gone in _partitions.All.Where(one => !_image.TopicsById.ContainsKey(one.Id.Topic)))
                _partitions.Remove(gone.Id);
            return decision.Results;
        }
    }

    private void Make(TopicImage topic, int index)
    {
        PartitionId partitionId = new(topic.Id, index);
        PartitionView view = new()
        {
            IsLeader = true,
            Leader = Id,
            Epoch = new LeaderEpoch(3),
            LogStartOffset = KafkaOffset.Zero,
            HighWatermark = KafkaOffset.Zero,
            LogEndOffset = KafkaOffset.Zero,
            Log = _storage.OpenLog(partitionId, LogOptions.Default),
            Epochs = EpochHistory.Empty.With(new LeaderEpoch(3), KafkaOffset.Zero),
            Config = TopicConfigs.Parse(_image, topic, Id, Settings),
            Replicas = [Id],
            Isr = [Id],
        };
        IActorRef replica = _system.ActorOf(Props.Create(typeof(FakeReplica), this));
        Partition partition = new(new TopicPartition(topic.Name, index), partitionId, replica, view);
        replica.Tell(partition, ActorRefs.NoSender);
        _partitions.Add(partition);
    }
}

internal sealed class FakeReplica(FakeNode node) : UntypedActor
{
    public static readonly object Hold = new();
    public static readonly object LetGo = new();

    private readonly Queue<AppendRequest> _held = new();
    private Partition? _partition;
    private bool _holds;

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case Partition partition:
                _partition = partition;
                break;
            case AppendRequest append:
                if (append.IsForwarded) Interlocked.Increment(ref node.ForwardedAppends);
                Interlocked.Increment(ref node.Appends);
                Interlocked.Increment(ref node.Commands);
                _held.Enqueue(append);
                break;
            case ConfirmRead read:
                Interlocked.Increment(ref node.Confirmations);
                if (node.Confirms is { } isCurrent) read.Reader.Confirmed(isCurrent);
                else node.Unconfirmed.Enqueue(read.Reader);
                return;
            case ShareRequest shared:
                Interlocked.Increment(ref node.Commands);
                node.Shares(shared.Input);
                return;
            case ReportDamage:
                Interlocked.Increment(ref node.Damages);
                return;
            case DeleteRecords:
                Sender.Tell(new DeleteRecordsResult(KafkaError.None, _partition!.View.LogStartOffset), Self);
                break;
            case DescribeProducers:
                Sender.Tell(Array.Empty<ProducerSummary>(), Self);
                break;
            case DescribeSenders describe:
                Sender.Tell(new SendersDescribed(node.Moves(describe.MaxRecords)), Self);
                break;
            default:
                _holds = message == Hold;
                break;
        }

        while (!_holds && _held.TryDequeue(out AppendRequest? append)) Append(append);
    }

    private void Append(AppendRequest append)
    {
        PartitionView view = _partition!.View;
        KafkaOffset start = view.LogEndOffset;
        RecordBatchStamp.Place(append.Batch.Span, start, view.Epoch);
        KafkaOffset end = new RecordBatchView(append.Batch.Span).NextOffset;
        view.Log.Append([append.Batch]);
        append.Batch.Release();
        _partition.Publish(view with { HighWatermark = end, LogEndOffset = end });
        append.Answer(new AppendResult(KafkaError.None, start, AppendResult.NoAppendTime, view.LogStartOffset, null));
    }
}
