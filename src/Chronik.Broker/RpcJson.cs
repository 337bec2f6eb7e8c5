using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Chronik.Broker.Backup;
using Chronik.Broker.Bootstrap;
using Chronik.Broker.Controller;
using Chronik.Broker.Coordinators;
using Chronik.Broker.Leadership;
using Chronik.Broker.Operations;
using Chronik.Broker.Restarts;
using Chronik.Broker.Schedules;
using Chronik.Broker.Schemas;
using Chronik.Metadata;

namespace Chronik.Broker;

/// <summary>
/// The JSON format of messages about the metadata and the nodes. There are few of them, JSON is readable in a capture, and a newer node may
/// add fields that the other one ignores.
/// </summary>
[JsonSerializable(typeof(Submit))]
[JsonSerializable(typeof(CommandDone))]
[JsonSerializable(typeof(CommandRefused))]
[JsonSerializable(typeof(DescribeMetadataQuorum))]
[JsonSerializable(typeof(QuorumDescribed))]
[JsonSerializable(typeof(TransferLeaders))]
[JsonSerializable(typeof(LeadersTransferred))]
[JsonSerializable(typeof(NodeStopping))]
[JsonSerializable(typeof(AskNode))]
[JsonSerializable(typeof(NodeAnswered))]
[JsonSerializable(typeof(FormCluster))]
[JsonSerializable(typeof(ChangeLevel))]
[JsonSerializable(typeof(CreateTopics))]
[JsonSerializable(typeof(RestoreTopics))]
[JsonSerializable(typeof(DeleteTopics))]
[JsonSerializable(typeof(CreatePartitions))]
[JsonSerializable(typeof(AlterConfigs))]
[JsonSerializable(typeof(IncrementalAlterConfigs))]
[JsonSerializable(typeof(AllocateProducerIds))]
[JsonSerializable(typeof(RegisterBroker))]
[JsonSerializable(typeof(ChangeLiveness))]
[JsonSerializable(typeof(DrainBroker))]
[JsonSerializable(typeof(ChangeIsr))]
[JsonSerializable(typeof(AlterReassignments))]
[JsonSerializable(typeof(ChangeReplicationFactor))]
[JsonSerializable(typeof(CompleteReassignment))]
[JsonSerializable(typeof(UnregisterBroker))]
[JsonSerializable(typeof(CreateAcls))]
[JsonSerializable(typeof(DeleteAcls))]
[JsonSerializable(typeof(AlterCredentials))]
[JsonSerializable(typeof(AlterQuotas))]
[JsonSerializable(typeof(CreateToken))]
[JsonSerializable(typeof(ExtendToken))]
[JsonSerializable(typeof(RemoveExpiredTokens))]
[JsonSerializable(typeof(TopicResult))]
[JsonSerializable(typeof(ConfigResult))]
[JsonSerializable(typeof(ProducerIdsResult))]
[JsonSerializable(typeof(AclsDeleted))]
[JsonSerializable(typeof(UserResult))]
[JsonSerializable(typeof(TokenResult))]
[JsonSerializable(typeof(Hello))]
[JsonSerializable(typeof(Welcome))]
[JsonSerializable(typeof(JoinRejected))]
[JsonSerializable(typeof(Propose))]
[JsonSerializable(typeof(Accepted))]
[JsonSerializable(typeof(Withdrawn))]
[JsonSerializable(typeof(Formed))]
[JsonSerializable(typeof(DescribeNode))]
[JsonSerializable(typeof(NodeDescribed))]
[JsonSerializable(typeof(DescribeEndOffsets))]
[JsonSerializable(typeof(LeaderEndOffsets))]
[JsonSerializable(typeof(DescribeSync))]
[JsonSerializable(typeof(SyncDescribed))]
[JsonSerializable(typeof(BalancerRequest))]
[JsonSerializable(typeof(BalancerAnswer))]
[JsonSerializable(typeof(LeaveCluster))]
[JsonSerializable(typeof(JoinTransaction))]
[JsonSerializable(typeof(TransactionJoined))]
[JsonSerializable(typeof(WriteMarkers))]
[JsonSerializable(typeof(MarkersWritten))]
[JsonSerializable(typeof(ShareStateRequest))]
[JsonSerializable(typeof(ShareStateResponse))]
[JsonSerializable(typeof(AwaitMetadata))]
[JsonSerializable(typeof(MetadataPropagated))]
[JsonSerializable(typeof(ReadSchemas))]
[JsonSerializable(typeof(SchemaPage))]
[JsonSerializable(typeof(PointRequest))]
[JsonSerializable(typeof(PointAnswer))]
[JsonSerializable(typeof(DescribeCopies))]
[JsonSerializable(typeof(CopiesDescribed))]
[JsonSerializable(typeof(FindWaiting))]
[JsonSerializable(typeof(WaitingFound))]
[JsonSerializable(typeof(AppendDelivery))]
[JsonSerializable(typeof(DeliveryAppended))]
[JsonSerializable(typeof(AppendSchemas))]
[JsonSerializable(typeof(SchemasAppended))]
internal sealed partial class RpcJson : JsonSerializerContext
{
    /// <summary>The format of all messages. Short names tell subtypes apart.</summary>
    public static readonly JsonSerializerOptions Wire = new()
    {
        IgnoreReadOnlyProperties = true,
        DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
        TypeInfoResolver = new RpcJson().WithAddedModifier(NameSubtypes),
        Converters = { new CommandConverter(), new ConfigKeyConverter(), new PairConverter() },
    };

