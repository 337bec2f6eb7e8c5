using System.Text;
using System.Text.Json;
using Chronik.Client;
using Chronik.Schemas;

namespace Chronik.Admin;

/// <summary>Turns JSON into the bytes that a serializer for a schema would write.</summary>
internal sealed class SchemaEncoder
{
    private static readonly JsonDocumentOptions Options = new() { MaxDepth = SchemaLimits.Depth };

    private readonly NamedSchema _schema;
    private readonly int[] _message;
    private readonly string _part;

    /// <param name="message">The name of a Protobuf message; null for the first one.</param>
    /// <exception cref="ClientException">The schema has no such message.</exception>
    public SchemaEncoder(NamedSchema schema, string? message, bool isKey)
    {
        _schema = schema;
        _part = isKey ? "key" : "value";
        _message = message is null ? [] : schema.Parsed.FindMessage(message)
            ?? throw new ClientException($"schema {schema.Id} has no Protobuf message {message}") { IsMisuse = true };
    }

    /// <summary>True if each value must be a JSON object. An array in a file is then a list of values.</summary>
    public bool TakesOnlyObjects
    {
        get
        {
            if (_schema.Parsed.Type == SchemaType.Protobuf) return true;
            JsonElement schema = JsonElement.Parse(_schema.Parsed.Canonical, new() { MaxDepth = int.MaxValue });
            if (schema.ValueKind != JsonValueKind.Object || !schema.TryGetProperty("type", out JsonElement type)) return false;
            return $"{type}" is "record" or "map" or "object";
        }
    }

    /// <summary>True if a blank line is a value, as it is for the schema of a string.</summary>
    public bool TakesBlanks => EncodeAsString(""u8) is not null || EncodeAsString(" "u8) is not null;

    /// <summary>Encodes the parts that have an encoder. A missing key and a tombstone stay as they are.</summary>
    /// <exception cref="ClientException">A part does not fit its schema.</exception>
    public static NewRecord Encode(NewRecord record, SchemaEncoder? keys, SchemaEncoder? values)
    {
        if (keys is not null && record.Key is { } key) record = record with { Key = keys.Encode(key) };
        return values is not null && record.Value is { } value ? record with { Value = values.Encode(value) } : record;
    }

    private byte[] Encode(ReadOnlyMemory<byte> text)
    {
        try
        {
            using JsonDocument json = JsonDocument.Parse(text, Options);
            return Encode(json.RootElement);
        }
        catch (Exception e) when (e is JsonException or SchemaException)
        {
            string reason = e is JsonException syntax ? $"it is not JSON, at byte {syntax.BytePositionInLine + 1}" : e.Message;
            return EncodeAsString(text.Span) ?? throw new ClientException($"the {_part} does not fit schema {_schema.Id}: {reason}");
        }
    }

    /// <summary>A schema for a single string takes text without quotes, as <see cref="SchemaDecoder"/> shows it.</summary>
    private byte[]? EncodeAsString(ReadOnlySpan<byte> text)
    {
        if (ValueFormats.IsLikelyJson(text) || !ValueFormats.IsText(text)) return null;
        try
        {
            return Encode(JsonSerializer.SerializeToElement(Encoding.UTF8.GetString(text)));
        }
        catch (SchemaException)
        {
            return null;
        }
    }

    private byte[] Encode(JsonElement value) =>
        SchemaPrefix.Write(_schema.Id, _schema.Parsed.Type, _message, _schema.Parsed.Encode(value, _message));
}
