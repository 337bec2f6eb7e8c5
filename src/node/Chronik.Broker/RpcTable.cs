using Akka.Actor;
using Chronik.Broker.Backup;
using Chronik.Broker.Bootstrap;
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

/// <summary>The actors and services of a node that handle the requests of other nodes.</summary>
internal sealed record RpcReceivers(IActorRef Controller, IActorRef Leaderships, PeerHub Peers, NodeSetup Services);

/// <summary>Handles a request inside <see cref="RpcActor"/>, so it must not block. The answer goes to the sender.</summary>
internal delegate void RpcHandler<in TRequest>(RpcReceivers node, TRequest request, IActorRef sender);

/// <param name="Manifest">Names the type and the version of its format between nodes: never change it.</param>
internal sealed record RpcFormat(string Manifest, Type Type);

/// <summary>All requests between nodes. A row has the types and manifests of a request and its answer, and the handler.</summary>
/// <remarks>
/// To add a request, add a row here and its manifests to docs/internals/formats.md, and send it with <see cref="NodeRpcClient"/>. All
/// changes of the metadata share the request <see cref="Submit"/>; <see cref="CommandConverter"/> names their commands.
/// </remarks>
internal static class RpcTable
{
    private static readonly Row[] Rows =
    [
        Request<Submit, CommandDone>("submit-1", "done-1", ForwardToController),
        Message<CommandRefused>("refused-1"), // The controller may answer any request with it.
        Request<DescribeMetadataQuorum, QuorumDescribed>("describe-quorum-1", "quorum-1",
            (node, _, sender) => DescribeQuorum(node.Services.Partitions, sender)),
        Request<TransferLeaders, LeadersTransferred>("move-leaders-1", "leaders-moved-1",
            (node, request, sender) => node.Leaderships.Tell(request, sender)),
        OneWay<NodeStopping>("stopping-1", (node, stopping, _) => node.Peers.OnNodeStopping(stopping.Node)),
        Request<AskNode, NodeAnswered>("ask-node-1", "node-answered-1",
            (node, request, sender) => node.Services.Requests.AnswerAsync(request).PipeTo(sender)),

        // The bootstrap actors send these directly to each other.
        Message<Hello>("hello-1"),
        Message<Welcome>("welcome-1"),
        Message<JoinRejected>("unwelcome-1"),
        Message<Propose>("propose-1"),
        Message<Accepted>("accepted-1"),
        Message<Withdrawn>("withdrawn-1"),
        Message<Formed>("formed-1"),

        Request<DescribeNode, NodeDescribed>("describe-node-1", "node-described-1", ForwardToController),
        Request<DescribeEndOffsets, LeaderEndOffsets>("describe-ends-1", "led-ends-1",
            (node, request, sender) => Task.Run(() => LeaderEndOffsets.Of(node.Services.Partitions, request)).PipeTo(sender)),
        Request<DescribeSync, SyncDescribed>("describe-sync-1", "sync-described-1",
            (node, _, sender) => Task.Run(node.Services.Sync.AnswerAsync).PipeTo(sender)),
        Request<BalancerRequest, BalancerAnswer>("balancer-request-1", "balancer-answer-1", ForwardToController),
        OneWay<LeaveCluster>("leave-1", ForwardToController),
        Request<JoinTransaction, TransactionJoined>("join-transaction-1", "transaction-joined-1",
            (node, request, sender) => node.Services.TransactionRouter.JoinHereAsync(request).PipeTo(sender)),
        Request<WriteMarkers, MarkersWritten>("write-markers-1", "markers-written-1",
            (node, request, sender) => node.Services.Markers.WriteAsync(request).PipeTo(sender)),
        Request<ShareStateRequest, ShareStateResponse>("order-shares-1", "shares-ordered-1",
            (node, request, sender) => node.Services.Shares.ApplyHereAsync(request).PipeTo(sender)),
        Request<AwaitMetadata, MetadataPropagated>("await-metadata-1", "metadata-shown-1",
            (node, request, sender) => node.Services.Requests.AnswerAsync(request).PipeTo(sender)),
        Request<ReadSchemas, SchemaPage>("read-schemas-1", "schema-page-1",
            (node, request, sender) => node.Services.SchemaLog.ReadHereAsync(request).PipeTo(sender)),
        Request<DescribeCopies, CopiesDescribed>("describe-copies-1", "copies-described-1",
            (node, request, sender) => sender.Tell(node.Services.Backup.Backups.Answer(request))),
        Request<PointRequest, PointAnswer>("point-request-1", "point-answer-1",
            (node, request, sender) => sender.Tell(node.Services.Backup.Backups.Points.Answer(request))),
        Request<CanRepair, RepairAnswer>("can-repair-1", "repair-answer-1",
            (node, request, sender) => sender.Tell(RepairAnswer.Of(node.Services.Partitions, request))),
        Request<FindWaiting, WaitingFound>("find-waiting-1", "waiting-found-1",
            (node, request, sender) => node.Services.Schedules.Search.FindHereAsync(request).PipeTo(sender)),
        Request<AppendDelivery, DeliveryAppended>("append-move-1", "move-appended-1",
            (node, request, sender) => node.Services.Schedules.Deliveries.AppendHereAsync(request).PipeTo(sender)),
        Request<AppendSchemas, SchemasAppended>("append-schemas-1", "schemas-appended-1",
            (node, request, sender) => node.Services.SchemaLog.AppendHereAsync(request).PipeTo(sender)),
    ];

    private static readonly Dictionary<Type, Row> RowsByRequest = Rows.ToDictionary(row => row.Request.Type);

    /// <summary>The formats of all requests and answers.</summary>
    public static IEnumerable<RpcFormat> Formats()
    {
        foreach (Row row in Rows)
        {
            yield return row.Request;
            if (row.Answer is not null) yield return row.Answer;
        }
    }

    public static RpcHandler<object>? FindHandler(Type request) => RowsByRequest.GetValueOrDefault(request)?.Handler;

    private static Row Request<TRequest, TAnswer>(string manifest, string answerManifest, RpcHandler<TRequest> handler)
        where TRequest : IRpcMessage
        where TAnswer : IRpcMessage =>
        OneWay(manifest, handler) with { Answer = new RpcFormat(answerManifest, typeof(TAnswer)) };

    /// <summary>A request without an answer.</summary>
    private static Row OneWay<TRequest>(string manifest, RpcHandler<TRequest> handler)
        where TRequest : IRpcMessage =>
        Message<TRequest>(manifest) with { Handler = (node, request, sender) => handler(node, (TRequest)request, sender) };

    /// <summary>A message that does not go to <see cref="RpcActor"/>, and so needs only a manifest.</summary>
    private static Row Message<TMessage>(string manifest)
        where TMessage : IRpcMessage =>
        new(new RpcFormat(manifest, typeof(TMessage)), Answer: null, Handler: null);

    private static void ForwardToController(RpcReceivers node, IRpcMessage request, IActorRef sender) =>
        node.Controller.Tell(request, sender);

    private static void DescribeQuorum(LocalPartitions partitions, IActorRef sender)
    {
        if (partitions.Find(PartitionId.Metadata) is { View.IsLeader: true } log)
            log.DescribeQuorumAsync().PipeTo(sender, success: state => new QuorumDescribed(state));
        else sender.Tell(new CommandRefused(KafkaError.NotController, "this node does not lead the metadata"));
    }

    private sealed record Row(RpcFormat Request, RpcFormat? Answer, RpcHandler<object>? Handler);
}
