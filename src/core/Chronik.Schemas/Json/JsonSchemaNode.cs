using System.Security.Cryptography;
using System.Text;
using System.Text.Json.Nodes;

namespace Chronik.Schemas;

/// <summary>One schema or subschema, in the same terms for all drafts. Nothing changes it once its document is loaded.</summary>
internal sealed class JsonSchemaNode(JsonNode json, JsonSchemaResource resource)
{
    public JsonSchemaResource Resource => resource;

    /// <summary>The same for nodes with the same text.</summary>
    public string Fingerprint => field ??= Convert.ToBase64String(SHA256.HashData(Encoding.UTF8.GetBytes(json.ToJsonString())));

    /// <summary>Set for the schemas true and false.</summary>
    public bool? Verdict { get; set; }
    public JsonSchemaNode? Ref { get; set; }
    public (JsonSchemaNode Target, string? Anchor)? DynamicRef { get; set; }
    public string[]? Types { get; set; }
    public bool HasTypeList { get; set; }
    public bool HasDefault { get; set; }

    /// <summary>Kafka Connect marks decimals so, whether it writes them as strings or as numbers.</summary>
    public bool IsConnectBytes { get; set; }

    /// <summary>Values by their <see cref="JsonSchemaText.EqualityKey"/>, as is <see cref="Const"/>.</summary>
    public HashSet<string>? Enum { get; set; }
    public string? Const { get; set; }
    public (JsonSchemaBound Bound, JsonSchemaNumber Limit)[] Bounds { get; set; } = [];
    public JsonSchemaNumber? MultipleOf { get; set; }
    public JsonSchemaPattern? Pattern { get; set; }
    public JsonSchemaObject? Object { get; set; }
    public JsonSchemaArray? Array { get; set; }
    public JsonSchemaNode[]? AllOf { get; set; }
    public JsonSchemaNode[]? AnyOf { get; set; }
    public JsonSchemaNode[]? OneOf { get; set; }
    public JsonSchemaNode? Not { get; set; }
    public JsonSchemaNode? If { get; set; }
    public JsonSchemaNode? Then { get; set; }
    public JsonSchemaNode? Else { get; set; }
}

/// <summary>What objects and arrays have in common: the schemas for members that are not listed.</summary>
internal abstract class JsonSchemaContainer
{
    public JsonSchemaNode? Additional { get; init; }
    public JsonSchemaNode? Unevaluated { get; init; }
}

internal sealed class JsonSchemaObject : JsonSchemaContainer
{
    public static readonly JsonSchemaObject Open = new();

    public Dictionary<string, JsonSchemaNode> Properties { get; init; } = [];
    public (JsonSchemaPattern Pattern, JsonSchemaNode Schema)[] Patterns { get; init; } = [];
    public HashSet<string> Required { get; init; } = [];
    public Dictionary<string, HashSet<string>> DependentRequired { get; } = [];
    public Dictionary<string, JsonSchemaNode> DependentSchemas { get; } = [];
    public JsonSchemaNode? PropertyNames { get; init; }
}

internal sealed class JsonSchemaArray : JsonSchemaContainer
{
    public static readonly JsonSchemaArray Open = new();

    /// <summary>The schema of all items of an array that is no tuple.</summary>
    public JsonSchemaNode? Items { get; init; }
    public JsonSchemaNode[]? Tuple { get; init; }
    public JsonSchemaNode? Contains { get; init; }
    public bool IsUnique { get; init; }
}
