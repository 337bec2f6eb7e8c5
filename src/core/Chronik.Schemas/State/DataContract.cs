using System.Text.Json;
using System.Text.Json.Nodes;

namespace Chronik.Schemas;

/// <summary>
/// Metadata and rule sets, which the registry stores and clients enforce. Each is JSON in one canonical form, or null if it is empty. Its
/// fields have the order in which they enter a schema's GUID.
/// </summary>
internal static class DataContract
{
    public static IReadOnlyList<string> RuleLists { get; } = ["migrationRules", "domainRules", "encodingRules"];

    /// <summary>Merges metadata. Later layers win.</summary>
    public static string? MergeMetadata(params JsonElement?[] layers)
    {
        JsonElement[] all = [.. layers.OfType<JsonElement>()];
        if (all.Length == 0) return null;
        return Print(new JsonObject()
            .Put("tags", Map(all.SelectMany(layer => layer.ObjectField("tags")), tags => Set(tags.AsArray("tags"), "tags")))
            .Put("properties", Map(all.SelectMany(layer => layer.ObjectField("properties")), value => value.AsText("properties")))
            .Put("sensitive", Set(all.SelectMany(layer => layer.ArrayField("sensitive")), "sensitive")));
    }

    /// <summary>Merges rule sets. A later rule replaces an earlier one of the same name.</summary>
    public static string? MergeRuleSets(params JsonElement?[] layers)
    {
        JsonElement[] all = [.. layers.OfType<JsonElement>()];
        if (all.Length == 0) return null;
        JsonObject merged = [];
        foreach (string list in RuleLists)
        {
            IEnumerable<JsonElement> lastFirst = all.SelectMany(layer => layer.ArrayField(list)).Reverse();
            merged.Put(list, new JsonArray([.. lastFirst.DistinctBy(rule => rule.TextField("name")).Reverse().Select(Rule)]));
        }

        return Print(merged.Put("enableAt", all.Select(layer => layer.TextField("enableAt")).LastOrDefault(value => value is not null)));
    }

    public static JsonElement? Parse(string? json)
    {
        PausePoint.Pass(); // Lets the caller pause or cancel a search, which parses the metadata of every version.
        return json is null ? null : JsonElement.Parse(json);
    }

    public static string? Property(string? metadata, string key) => Parse(metadata)?.Field("properties")?.TextField(key);

    /// <param name="value">Null removes the property.</param>
    public static string? WithProperty(string? metadata, string key, string? value)
    {
        if (Property(metadata, key) == value) return metadata;
        JsonObject layer = new() { ["properties"] = new JsonObject { [key] = value } };
        return MergeMetadata(Parse(metadata), Parse(layer.ToJsonString()));
    }

    /// <summary>What metadata or a rule set adds to a GUID: all values, and the keys that users have chosen.</summary>
    /// <param name="isTop">True for the root and for a rule in a list. Their keys are fixed by the format, and are not hashed.</param>
    public static string HashedText(JsonElement json, bool isTop = true) => json.ValueKind switch
    {
        JsonValueKind.Object => string.Concat(
            json.EnumerateObject().Select(field => (isTop ? "" : field.Name) + HashedText(field.Value, isTop: false))),
        JsonValueKind.Array => string.Concat(json.EnumerateArray().Select(item => HashedText(item))),
        JsonValueKind.String => json.GetString()!,
        JsonValueKind.True => "\u0001",
        _ => "",
    };

    private static JsonObject Rule(JsonElement rule) => new JsonObject()
        .Put("name", rule.TextField("name"))
        .Put("doc", rule.TextField("doc"))
        .Put("kind", rule.TextField("kind") ?? "TRANSFORM")
        .Put("mode", rule.TextField("mode") ?? "WRITEREAD")
        .Put("type", rule.TextField("type"))
        .Put("tags", Set(rule.ArrayField("tags"), "tags"))
        .Put("params", Map(rule.ObjectField("params"), value => value.AsText("params")))
        .Put("expr", rule.TextField("expr"))
        .Put("onSuccess", rule.TextField("onSuccess"))
        .Put("onFailure", rule.TextField("onFailure"))
        .Put("disabled", rule.FlagField("disabled") ?? false);

    /// <summary>An object with sorted fields. Of two fields with one name the last wins, and a null removes the field.</summary>
    private static JsonObject Map(IEnumerable<JsonProperty> fields, Func<JsonElement, JsonNode> read)
    {
        IEnumerable<JsonProperty> winners = fields.Reverse().DistinctBy(field => field.Name);
        JsonObject map = [];
        foreach (JsonProperty field in winners.OrderBy(field => field.Name, StringComparer.Ordinal))
        {
            if (field.Value.ValueKind != JsonValueKind.Null) map.Add(field.Name, read(field.Value));
        }

        return map;
    }

    private static JsonArray Set(IEnumerable<JsonElement> items, string name) =>
        new([.. items.Select(item => item.AsText(name)).Distinct().Order(StringComparer.Ordinal)]);

    private static string? Print(JsonObject json) => json.Count == 0 ? null : JsonFields.Print(json);
}
