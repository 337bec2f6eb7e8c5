using Akka.Actor;
using Chronik.Broker.Backup;
using Chronik.Broker.Controller;
using Chronik.Broker.Coordinators;
using Chronik.Broker.Fitness;
using Chronik.Broker.Leadership;
using Chronik.Broker.Operations;
using Chronik.Broker.Partitions;
using Chronik.Groups;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Replication;

namespace Chronik.Broker;

/// <summary>A running node, as the gateway uses it. Thread-safe.</summary>
internal interface IBrokerNode
{
    NodeId Id { get; }

    string ClusterId { get; }

    /// <summary>The committed metadata that this node has applied; empty until the node is ready.</summary>
    MetadataImage Metadata { get; }

    /// <summary>False while a restarted node has reached no controller. Read this first: the metadata only get newer.</summary>
    internal bool HasLoadedMetadata => true;

    BrokerSettings Settings { get; }

    /// <summary>Reads old records from the object store; null without one.</summary>
    RemoteReader? RemoteReader { get; }

    /// <summary>The data directory, and the space on its disk.</summary>
    StorageStatus Storage { get; }

    /// <summary>This node's verdict on itself.</summary>
    internal FitnessReport Fitness => FitnessReport.Fit;

    /// <summary>True while the cluster may have topics or leaders that this node cannot learn of.</summary>
    internal bool IsStale => false;

    /// <summary>Null for a node that never stalls.</summary>
    internal StrandedRequests? StrandedRequests => null;

    /// <summary>This node's replica of a partition; null when it has none.</summary>
    Partition? Find(TopicPartition name);

    Partition? Find(TopicId topic, int partition);

    /// <summary>A partition's leader and replicas, on any node; null when the metadata does not contain the partition.</summary>
    PartitionLocation? Locate(TopicId topic, int partition);

    /// <summary>The node that leads the metadata; <see cref="NodeId.None"/> when unknown.</summary>
    NodeId Controller { get; }

    /// <summary>
    /// True while this node is in contact with another one. The metadata may lag behind, and call its broker down or live.
    /// </summary>
    bool IsReachable(NodeId node);

    /// <summary>
    /// True when consumers may read from another node's replicas: this node is in contact with it, and it is fit and not stopping.
    /// Other nodes would send the consumers back at once.
    /// </summary>
    bool CanServeReads(NodeId node);

    /// <summary>The state of the metadata's group (KIP-595), as its leader sees it; empty when no leader answers.</summary>
    Task<QuorumState> DescribeMetadataQuorumAsync();

    /// <summary>Snapshot transfers from and to this node, also those that wait, oldest first.</summary>
    IReadOnlyList<SnapshotTransferStatus> SnapshotTransfers { get; }

    /// <summary>Creates an actor below /user/chronik.</summary>
    Task<IActorRef> ActorOfAsync(Props props, string name);

    /// <summary>
    /// Sends a change of the metadata to the controller, on any node. Completes with one result for each item when the change is committed
    /// and applied here and new partitions have leaders, or at the timeout. Fails with <see cref="TimeoutException"/> when no controller
    /// answers, and with <see cref="MetadataAppendException"/> when the controller could not make the change or was lost. The change may
    /// still be made later.
    /// </summary>
    Task<IReadOnlyList<ItemResult>> SubmitAsync(MetadataCommand command, TimeSpan timeout);

    /// <inheritdoc cref="CopyBeforeDeletion.WaitAsync"/>
    Task<KafkaOffset> CopyBeforeDeletionAsync(Partition partition, KafkaOffset before, TimeSpan most);

    /// <summary>
    /// Transfers the leadership of partitions to other replicas, on any node. Completes with one result for each move, in order, when this
    /// node knows the new leaders, or at the timeout. Errors: UNKNOWN_TOPIC_OR_PARTITION; ELECTION_NOT_NEEDED if the replica already leads;
    /// PREFERRED_LEADER_NOT_AVAILABLE if it is not in sync, or its node is lost or stopping; LEADER_NOT_AVAILABLE without a current leader;
    /// REQUEST_TIMED_OUT.
    /// </summary>
    Task<IReadOnlyList<ItemResult>> MoveLeadersAsync(IReadOnlyList<LeaderMove> moves, TimeSpan timeout);

    /// <summary>Finds a group's coordinator. Creates __consumer_offsets if necessary.</summary>
    Task<(KafkaError Error, NodeId Coordinator)> FindGroupCoordinatorAsync(string groupId);

    /// <summary>
    /// Passes a request about one group to its coordinator. Null when the coordinator is not on this node, or its partition does not lead:
    /// then answer NOT_COORDINATOR.
    /// </summary>
    /// <param name="groupId">The group.</param>
    /// <param name="request">The request.</param>
    /// <param name="version">The request's version.</param>
    /// <param name="origin">The client.</param>
    /// <param name="confirmedAt">For TxnOffsetCommit: see <see cref="CoordinatorTransaction.ConfirmedAt"/>.</param>
    Task<IResponseMessage?> AskGroupCoordinatorAsync(
        string groupId, IRequestMessage request, short version, RequestOrigin origin, KafkaOffset? confirmedAt = null);

    /// <summary>Passes a request to all group coordinators on this node. The answers have no order.</summary>
    Task<IReadOnlyList<IResponseMessage>> AskAllGroupCoordinatorsAsync(IRequestMessage request, short version, RequestOrigin origin);

    /// <inheritdoc cref="HiddenJumps.FindAsync"/>
    internal Task<Dictionary<TopicPartition, HiddenJump>> FindHiddenJumpsAsync(IEnumerable<TopicPartition> names) =>
        Task.FromResult<Dictionary<TopicPartition, HiddenJump>>([]);

    /// <summary>The partition of __consumer_offsets with the group's data; null when the topic does not exist.</summary>
    TopicPartition? OffsetsPartitionOf(string groupId);

    /// <summary>Finds the coordinator of a transactional id. Creates __transaction_state if necessary.</summary>
    Task<(KafkaError Error, NodeId Coordinator)> FindTransactionCoordinatorAsync(string transactionalId);

    /// <summary>
    /// Passes a request about one transactional id to its coordinator. Null when the coordinator is not on this node, or its partition does
    /// not lead: then answer NOT_COORDINATOR. Cancelling <paramref name="withdrawn"/> prevents the effect of the request, unless the
    /// coordinator has already decided.
    /// </summary>
    Task<IResponseMessage?> AskTransactionCoordinatorAsync(
        string transactionalId, IRequestMessage request, short version, CancellationToken withdrawn = default);

    /// <summary>Passes a request to all transaction coordinators on this node. The answers have no order.</summary>
    Task<IReadOnlyList<IResponseMessage>> AskAllTransactionCoordinatorsAsync(IRequestMessage request, short version);

    /// <summary>
    /// Adds partitions to a transaction, or checks that it has them. The coordinator may be on any node. Returns one error for each
    /// partition, and never fails.
    /// </summary>
    Task<IReadOnlyList<KafkaError>> JoinTransactionAsync(JoinTransaction join);

    /// <summary>
    /// Ends a producer's transaction in a partition that this node leads, at an administrator's request. Completes when the marker is
    /// committed.
    /// </summary>
    Task<KafkaError> WriteMarkerAsync(TopicPartition partition, long producerId, short producerEpoch, bool isCommit, int coordinatorEpoch);
}
