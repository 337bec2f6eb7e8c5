using System.Runtime.InteropServices;
using System.Text;
using System.Text.Json;

namespace Chronik.Schemas;

/// <summary>A JSON Schema of draft 4, 6, 7 (the default), 2019-09 or 2020-12. Its data is JSON text.</summary>
internal sealed class JsonSchema : ParsedSchema
{
    private JsonSchema(string canonical, JsonSchemaDocument document)
    {
        Canonical = canonical;
        Document = document;
    }

    public override SchemaType Type => SchemaType.Json;

    public override string Canonical { get; }

    public override IEnumerable<string> TopLevelFields
    {
        get
        {
            JsonElement root = JsonElement.Parse(Canonical, new JsonDocumentOptions { MaxDepth = int.MaxValue });
            return root.ValueKind == JsonValueKind.Object ? root.ObjectField("properties").Select(property => property.Name) : [];
        }
    }

    public override string Normalized => field ??= Reprint(Canonical, isSorted: true);

    public JsonSchemaDocument Document { get; }

    public static JsonSchema Parse(string text, IReadOnlyList<ResolvedReference> references)
    {
        string canonical = Reprint(text, isSorted: false);
        return new JsonSchema(canonical, JsonSchemaLoader.Load(canonical, references));
    }

    public override IReadOnlyList<Incompatibility> ProblemsReading(ParsedSchema writer, Comparison comparison) => writer is JsonSchema other
        ? new JsonSchemaComparer(comparison).Problems(Document.Root, other.Document.Root)
        : throw new SchemaException("A JSON Schema can be compared only with another JSON Schema.");

    public override string? Validate(ReadOnlySpan<byte> data, ReadOnlySpan<int> message)
    {
        try
        {
            using JsonDocument value = JsonSchemaText.ReadData(data, allowsDuplicates: false);
            JsonSchemaBudget budget = JsonSchemaBudget.ForData(data.Length, Document.Subschemas);
            return new JsonSchemaValidator(budget).Check(Document.Root, value.RootElement)?.ToString();
        }
        catch (SchemaException refusal)
        {
            return refusal.Message;
        }
    }

    /// <remarks>JSON that breaks the schema is decoded too: people look for exactly such records.</remarks>
    public override void Decode(ReadOnlySpan<byte> data, ReadOnlySpan<int> message, Utf8JsonWriter json)
    {
        using JsonDocument value = JsonSchemaText.ReadData(data, allowsDuplicates: true);
        long start = json.BytesCommitted + json.BytesPending;
        value.WriteTo(json);
        JsonSchemaText.CheckDataSize(json.BytesCommitted + json.BytesPending - start);
    }

    public override byte[] Encode(JsonElement value, ReadOnlySpan<int> message)
    {
        if (value.ValueKind == JsonValueKind.Undefined) throw new SchemaException("The value is missing.");
        if (Validate(JsonMarshal.GetRawUtf8Value(value), message) is { } problem) throw new SchemaException(problem);
        return Encoding.UTF8.GetBytes(JsonSchemaText.Print(value, isSorted: false));
    }

    private static string Reprint(string text, bool isSorted)
    {
        using JsonDocument schema = JsonSchemaText.ReadSchema(text);
        return JsonSchemaText.Print(schema.RootElement, isSorted);
    }
}
