using System.Buffers;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;

namespace Chronik.Schemas.Tests;

/// <summary>The Avro tests write JSON with single quotes.</summary>
internal static class AvroSamples
{
    public static string Quoted(string text) => text.Replace('\'', '"');

    public static AvroSchema Parse(string text, params AvroSchema[] references) =>
        AvroSchema.Parse(Quoted(text), [.. references.Select(each => new ResolvedReference("other", each))]);

    public static string RecordOf(string name, string fields) => $"{{'type':'record','name':'{name}','fields':[{fields}]}}";

    public static string Many(int count, Func<int, string> item) => string.Join(',', Enumerable.Range(0, count).Select(item));

    public static string Nest(int levels, string open, string core, string close) =>
        string.Concat([.. Enumerable.Repeat(open, levels), core, .. Enumerable.Repeat(close, levels)]);

    public static string Refusal(Func<object?> action) => Assert.Throws<SchemaException>(action).Message;

    public static string Encode(AvroSchema schema, string json) =>
        Convert.ToHexString(schema.Encode(JsonElement.Parse(Quoted(json), new JsonDocumentOptions { MaxDepth = 1_000 }), []));

    public static string Decode(AvroSchema schema, string hex)
    {
        ArrayBufferWriter<byte> buffer = new();
        using Utf8JsonWriter json = new(buffer, new JsonWriterOptions { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping });
        schema.Decode(Convert.FromHexString(hex), [], json);
        json.Flush();
        return Encoding.UTF8.GetString(buffer.WrittenSpan);
    }
}
