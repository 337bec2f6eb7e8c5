using System.Text.Json;
using System.Text.Json.Nodes;

namespace Chronik.Schemas;

/// <summary>Takes the value of a keyword as the type that it must have, or refuses it with its path.</summary>
internal static class JsonSchemaSyntax
{
    public static SchemaException Invalid(this JsonNode json, string problem) => new($"{json.GetPath()}: {problem}");

    /// <summary>Up to draft 7, the keywords beside a $ref do not count.</summary>
    public static bool IsOnlyRef(this JsonObject json, JsonSchemaDraft draft) =>
        draft < JsonSchemaDraft.Draft2019 && json["$ref"] is not null;

    public static bool IsBoolean(this JsonNode json) => json.GetValueKind() is JsonValueKind.True or JsonValueKind.False;

    public static bool AsBoolean(this JsonNode json) => json.IsBoolean() ? (bool)json : throw json.Invalid("Expected true or false.");

    public static string AsText(this JsonNode json) =>
        json.GetValueKind() == JsonValueKind.String ? (string)json! : throw json.Invalid("Expected a string.");

    public static JsonSchemaNumber AsNumber(this JsonNode json) => json.GetValueKind() == JsonValueKind.Number
        ? JsonSchemaNumber.Parse(json.ToJsonString())
        : throw json.Invalid("Expected a number.");

    public static JsonArray AsList(this JsonNode json) => json as JsonArray ?? throw json.Invalid("Expected an array.");

    public static IEnumerable<JsonNode> AsItems(this JsonNode json) =>
        json.AsList().Select(item => item ?? throw json.Invalid("An item is null."));

    public static HashSet<string> AsNames(this JsonNode json) => [.. json.AsItems().Select(AsText)];

    public static IEnumerable<(string Name, JsonNode Value)> AsMembers(this JsonNode? json) => json switch
    {
        null => [],
        JsonObject members => members.Select(m => (m.Key, m.Value ?? throw json.Invalid($"{JsonSchemaText.Excerpt(m.Key)} is null."))),
        _ => throw json.Invalid("Expected an object."),
    };

    public static string AsKey(this JsonNode? json) =>
        JsonSchemaText.EqualityKey(
            JsonElement.Parse(json?.ToJsonString() ?? "null", new JsonDocumentOptions { MaxDepth = SchemaLimits.Depth }));
}