    private static void NameSubtypes(JsonTypeInfo info)
    {
        CommandConverter.AddName(info);
        if (info.Type == typeof(ItemResult))
        {
            info.PolymorphismOptions = Subtypes(
                (typeof(ItemResult), "item"), (typeof(TopicResult), "topic"), (typeof(ConfigResult), "config"),
                (typeof(ProducerIdsResult), "producer-ids"), (typeof(AclsDeleted), "acls-deleted"), (typeof(UserResult), "user"),
                (typeof(TokenResult), "token"));
        }
    }

    private static JsonPolymorphismOptions Subtypes(params (Type Type, string Name)[] subtypes)
    {
        JsonPolymorphismOptions options = new();
        foreach ((Type type, string name) in subtypes) options.DerivedTypes.Add(new JsonDerivedType(type, name));
        return options;
    }

    /// <summary>A config key is sent by its name, because both sides know its definition.</summary>
    private sealed class ConfigKeyConverter : JsonConverter<ConfigKey>
    {
        public override ConfigKey Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options)
        {
            string name = reader.GetString() ?? "";
            return TopicConfigs.Find(name) ?? BrokerConfigs.Find(name)
                ?? new ConfigKey { Name = name, Type = Metadata.ConfigType.String, Default = "", Doc = "" }; // A key of a newer broker.
        }

        public override void Write(Utf8JsonWriter writer, ConfigKey value, JsonSerializerOptions options) =>
            writer.WriteStringValue(value.Name);
    }

    /// <summary>Writes a config as [key, value]. Its properties are read-only, so the default format would omit them.</summary>
    private sealed class PairConverter : JsonConverter<KeyValuePair<string, string?>>
    {
        public override KeyValuePair<string, string?> Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options)
        {
            if (reader.TokenType != JsonTokenType.StartArray || !reader.Read() || reader.GetString() is not { } key || !reader.Read())
                throw new JsonException("a config is [key, value]");
            string? value = reader.GetString();
            if (!reader.Read() || reader.TokenType != JsonTokenType.EndArray) throw new JsonException("a config is [key, value]");
            return new(key, value);
        }

        public override void Write(Utf8JsonWriter writer, KeyValuePair<string, string?> value, JsonSerializerOptions options)
        {
            writer.WriteStartArray();
            writer.WriteStringValue(value.Key);
            writer.WriteStringValue(value.Value);
            writer.WriteEndArray();
        }
    }
}
