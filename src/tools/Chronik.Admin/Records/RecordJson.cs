using System.Buffers;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Unicode;
using Chronik.Client;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Admin;

/// <summary>Converts records to and from JSON. `produce --json` reads the output of `consume --json`.</summary>
internal static class RecordJson
{
    private const string Base64 = "Base64"; // For bytes that are not text, this follows the name of the field.

    public static readonly IReadOnlyList<string> Fields =
        ["key", "key" + Base64, "value", "value" + Base64, "headers", "timestamp", "topic", "partition", "offset"];

    private static readonly JsonWriterOptions Readable = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    public static void Write(IBufferWriter<byte> output, int partition, in RecordView record)
    {
        using (Utf8JsonWriter json = new(output, Readable))
        {
            json.WriteStartObject();
            json.WriteNumber("partition", partition);
            json.WriteNumber("offset", record.Offset.Value);
            json.WriteNumber("timestamp", record.Timestamp);
            Write(json, "key", record.IsKeyNull, record.Key);
            Write(json, "value", record.IsValueNull, record.Value);
            if (record.HeaderCount > 0)
            {
                json.WriteStartArray("headers");
                foreach (RecordHeaderView header in record.Headers)
                {
                    json.WriteStartObject();
                    json.WriteString("key", header.Key);
                    Write(json, "value", header.IsValueNull, header.Value);
                    json.WriteEndObject();
                }

                json.WriteEndArray();
            }

            json.WriteEndObject();
        }

        output.Write("\n"u8);
    }

    /// <summary>
    /// Reads a record. Only the value is required. If the value is not a string, its JSON becomes the record's value. Ignores partition and
    /// offset, because they describe the topic that the record comes from.
    /// </summary>
    /// <exception cref="JsonException">The object is not a record.</exception>
    public static NewRecord Read(JsonElement record)
    {
        if (!record.TryGetProperty("value", out _) && !record.TryGetProperty("value" + Base64, out _))
            throw new JsonException("\"value\" is missing; null deletes the key from a compacted topic");
        try
        {
            return new NewRecord(Wrap(Read(record, "key")), Wrap(Read(record, "value")), [.. HeadersOf(record)], TimestampOf(record));
        }
        catch (InvalidOperationException)
        {
            throw new JsonException("it has half of a character (\\uD800 to \\uDFFF)");
        }
    }

    // Users write {"NAME":"VALUE"}. `consume --json` writes a list, because a name can appear twice.
    private static IEnumerable<KeyValuePair<string, byte[]?>> HeadersOf(JsonElement record)
    {
        if (!record.TryGetProperty("headers", out JsonElement headers) || headers.ValueKind == JsonValueKind.Null) return [];
        if (headers.ValueKind == JsonValueKind.Object)
            return headers.EnumerateObject().Select(header => KeyValuePair.Create(header.Name, BytesOf(header.Value)));
        if (headers.ValueKind == JsonValueKind.Array && headers.EnumerateArray().All(HasName))
            return headers.EnumerateArray()
                .Select(header => KeyValuePair.Create(header.GetProperty("key").GetString()!, Read(header, "value")));
        throw new JsonException("headers are written as {\"NAME\":\"VALUE\"}");

        static bool HasName(JsonElement header) => header.ValueKind == JsonValueKind.Object
            && header.TryGetProperty("key", out JsonElement name) && name.ValueKind == JsonValueKind.String;
    }

    private static long? TimestampOf(JsonElement record)
    {
        if (!record.TryGetProperty("timestamp", out JsonElement timestamp) || timestamp.ValueKind == JsonValueKind.Null) return null;
        if (timestamp.ValueKind == JsonValueKind.Number && timestamp.TryGetInt64(out long milliseconds)) return milliseconds;
        return timestamp.ValueKind == JsonValueKind.String && LocalTime.TryParse(timestamp.GetString()!, out DateTimeOffset time)
            ? time.ToUnixTimeMilliseconds()
            : throw new JsonException("a timestamp is written in milliseconds since 1970, or as 2026-12-24T18:00:00Z");
    }

    private static ReadOnlyMemory<byte>? Wrap(byte[]? bytes) => bytes is null ? (ReadOnlyMemory<byte>?)null : bytes;

    private static void Write(Utf8JsonWriter json, string name, bool isNull, ReadOnlySpan<byte> bytes)
    {
        if (isNull) json.WriteNull(name);
        else if (Utf8.IsValid(bytes)) json.WriteString(name, bytes);
        else json.WriteBase64String(name + Base64, bytes);
    }

    private static byte[]? Read(JsonElement parent, string name)
    {
        if (!parent.TryGetProperty(name + Base64, out JsonElement bytes))
            return parent.TryGetProperty(name, out JsonElement text) ? BytesOf(text) : null;
        return bytes.ValueKind == JsonValueKind.String && bytes.TryGetBytesFromBase64(out byte[]? read)
            ? read
            : throw new JsonException($"{name}{Base64} is not in Base64");
    }

    private static byte[]? BytesOf(JsonElement value) => value.ValueKind switch
    {
        JsonValueKind.Null => null,
        JsonValueKind.String => Encoding.UTF8.GetBytes(value.GetString()!),
        _ => JsonOf(value),
    };

    // Keeps the text unchanged, but puts it on one line.
    private static byte[] JsonOf(JsonElement value)
    {
        string text = value.GetRawText();
        if (!text.AsSpan().ContainsAny('\r', '\n')) return Encoding.UTF8.GetBytes(text);
        ArrayBufferWriter<byte> line = new();
        using (Utf8JsonWriter json = new(line, Readable)) value.WriteTo(json);
        return line.WrittenSpan.ToArray();
    }
}
