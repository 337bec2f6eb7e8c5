using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Chronik.Metadata;

namespace Chronik.Broker;

/// <summary>
/// The JSON format of messages about the metadata and the nodes. There are few of them, JSON is readable in a capture, and a newer node may
/// add fields that the other one ignores.
/// </summary>
/// <remarks>
/// Each type is prepared by reflection at its first message, so a node without peers prepares none. A property that an older node does not
/// send keeps the value of its initializer. So the initializer of a new property must be right for older nodes.
/// </remarks>
internal static class RpcJson
{
    /// <summary>The format of all messages. Short names tell subtypes apart.</summary>
    public static readonly JsonSerializerOptions Wire = new()
    {
        IgnoreReadOnlyProperties = true,
        DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
        TypeInfoResolver = new DefaultJsonTypeInfoResolver { Modifiers = { NameSubtypes } },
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
            bool isArray = reader.TokenType == JsonTokenType.StartArray && reader.Read();
            string? key = isArray ? reader.GetString() : null;
            if (key is null || !reader.Read())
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
