using Chronik.Model;

namespace Chronik.Metadata;

/// <summary>The configs with which a topic demands records that have a schema.</summary>
internal static class SchemaConfigs
{
    public const string KeyValidation = "confluent.key.schema.validation";
    public const string ValueValidation = "confluent.value.schema.validation";
    public const string Depth = "chronik.schema.validation";

    private const string Payload = "payload";
    private const string ByTopic = "io.confluent.kafka.serializers.subject.TopicNameStrategy";

    public static IEnumerable<ConfigKey> Keys =>
    [
        Switch(KeyValidation, "key"),
        Switch(ValueValidation, "value"),
        Strategy("key"),
        Strategy("value"),
        new()
        {
            Name = Depth,
            Type = ConfigType.String,
            Default = "id",
            Check = ConfigValues.OneOf("id", Payload),
            Doc = "What schema validation checks: only the schema's id (id), or also that the bytes fit that schema (payload).",
        },
    ];

    public static SchemaChecks ChecksOf(IReadOnlyDictionary<string, string> configs)
    {
        SchemaChecks checks = SchemaChecks.None;
        if (configs.GetValueOrDefault(KeyValidation) == "true") checks |= SchemaChecks.Keys;
        if (configs.GetValueOrDefault(ValueValidation) == "true") checks |= SchemaChecks.Values;
        if (configs.GetValueOrDefault(Depth) == Payload) checks |= SchemaChecks.Payload;
        return checks;
    }

    public static string? Conflict(IReadOnlyDictionary<string, string> configs) => ChecksOf(configs) == SchemaChecks.Payload
        ? $"{Depth}={Payload} would check nothing: also set {ValueValidation}=true or {KeyValidation}=true, or set it to id."
        : null;

    private static ConfigKey Strategy(string part) => new()
    {
        Name = $"confluent.{part}.subject.name.strategy",
        Type = ConfigType.String,
        Default = ByTopic,
        Check = ConfigValues.OneOf(ByTopic),
        Doc = $"How schema validation finds the subject of a {part}. Only the default is supported.",
    };

    private static ConfigKey Switch(string name, string part) => new()
    {
        Name = name,
        Type = ConfigType.Boolean,
        Default = "false",
        Doc = $"Whether each {part} that is not null must name a schema of the subject TOPIC-{part}.",
    };
}
