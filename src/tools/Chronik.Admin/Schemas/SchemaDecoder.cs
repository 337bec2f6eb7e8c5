using System.Buffers;
using System.Text.Encodings.Web;
using System.Text.Json;
using Chronik.Protocol.RecordBatches;
using Chronik.Schemas;

namespace Chronik.Admin;

/// <summary>A schema that records name.</summary>
/// <param name="Subject">One of its subjects; null if that is not known.</param>
internal sealed record NamedSchema(int Id, ParsedSchema Parsed, string? Subject = null, int Version = 0)
{
    /// <summary>True if it is a version of the subject for which it was looked up.</summary>
    public bool IsOfSubject { get; init; }
}

/// <summary>The schema of a key or a value.</summary>
/// <param name="Type">AVRO, JSON or PROTOBUF.</param>
/// <param name="Problem">Why the bytes do not fit it; null if they are shown decoded.</param>
/// <param name="Note">A warning if the bytes can be decoded in more than one way; otherwise null.</param>
internal sealed record ShownSchema(int Id, string Type, string? Subject, int Version, string? Problem, string? Note);

/// <summary>Turns keys and values that name a schema into JSON, so that filters and views need not know schemas. One thread.</summary>
/// <param name="find">Gets an id and the topic's subject. Returns null for an unknown schema, whose bytes stay as they are.</param>
/// <param name="keyFormat">One of <see cref="ValueFormats.All"/>, or auto. Only auto and json decode.</param>
internal sealed class SchemaDecoder(Func<SchemaId, string, NamedSchema?> find, string? keyFormat, string? valueFormat)
{
    /// <summary>Small, because parsed schemas may be large, and no memory limit covers a decoder's cache.</summary>
    private const int CachedSchemasMax = 8;

    private readonly Dictionary<(SchemaId, string, bool), NamedSchema?> _known = [];
    private readonly PartDecoder? _key = Decodes(keyFormat) ? new PartDecoder() : null;
    private readonly PartDecoder? _value = Decodes(valueFormat) ? new PartDecoder() : null;

    /// <summary>The topic of the next records.</summary>
    public string Topic { get; set; } = "";

    /// <summary>A warning if the last record can be decoded in more than one way; otherwise null.</summary>
    public string? AmbiguityWarning => _value?.Note ?? _key?.Note;

    /// <summary>Decodes a record, and remembers its schemas for <see cref="Describe"/>. The result is valid until the next call.</summary>
    public RecordView Decode(scoped in RecordView record) =>
        record.With(Decode(_key, record, isKey: true), Decode(_value, record, isKey: false));

    /// <summary>Adds the schema and the encoded size of the last record's key or value.</summary>
    public ShownValue? Describe(ShownValue? shown, bool isKey)
    {
        PartDecoder? part = isKey ? _key : _value;
        if (shown is null || part?.Schema is not { } schema) return shown;
        string type = $"{schema.Parsed.Type}".ToUpperInvariant();
        return shown with { Bytes = part.Bytes, Schema = new(schema.Id, type, schema.Subject, schema.Version, part.Problem, part.Note) };
    }

    private static bool Decodes(string? format) => format is ValueFormats.Auto or ValueFormats.Json;

    private ReadOnlySpan<byte> Decode(PartDecoder? part, scoped in RecordView record, bool isKey)
    {
        bool isSkipped = !isKey && record.IsValueSkipped;
        ReadOnlySpan<byte> bytes = [];
        if (!isSkipped) bytes = isKey ? record.Key : record.Value;
        if (part is null) return bytes;
        part.Schema = null;
        part.Note = null;
        if (isSkipped || !RecordSchemas.TryReadPrefix(record, isKey, out SchemaPrefix prefix)) return bytes;

        // A plain 64-bit number can look like a schema id with data. Such bytes are decoded only with a schema of the topic's subject.
        if (Find(prefix.Id, isKey) is not { } schema || (prefix.MayBeNumber && !schema.IsOfSubject)) return bytes;
        part.Schema = schema;
        part.Bytes = bytes.Length;
        part.Problem = null;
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

    private NamedSchema? Find(SchemaId id, bool isKey)
    {
        if (_known.TryGetValue((id, Topic, isKey), out NamedSchema? known)) return known;
        if (_known.Count == CachedSchemasMax) _known.Clear();
        NamedSchema? schema = find(id, RecordSchemas.SubjectOf(Topic, isKey));
        _known[(id, Topic, isKey)] = schema;
        return schema;
    }

    /// <summary>Decodes either the keys or the values. Its properties describe the last one.</summary>
    private sealed class PartDecoder
    {
        private readonly ArrayBufferWriter<byte> _json = new();
        private readonly ArrayBufferWriter<byte> _text = new();
        private readonly int[] _messagePath = new int[SchemaLimits.Depth]; // The indexes that select a nested Protobuf message.
        private readonly Utf8JsonWriter _writer;

        public PartDecoder() => _writer = new Utf8JsonWriter(_json, new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping });

        public NamedSchema? Schema { get; set; }

        public int Bytes { get; set; }

        public string? Problem { get; set; }

        public string? Note { get; set; }

        public ReadOnlySpan<byte> Decode(ParsedSchema schema, scoped SchemaPrefix prefix)
        {
            if (!prefix.TryOpen(schema, _messagePath, out int pathLength, out ReadOnlySpan<byte> data))
                throw new SchemaException("the indexes of the Protobuf message are damaged");
            _json.ResetWrittenCount();
            _writer.Reset();
            schema.Decode(data, _messagePath.AsSpan(0, pathLength), _writer);
            _writer.Flush();
            Note = schema.DecodingWarning(data, _messagePath.AsSpan(0, pathLength));
            return _json.WrittenSpan is [(byte)'"', ..] ? Unquote() : _json.WrittenSpan;
        }

        /// <summary>Turns a JSON string into plain text, so that views and filters treat it like text without a schema.</summary>
        private ReadOnlySpan<byte> Unquote()
        {
            Utf8JsonReader reader = new(_json.WrittenSpan);
            reader.Read();
            Span<byte> text = _text.GetSpan(_json.WrittenCount);
            return text[..reader.CopyString(text)];
        }
    }
}
