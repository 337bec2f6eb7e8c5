using System.Text.Json;
using System.Text.Json.Serialization;
using Chronik.Metadata;
using Chronik.Model;

namespace Chronik.Clients;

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

/// <summary>The topics that the object store has of a lost cluster, and that a new cluster restores.</summary>
internal sealed record RestoreAnswer(string ClusterId, IReadOnlyList<RestoredTopicAnswer> Topics)
{
    /// <summary>How the new cluster differs from the old one. Null from a node of an older version.</summary>
    public IReadOnlyList<string>? Notes { get; init; }
}

/// <param name="Records">About how many records: the offsets from the start of each log to its end.</param>
/// <param name="Missing">How many records between them are lost, because objects are missing.</param>
/// <param name="LatestUpload">Null if nothing was ever copied.</param>
internal sealed record RestoredTopicAnswer(string Name, int Partitions, long Records, long Missing, DateTimeOffset? LatestUpload);

/// <summary>The JSON of the /cluster endpoints: names in camelCase, nodes as numbers, -1 for none.</summary>
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, Converters = [typeof(NodeIdConverter)])]
[JsonSerializable(typeof(ClusterStatus))]
[JsonSerializable(typeof(OperationAnswer))]
[JsonSerializable(typeof(PlanAnswer))]
[JsonSerializable(typeof(RestoreAnswer))]
internal sealed partial class ClusterJson : JsonSerializerContext;

internal sealed class NodeIdConverter : JsonConverter<NodeId>
{
    public override NodeId Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) => new(reader.GetInt32());

    public override void Write(Utf8JsonWriter writer, NodeId value, JsonSerializerOptions options) => writer.WriteNumberValue(value.Value);
}
