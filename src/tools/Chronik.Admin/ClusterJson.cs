using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using Chronik.Metadata;
using Chronik.Model;

namespace Chronik.Admin;

/// <summary>The answer to an operator's command.</summary>
/// <param name="Ok">Whether the command was accepted.</param>
/// <param name="Error">The name of Kafka's error code; null if the command was accepted.</param>
/// <param name="Message">What happens now, or why the command was refused.</param>
internal sealed record OperationAnswer(bool Ok, string? Error, string Message);

/// <summary>What the balancer would do.</summary>
/// <param name="Moves">Partitions that would get other replicas, or another preferred leader.</param>
/// <param name="Stuck">Replicas that should leave their broker, but that no other broker can take.</param>
/// <param name="Reason">Why the balancer is not moving them now; null if it is, or if there is nothing to move.</param>
internal sealed record PlanAnswer(IReadOnlyList<BalancerMove> Moves, IReadOnlyList<StuckReplica> Stuck, string? Reason);

/// <summary>The JSON of the /cluster endpoints: names in camelCase, nodes as numbers, -1 for none.</summary>
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, Converters = [typeof(NodeIdConverter)])]
[JsonSerializable(typeof(ClusterStatus))]
[JsonSerializable(typeof(OperationAnswer))]
[JsonSerializable(typeof(PlanAnswer))]
[JsonSerializable(typeof(StopAnswer))]
[JsonSerializable(typeof(FailureReport))]
[JsonSerializable(typeof(TriedAddress[]))]
[JsonSerializable(typeof(JsonNode))]
[JsonSerializable(typeof(RestoreAnswer))]
[JsonSerializable(typeof(BackupAnswer))]
[JsonSerializable(typeof(VerifyAnswer))]
[JsonSerializable(typeof(ClientPage))]
[JsonSerializable(typeof(List<KeptTopicAnswer>))]
internal sealed partial class ClusterJson : JsonSerializerContext;

internal sealed class NodeIdConverter : JsonConverter<NodeId>
{
    public override NodeId Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) => new(reader.GetInt32());

    public override void Write(Utf8JsonWriter writer, NodeId value, JsonSerializerOptions options) => writer.WriteNumberValue(value.Value);
}
