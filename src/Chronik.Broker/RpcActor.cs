using Akka.Actor;
using Chronik.Broker.Backup;
using Chronik.Broker.Controller;
using Chronik.Broker.Coordinators;
using Chronik.Broker.Leadership;
using Chronik.Broker.Operations;
using Chronik.Broker.Partitions;
using Chronik.Broker.Restarts;
using Chronik.Broker.Schedules;
using Chronik.Broker.Schemas;
using Chronik.Broker.Transport;
using Chronik.Model;

namespace Chronik.Broker;

/// <summary>/user/chronik/rpc: receives the messages of other nodes.</summary>
/// <remarks>
/// <code>
///   another node's router -- Submit --------------------> rpc -- Submit ----------> controller, which answers
///   another node's router -- DescribeMetadataQuorum ----> rpc -- DescribeQuorum --> replica of __cluster_metadata, which answers
///   another node's mover --- TransferLeaders ---------------> rpc -- TransferLeaders -----> leaderships, which answers
///   another node's leaderships -- NodeStopping ---------> rpc -- noted by the hub
///   standbys, gateways ----- DescribeEndOffsets --------> rpc, which answers
///   operators, balancers --- IAdminMessage -------------> rpc -- the same --------> controller -- the same --> balancer, which answers
///   another node's gateway - JoinTransaction -----------> rpc -- TransactionRequest --> coordinator of the transaction, which answers
///   another node's coordinator - WriteMarkers ----------> rpc -- appended to partitions that are led here
///   another node's coordinator - ShareStateRequest -----> rpc -- CoordinatorOrder -> replicas that lead here, which answer
///   another node's coordinator - AwaitMetadata ---------> rpc, which answers when this node shows the metadata
///   another node's registry - ReadSchemas, AppendSchemas -> rpc -- the replica of _schemas that leads here
///   another node's replica - AppendDelivery ----------------> rpc -- appended to the partition that is led here
///   another node's gateway - FindWaiting ---------------> rpc -- FindIds ---------> replicas that lead here, which answer
///   another node's backup -- DescribeCopies ------------> rpc, which answers
///   the controller's backup - PointRequest -------------> rpc, which answers
///   another node's check --- DescribeSync --------------> rpc, which answers when this node's replicas have had time to catch up
///   another node's page ---- AskNode -------------------> rpc -- asks this node's own page, which answers
/// </code>
/// </remarks>
internal sealed class RpcActor : ReceiveActor
{
    public const string Name = "rpc";

    public RpcActor(
        IActorRef controller, IActorRef leaderships, LocalPartitions partitions, PeerHub peers, NodeRequests requests,
        TransactionRouter? transactions, MarkerWriter? markers, ShareRouter? shares, SchemaLog? schemas, ScheduleIds? schedules,
        PartitionBackups? backups, SyncCheck? sync)
    {
        Receive<Submit>(controller.Forward);
        Receive<TransferLeaders>(leaderships.Forward);
        Receive<NodeStopping>(stopping => peers.Stops(stopping.Node));
        Receive<DescribeEndOffsets>(request => Task.Run(() => LeaderEndOffsets.Of(partitions, request)).PipeTo(Sender));
        Receive<IAdminMessage>(controller.Forward);
        if (transactions is not null) Receive<JoinTransaction>(join => transactions.JoinHereAsync(join).PipeTo(Sender));
        if (markers is not null) Receive<WriteMarkers>(order => markers.WriteAsync(order).PipeTo(Sender));
        if (shares is not null) Receive<ShareStateRequest>(order => shares.ApplyHereAsync(order).PipeTo(Sender));
        if (schemas is not null) Receive<ReadSchemas>(read => schemas.ReadHereAsync(read).PipeTo(Sender));
        if (schemas is not null) Receive<AppendSchemas>(append => schemas.AppendHereAsync(append).PipeTo(Sender));
        if (schedules is not null) Receive<AppendDelivery>(append => schedules.Moves.AppendHereAsync(append).PipeTo(Sender));
        if (schedules is not null) Receive<FindWaiting>(question => schedules.Search.FindHereAsync(question).PipeTo(Sender));
        if (backups is not null) Receive<DescribeCopies>(request => Sender.Tell(backups.Answer(request)));
        if (backups is not null) Receive<PointRequest>(request => Sender.Tell(backups.Points.Answer(request)));
        if (sync is not null) Receive<DescribeSync>(_ => Task.Run(sync.AnswerAsync).PipeTo(Sender));
        Receive<AwaitMetadata>(wait => requests.AnswerAsync(wait).PipeTo(Sender));
        Receive<AskNode>(ask => requests.AnswerAsync(ask).PipeTo(Sender));
        Receive<DescribeMetadataQuorum>(_ =>
        {
            if (partitions.Find(PartitionId.Metadata) is { View.IsLeader: true } log)
                log.DescribeQuorumAsync().PipeTo(Sender, success: state => new QuorumDescribed(state));
            else Sender.Tell(new CommandRefused(KafkaError.NotController, "this node does not lead the metadata"));
        });
    }
}
