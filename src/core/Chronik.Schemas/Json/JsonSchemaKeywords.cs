using System.Text.Json.Nodes;

namespace Chronik.Schemas;

/// <summary>Fills a node from the keywords that its draft knows. Other keywords, and format, are only annotations.</summary>
internal sealed class JsonSchemaKeywords(JsonSchemaLoader loader, JsonObject json, JsonSchemaNode node)
{
    private static readonly string[] TypeNames = ["array", "boolean", "integer", "null", "number", "object", "string"];

    private static readonly string[] ObjectKeywords =
    [
        "properties", "patternProperties", "additionalProperties", "unevaluatedProperties", "required", "propertyNames",
        "minProperties", "maxProperties", "dependencies", "dependentRequired", "dependentSchemas",
    ];

    private static readonly string[] ArrayKeywords =
        ["items", "prefixItems", "additionalItems", "unevaluatedItems", "contains", "uniqueItems", "minItems", "maxItems"];

    public void Read()
    {
        ReadDefinitions(json["definitions"]);
        ReadDefinitions(json["$defs"]);
        node.HasDefault = json.ContainsKey("default");
        if (json.IsOnlyRef(node.Resource.Draft)) return;
        node.IsConnectBytes = json["connect.type"] is JsonValue connectType && connectType.ToString() == "bytes";
        ReadTypes();
        ReadValues();
        if (ObjectKeywords.Any(Has)) node.Object = ReadObject();
        if (ArrayKeywords.Any(Has)) node.Array = ReadArray();
        node.AllOf = Schemas("allOf");
        node.AnyOf = Schemas("anyOf");
        node.OneOf = Schemas("oneOf");
        node.Not = Schema("not");
        node.If = Schema("if");
        node.Then = Schema("then");
        node.Else = Schema("else");
    }

    private static JsonSchemaDraft FirstDraftWith(string keyword) => keyword switch
    {
        "const" or "contains" or "propertyNames" => JsonSchemaDraft.Draft6,
        "if" or "then" or "else" => JsonSchemaDraft.Draft7,
        "dependentRequired" or "dependentSchemas" or "minContains" or "maxContains" => JsonSchemaDraft.Draft2019,
        "unevaluatedItems" or "unevaluatedProperties" => JsonSchemaDraft.Draft2019,
        "prefixItems" => JsonSchemaDraft.Draft2020,
        _ => JsonSchemaDraft.Draft4,
    };

    private static string TypeName(JsonNode name) => Array.Find(TypeNames, name.AsText().Equals)
        ?? throw name.Invalid($"{JsonSchemaText.Excerpt(name.AsText())} is not a type. The types are {string.Join(", ", TypeNames)}.");

    private bool Has(string keyword) => json.ContainsKey(keyword) && node.Resource.Draft >= FirstDraftWith(keyword);

    private JsonNode? Get(string keyword)
    {
        if (!Has(keyword)) return null;
        return json[keyword] ?? throw json.Invalid($"{keyword} is null.");
    }

    private JsonSchemaNode Load(JsonNode schema) => loader.Read(schema, node.Resource);

    private JsonSchemaNode? Schema(string keyword) => Get(keyword) is { } schema ? Load(schema) : null;

    private JsonSchemaNode[]? Schemas(string keyword) => Get(keyword)?.AsItems().Select(Load).ToArray();

    /// <summary>Registers the definitions with the loader, so that a $ref finds their ids and anchors.</summary>
    private void ReadDefinitions(JsonNode? definitions)
    {
        if (definitions is not JsonObject members) return;
        foreach (JsonObject definition in members.Select(member => member.Value).OfType<JsonObject>()) Load(definition);
    }

    private void ReadTypes()
    {
        if (Get("type") is not { } type) return;
        node.HasTypeList = type is JsonArray;
        node.Types = node.HasTypeList ? [.. type.AsItems().Select(TypeName).Distinct()] : [TypeName(type)];
    }

    private void ReadValues()
    {
        node.Enum = Get("enum")?.AsList().Select(value => value.AsKey()).ToHashSet();
        if (Has("const")) node.Const = json["const"].AsKey();
        if (Get("pattern") is { } pattern) node.Pattern = loader.Pattern(pattern.AsText(), pattern);
        node.MultipleOf = Get("multipleOf")?.AsNumber();
        if (node.MultipleOf is { Sign: <= 0 }) throw json.Invalid("multipleOf must be greater than 0.");
        foreach (JsonSchemaBound bound in JsonSchemaBound.All)
        {
            if (ReadLimit(bound) is { } limit) node.Bounds = [.. node.Bounds, (bound, limit)];
        }
    }

    private JsonSchemaNumber? ReadLimit(JsonSchemaBound bound)
    {
        if (bound.Measure == JsonSchemaMeasure.Contains && !Has("contains")) return null;
        // Only minContains has a default that restricts the data: 1.
        if (Get(bound.Keyword) is not { } value) return bound.Keyword == "minContains" ? JsonSchemaNumber.Parse("1") : null;

        // Draft 4 makes minimum and maximum exclusive with a flag.
        string inclusive = bound.IsMaximum ? "maximum" : "minimum";
        if (bound.IsExclusive && value.IsBoolean()) return value.AsBoolean() ? Get(inclusive)?.AsNumber() : null;
        JsonSchemaNumber limit = value.AsNumber();
        return limit.IsInteger || bound.Measure == JsonSchemaMeasure.Value ? limit : throw value.Invalid("Expected an integer.");
    }

    private JsonSchemaObject ReadObject()
    {
        JsonSchemaObject rules = new()
        {
            Properties = Get("properties").AsMembers().ToDictionary(member => member.Name, member => Load(member.Value)),
            Patterns = [.. Get("patternProperties").AsMembers().Select(member => (loader.Pattern(member.Name, json), Load(member.Value)))],
            Required = Get("required")?.AsNames() ?? [],
            PropertyNames = Schema("propertyNames"),
            Additional = Schema("additionalProperties"),
            Unevaluated = Schema("unevaluatedProperties"),
        };
        foreach ((string name, JsonNode value) in Get("dependencies").AsMembers())
        {
            if (value is JsonArray) rules.DependentRequired[name] = value.AsNames();
            else rules.DependentSchemas[name] = Load(value);
        }

        foreach ((string name, JsonNode value) in Get("dependentRequired").AsMembers()) rules.DependentRequired[name] = value.AsNames();
        foreach ((string name, JsonNode value) in Get("dependentSchemas").AsMembers()) rules.DependentSchemas[name] = Load(value);
        return rules;
    }

    private JsonSchemaArray ReadArray()
    {
        // Before draft 2020-12, a tuple is an array in "items", and "additionalItems" covers the rest. From that draft on, the tuple is in
        // "prefixItems", and "items" covers the rest.
        JsonSchemaNode[]? tuple = Schemas(Get("items") is JsonArray ? "items" : "prefixItems");
        return new JsonSchemaArray
        {
            Tuple = tuple,
            Items = tuple is null ? Schema("items") : null,
            Additional = Schema(Has("prefixItems") ? "items" : "additionalItems"),
            Unevaluated = Schema("unevaluatedItems"),
            Contains = Schema("contains"),
            IsUnique = Get("uniqueItems")?.AsBoolean() ?? false,
        };
    }
}
