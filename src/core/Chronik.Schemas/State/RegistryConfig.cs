using System.Text.Json;
using System.Text.Json.Nodes;

namespace Chronik.Schemas;

/// <summary>The config of a subject, a context or the registry. Each setting may be absent. Immutable.</summary>
internal sealed class RegistryConfig
{
    /// <summary>The level's name in records and in answers to GET. PUT has another one.</summary>
    public const string LevelField = "compatibilityLevel";

    private static readonly string[] Texts = ["alias", "compatibilityPolicy", "compatibilityGroup"];
    private static readonly string[] Flags = ["normalize", "validateFields", "validateNewSchemas", "validateRules"];

    private RegistryConfig(JsonObject fields)
    {
        Fields = JsonElement.Parse(JsonFields.Print(fields));
        Alias = Fields.TextField("alias");
    }

    public static RegistryConfig Default { get; } = new(new JsonObject { [LevelField] = "BACKWARD" });

    public JsonElement Fields { get; }

    public string? Alias { get; }

    public string? Level => Fields.TextField(LevelField);

    public string? Policy => Fields.TextField("compatibilityPolicy")?.ToUpperInvariant();

    /// <summary>A property of the metadata. Only versions in which it has the same value are compared.</summary>
    public string? Group => Fields.TextField("compatibilityGroup");

    public bool Normalizes => Fields.FlagField("normalize") == true;

    public static RegistryConfig Read(JsonElement json, string levelField = LevelField)
    {
        JsonObject fields = new JsonObject().Put(LevelField, json.TextField(levelField)?.ToUpperInvariant());
        foreach (string name in Texts) fields.Put(name, json.TextField(name));
        foreach (string name in Flags) fields.Put(name, json.FlagField(name));
        foreach (string layer in new[] { "default", "override" })
        {
            // An empty object stays, so that it can replace an earlier setting.
            if (json.Field($"{layer}Metadata") is { } metadata)
                fields[$"{layer}Metadata"] = JsonNode.Parse(DataContract.MergeMetadata(metadata) ?? "{}");
            if (json.Field($"{layer}RuleSet") is { } rules)
                fields[$"{layer}RuleSet"] = JsonNode.Parse(DataContract.MergeRuleSets(rules) ?? "{}");
        }

        return new RegistryConfig(fields);
    }

    /// <summary>These settings, and those of another config where this one has none.</summary>
    public RegistryConfig WithFallback(RegistryConfig? other)
    {
        JsonObject fields = other?.ToJson() ?? [];
        foreach ((string name, JsonNode? value) in ToJson()) fields[name] = value?.DeepClone();
        return new RegistryConfig(fields);
    }

    public JsonObject ToJson(string levelField = LevelField)
    {
        JsonObject json = JsonObject.Create(Fields)!;
        json.Remove(LevelField);
        return json.Put(levelField, Level);
    }
}
