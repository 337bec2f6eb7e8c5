using System.Text.Json;
using Akka.Actor;
using Akka.Serialization;
using Chronik.Broker.Backup;
using Chronik.Broker.Bootstrap;
using Chronik.Broker.Controller;
using Chronik.Broker.Coordinators;
using Chronik.Broker.Leadership;
using Chronik.Broker.Operations;
using Chronik.Broker.Restarts;
using Chronik.Broker.Schedules;
using Chronik.Broker.Schemas;

namespace Chronik.Broker;

/// <summary>Serializes each <see cref="IRpcMessage"/> as JSON. The manifest names the type and the version of its format.</summary>
internal sealed class RpcSerializer(ExtendedActorSystem system) : SerializerWithStringManifest(system)
{
    private static readonly Dictionary<string, Type> Types = new(StringComparer.Ordinal)
    {
        ["submit-1"] = typeof(Submit),
        ["done-1"] = typeof(CommandDone),
        ["refused-1"] = typeof(CommandRefused),
        ["describe-quorum-1"] = typeof(DescribeMetadataQuorum),
        ["quorum-1"] = typeof(QuorumDescribed),
        ["move-leaders-1"] = typeof(TransferLeaders),
        ["leaders-moved-1"] = typeof(LeadersTransferred),
        ["stopping-1"] = typeof(NodeStopping),
        ["ask-node-1"] = typeof(AskNode),
        ["node-answered-1"] = typeof(NodeAnswered),
        ["hello-1"] = typeof(Hello),
        ["welcome-1"] = typeof(Welcome),
        ["unwelcome-1"] = typeof(JoinRejected),
        ["propose-1"] = typeof(Propose),
        ["accepted-1"] = typeof(Accepted),
        ["withdrawn-1"] = typeof(Withdrawn),
        ["formed-1"] = typeof(Formed),
        ["describe-node-1"] = typeof(DescribeNode),
        ["node-described-1"] = typeof(NodeDescribed),
        ["describe-ends-1"] = typeof(DescribeEndOffsets),
        ["led-ends-1"] = typeof(LeaderEndOffsets),
        ["describe-sync-1"] = typeof(DescribeSync),
        ["sync-described-1"] = typeof(SyncDescribed),
        ["balancer-request-1"] = typeof(BalancerRequest),
        ["balancer-answer-1"] = typeof(BalancerAnswer),
        ["leave-1"] = typeof(LeaveCluster),
        ["join-transaction-1"] = typeof(JoinTransaction),
        ["transaction-joined-1"] = typeof(TransactionJoined),
        ["write-markers-1"] = typeof(WriteMarkers),
        ["markers-written-1"] = typeof(MarkersWritten),
        ["order-shares-1"] = typeof(ShareStateRequest),
        ["shares-ordered-1"] = typeof(ShareStateResponse),
        ["await-metadata-1"] = typeof(AwaitMetadata),
        ["metadata-shown-1"] = typeof(MetadataPropagated),
        ["read-schemas-1"] = typeof(ReadSchemas),
        ["schema-page-1"] = typeof(SchemaPage),
        ["describe-copies-1"] = typeof(DescribeCopies),
        ["copies-described-1"] = typeof(CopiesDescribed),
        ["point-request-1"] = typeof(PointRequest),
        ["point-answer-1"] = typeof(PointAnswer),
        ["find-waiting-1"] = typeof(FindWaiting),
        ["waiting-found-1"] = typeof(WaitingFound),
        ["append-move-1"] = typeof(AppendDelivery),
        ["move-appended-1"] = typeof(DeliveryAppended),
        ["append-schemas-1"] = typeof(AppendSchemas),
        ["schemas-appended-1"] = typeof(SchemasAppended),
    };

    private static readonly Dictionary<Type, string> Manifests = Types.ToDictionary(pair => pair.Value, pair => pair.Key);

    /// <summary>Identifies this serializer between nodes: never change it.</summary>
    public override int Identifier => 9_204;

    public override string Manifest(object o) => Manifests[o.GetType()];

    public override byte[] ToBinary(object obj) => JsonSerializer.SerializeToUtf8Bytes(obj, obj.GetType(), RpcJson.Wire);

    public override object FromBinary(byte[] bytes, string manifest) => Types.TryGetValue(manifest, out Type? type)
        ? JsonSerializer.Deserialize(bytes, type, RpcJson.Wire)!
        : throw new ArgumentException(
            $"this version does not know messages of the kind '{manifest}', but {string.Join(", ", Types.Keys)}", nameof(manifest));
}
