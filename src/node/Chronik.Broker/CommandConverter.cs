using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Chronik.Metadata;

namespace Chronik.Broker;

/// <summary>Writes a command with its name in the first field, as .NET writes derived types.</summary>
/// <remarks>.NET itself would prepare all kinds of commands for the first one, which takes a tenth of a node's start.</remarks>
internal sealed class CommandConverter : JsonConverter<MetadataCommand>
{
    private const string NameField = "$type";

    private static readonly Dictionary<string, Type> Types = new(StringComparer.Ordinal)
    {
        ["form-cluster"] = typeof(FormCluster),
        ["create-topics"] = typeof(CreateTopics),
        ["restore-topics"] = typeof(RestoreTopics),
        ["delete-topics"] = typeof(DeleteTopics),
        ["restart-import"] = typeof(RestartImport),
        ["create-partitions"] = typeof(CreatePartitions),
        ["alter-configs"] = typeof(AlterConfigs),
        ["incremental-alter-configs"] = typeof(IncrementalAlterConfigs),
        ["allocate-producer-ids"] = typeof(AllocateProducerIds),
        ["register-broker"] = typeof(RegisterBroker),
        ["change-liveness"] = typeof(ChangeLiveness),
        ["change-level"] = typeof(ChangeLevel),
        ["drain-broker"] = typeof(DrainBroker),
        ["demote-broker"] = typeof(DemoteBroker),
        ["change-isr"] = typeof(ChangeIsr),
        ["alter-reassignments"] = typeof(AlterReassignments),
        ["change-replication-factor"] = typeof(ChangeReplicationFactor),
        ["complete-reassignment"] = typeof(CompleteReassignment),
        ["unregister-broker"] = typeof(UnregisterBroker),
        ["create-acls"] = typeof(CreateAcls),
        ["delete-acls"] = typeof(DeleteAcls),
        ["alter-credentials"] = typeof(AlterCredentials),
        ["alter-quotas"] = typeof(AlterQuotas),
        ["create-token"] = typeof(CreateToken),
        ["extend-token"] = typeof(ExtendToken),
        ["remove-expired-tokens"] = typeof(RemoveExpiredTokens),
    };

    private static readonly Dictionary<Type, string> Names = Types.ToDictionary(pair => pair.Value, pair => pair.Key);

    /// <summary>Adds the field with the name, if the type is a command.</summary>
    public static void AddName(JsonTypeInfo info)
    {
        if (!Names.TryGetValue(info.Type, out string? name)) return;
        JsonPropertyInfo field = info.CreateJsonPropertyInfo(typeof(string), NameField);
        field.Get = _ => name;
        field.Order = -1;
        info.Properties.Add(field);
    }

    public override MetadataCommand? Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options)
    {
        Utf8JsonReader ahead = reader;
        bool isNamed = ahead.Read() && ahead.TokenType == JsonTokenType.PropertyName && ahead.ValueTextEquals(NameField) && ahead.Read();
        string? name = isNamed ? ahead.GetString() : null;
        return name is not null && Types.TryGetValue(name, out Type? type)
            ? (MetadataCommand?)JsonSerializer.Deserialize(ref reader, type, options)
            : throw new JsonException($"this version does not know the command '{name}'");
    }

    public override void Write(Utf8JsonWriter writer, MetadataCommand value, JsonSerializerOptions options) =>
        JsonSerializer.Serialize(writer, value, value.GetType(), options);
}
