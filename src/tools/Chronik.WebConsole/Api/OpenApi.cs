using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Schema;
using System.Text.Json.Serialization.Metadata;
using Chronik.Admin;

namespace Chronik.WebConsole;

/// <summary>Describes the API in OpenAPI 3.1. The document comes from the routes and their types, so it is never outdated.</summary>
internal static class OpenApi
{
    private static readonly Lazy<byte[]> Made = new(Make);

    public static byte[] Document => Made.Value;

    private static byte[] Make()
    {
        JsonObject schemas = [];
        JsonObject paths = [];
        foreach (ApiRoute route in ApiV1.Routes)
        {
            string path = $"/{route.Path}";
            paths[path] ??= new JsonObject();
            paths[path]![route.Method.ToLowerInvariant()] = Operation(route, schemas);
        }

        JsonObject document = new()
        {
            ["openapi"] = "3.1.0",
            ["info"] = new JsonObject { ["title"] = "Chronik", ["version"] = "1" },
            ["servers"] = new JsonArray(new JsonObject { ["url"] = "." }),
            ["security"] = new JsonArray(new JsonObject(), new JsonObject { ["password"] = new JsonArray() }),
            ["paths"] = paths,
            ["components"] = new JsonObject
            {
                ["schemas"] = schemas,
                ["securitySchemes"] = new JsonObject { ["password"] = new JsonObject { ["type"] = "http", ["scheme"] = "basic" } },
            },
        };
        return JsonSerializer.SerializeToUtf8Bytes(document, new JsonSerializerOptions { WriteIndented = true, NewLine = "\n" });
    }

    private static JsonObject Operation(ApiRoute route, JsonObject schemas)
    {
        IEnumerable<JsonNode> placeholders = route.Placeholders.Select(name => Parameter(name, "path", "string", null));
        IEnumerable<JsonNode> query = route.Parameters.Select(one => Parameter(one.Name, "query", one.Type, one.Meaning));
        JsonObject operation = new()
        {
            ["summary"] = route.Summary,
            ["parameters"] = new JsonArray([.. placeholders, .. query]),
            ["responses"] = new JsonObject
            {
                ["200"] = Content("Done", route.ContentType, route.Answer),
                ["default"] = Content("Refused, with the reason", ApiRoute.Json, ClusterJson.Default.OperationAnswer),
            },
        };
        if (route.Body is { } body) operation["requestBody"] = Content("The request", ApiRoute.Json, body);
        return operation;

        JsonObject Content(string description, string contentType, JsonTypeInfo? type) => new()
        {
            ["description"] = description,
            ["content"] = new JsonObject { [contentType] = type is null ? [] : new JsonObject { ["schema"] = Reference(type, schemas) } },
        };
    }

    private static JsonObject Parameter(string name, string place, string type, string? meaning)
    {
        JsonObject parameter = new() { ["name"] = name, ["in"] = place, ["schema"] = new JsonObject { ["type"] = type } };
        if (meaning is null) parameter["required"] = true;
        else parameter["description"] = meaning;
        return parameter;
    }

    private static JsonObject Reference(JsonTypeInfo type, JsonObject schemas)
    {
        if (type.Type == typeof(JsonElement)) return new JsonObject { ["type"] = "object" };
        string name = type.Type.IsGenericType ? $"{type.Type.GenericTypeArguments[^1].Name}s" : type.Type.Name;
        string place = $"#/components/schemas/{name}";
        schemas[name] ??= type.GetJsonSchemaAsNode(new JsonSchemaExporterOptions
        {
            TreatNullObliviousAsNonNullable = true,
            TransformSchemaNode = (_, node) => Adjust(node, place),
        });
        return new JsonObject { ["$ref"] = place };
    }

    /// <summary>
    /// Corrects an exported schema in two ways. Its references are relative to the schema, so their leading "#" is replaced by the schema's
    /// place in the document. And nullable fields are not required, because answers may leave them out.
    /// </summary>
    private static JsonNode Adjust(JsonNode node, string place)
    {
        if (node is not JsonObject schema) return node;
        if (schema["$ref"] is { } reference) schema["$ref"] = place + reference.GetValue<string>()[1..];
        if (schema["required"] is JsonArray required) required.RemoveAll(name => IsNullable(name!.GetValue<string>()));
        return schema;

        bool IsNullable(string name)
        {
            if (schema["properties"]![name] is not JsonObject property) return false;
            return property["type"] is JsonArray types && types.Any(type => type!.GetValue<string>() == "null");
        }
    }
}
