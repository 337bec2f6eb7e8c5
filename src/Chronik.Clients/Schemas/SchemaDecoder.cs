using System.Buffers;
using System.Text.Encodings.Web;
using System.Text.Json;
using Chronik.Protocol.RecordBatches;
using Chronik.Schemas;

namespace Chronik.Clients;

/// <summary>A schema that records name.</summary>
/// <param name="Subject">One of its subjects; null if that is not known.</param>
internal sealed record NamedSchema(int Id, ParsedSchema Parsed, string? Subject = null, int Version = 0);

/// <summary>The schema of a key or a value.</summary>
/// <param name="Type">AVRO, JSON or PROTOBUF.</param>
/// <param name="Problem">Why the bytes do not fit it; null if they are shown decoded.</param>
internal sealed record ShownSchema(int Id, string Type, string? Subject, int Version, string? Problem);

/// <summary>Turns keys and values that name a schema into JSON, so that filters and views need not know schemas. One thread.</summary>
/// <param name="find">Returns null for an unknown schema. Such bytes stay as they are.</param>
/// <param name="keyFormat">One of <see cref="ValueFormats.All"/>, or auto. Only auto and json decode.</param>
internal sealed class SchemaDecoder(Func<SchemaId, NamedSchema?> find, string? keyFormat, string? valueFormat)
{
    private const int KnownMax = 1_000;

    private readonly Dictionary<SchemaId, NamedSchema?> _known = [];
    private readonly Part? _key = Decodes(keyFormat) ? new Part() : null;
    private readonly Part? _value = Decodes(valueFormat) ? new Part() : null;

    /// <summary>The result is valid until the next call.</summary>
    public RecordView Decode(scoped in RecordView record) =>
        record.With(Decode(_key, record, isKey: true), Decode(_value, record, isKey: false));

    /// <summary>Adds the schema and the true size of the last record's key or value.</summary>
    public ShownValue? Describe(ShownValue? shown, bool isKey)
    {
        if (shown is null || (isKey ? _key : _value) is not { Schema: { } schema } part) return shown;
        string type = $"{schema.Parsed.Type}".ToUpperInvariant();
        return shown with { Bytes = part.Bytes, Schema = new ShownSchema(schema.Id, type, schema.Subject, schema.Version, part.Problem) };
    }

    private static bool Decodes(string? format) => format is ValueFormats.Auto or ValueFormats.Json;

    private ReadOnlySpan<byte> Decode(Part? part, scoped in RecordView record, bool isKey)
    {
        ReadOnlySpan<byte> bytes = isKey ? record.Key : record.Value;
        if (part is null) return bytes;
        part.Schema = null;
        if (!RecordSchemas.TryReadPrefix(record, isKey, out SchemaPrefix prefix) || Find(prefix.Id) is not { } schema) return bytes;
        (part.Schema, part.Bytes, part.Problem) = (schema, bytes.Length, null);
        try
        {
            return part.Decode(schema.Parsed, prefix);
        }
        catch (SchemaException e)
        {
            part.Problem = e.Message;
            return bytes;
        }
    }

    private NamedSchema? Find(SchemaId id)
    {
        if (_known.TryGetValue(id, out NamedSchema? known)) return known;
        if (_known.Count == KnownMax) _known.Clear();
        return _known[id] = find(id);
    }

    /// <summary>The buffers for keys or for values, and what the last one was.</summary>
    private sealed class Part
    {
        private readonly ArrayBufferWriter<byte> _json = new();
        private readonly ArrayBufferWriter<byte> _text = new();
        private readonly int[] _message = new int[SchemaLimits.Depth];
        private readonly Utf8JsonWriter _writer;

        public Part() => _writer = new Utf8JsonWriter(_json, new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping });

        public NamedSchema? Schema { get; set; }

        public int Bytes { get; set; }

        public string? Problem { get; set; }

        public ReadOnlySpan<byte> Decode(ParsedSchema schema, scoped SchemaPrefix prefix)
        {
            if (!prefix.TryOpen(schema.Type, _message, out int length, out ReadOnlySpan<byte> data))
                throw new SchemaException("the indexes of the Protobuf message are damaged");
            _json.ResetWrittenCount();
            _writer.Reset();
            schema.Decode(data, _message.AsSpan(0, length), _writer);
            _writer.Flush();
            return _json.WrittenSpan is [(byte)'"', ..] ? Unquote() : _json.WrittenSpan;
        }

        /// <summary>A single string looks, and is found, like text without a schema.</summary>
        private ReadOnlySpan<byte> Unquote()
        {
            Utf8JsonReader reader = new(_json.WrittenSpan);
            reader.Read();
            Span<byte> text = _text.GetSpan(_json.WrittenCount);
            return text[..reader.CopyString(text)];
        }
    }
}
