using System.Text.Json.Nodes;

namespace Chronik.Schemas;

internal enum JsonSchemaDraft
{
    Draft4,
    Draft6,
    Draft7,
    Draft2019,
    Draft2020,
}

/// <summary>The text of one schema, with all that a $ref can name in it.</summary>
internal sealed class JsonSchemaDocument(JsonNode json)
{
    public JsonSchemaNode Root => Nodes[json];
    public Dictionary<JsonNode, JsonSchemaNode> Nodes { get; } = [];

    /// <summary>Its own resources by their addresses, and its direct references by their names and addresses.</summary>
    public Dictionary<string, JsonSchemaResource> Resources { get; } = [];
    public List<JsonSchemaDocument> References { get; } = [];

    /// <summary>How many subschemas it has with its references, up to the limit for one document.</summary>
    public int Subschemas { get; set; }
}

/// <summary>A document's root, or a subschema with an $id: the base of each $ref inside it.</summary>
internal sealed class JsonSchemaResource(JsonSchemaDocument document, JsonNode json, Uri address, JsonSchemaDraft draft)
{
    public JsonSchemaDocument Document => document;
    public JsonNode Json => json;
    public Uri Address => address;
    public JsonSchemaDraft Draft => draft;
    public Dictionary<string, JsonSchemaNode> Anchors { get; } = [];

    /// <summary>$recursiveAnchor has the empty name.</summary>
    public Dictionary<string, JsonSchemaNode> DynamicAnchors { get; } = [];
}
