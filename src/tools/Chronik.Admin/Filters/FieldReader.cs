using System.Buffers;
using System.Text.Json;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Admin;

/// <summary>Finds a field in records, as a filter does. Its buffers are reused, so valid JSON costs no allocation.</summary>
internal sealed class FieldReader
{
    private readonly ArrayBufferWriter<byte> _unpacked = new();
    private readonly ArrayBufferWriter<byte> _found = new(); // A header's value, or JSON values as an array without its end: [1,2
    private readonly ValueFormats _formats = new();
    private int _foundCount;

    /// <summary>True once a key or a value has begun like JSON or MessagePack.</summary>
    public bool HasSeenJson { get; private set; }

    /// <summary>True if the field that was last found in JSON is an object.</summary>
    public bool IsObject => _found.WrittenSpan is [_, (byte)'{', ..];

    /// <summary>The JSON of a key or a value that may have fields; empty for other bytes.</summary>
    /// <param name="unpacked">The buffer for the JSON of MessagePack.</param>
    public static ReadOnlySpan<byte> JsonOf(ReadOnlySpan<byte> bytes, ArrayBufferWriter<byte> unpacked)
    {
        bool isPacked = MessagePackJson.IsLikely(bytes) && MessagePackJson.TryConvert(bytes, unpacked);
        ReadOnlySpan<byte> json = isPacked ? unpacked.WrittenSpan : ValueFormats.WithoutPrefix(bytes);
        return ValueFormats.IsLikelyJson(json) ? json : [];
    }

    /// <summary>Returns whether the record has the field. Keeps its values for <see cref="IsObject"/> and <see cref="Show"/>.</summary>
    public bool Find(RecordField field, in RecordView record)
    {
        _found.ResetWrittenCount();
        _foundCount = 0;
        if (field.Subject == FilterSubject.Header) return FindHeader(field, record);
        ReadOnlySpan<byte> bytes = JsonOf(field.Subject == FilterSubject.Key ? record.Key : record.Value, _unpacked);
        if (bytes.IsEmpty) return false;
        HasSeenJson = true;
        Utf8JsonReader json = new(bytes);
        try
        {
            if (json.Read()) Collect(field.Path, bytes, ref json);
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            // The fields before the damage count, as they do for a filter.
        }

        return _foundCount > 0;
    }

    /// <summary>A string as text, anything else as JSON, and several values as an array. Null if the record lacks the field.</summary>
    /// <param name="maxBytes">The text is cut after about this many bytes.</param>
    public ShownValue? Show(RecordField field, in RecordView record, int maxBytes)
    {
        if (!Find(field, record)) return null;
        if (field.Subject == FilterSubject.Header) return _formats.Show(_found.WrittenSpan, ValueFormats.Auto, maxBytes, hasLines: false);
        _found.Write("]"u8);
        ReadOnlySpan<byte> json = _foundCount > 1 ? _found.WrittenSpan : _found.WrittenSpan[1..^1]; // One value needs no brackets.
        return json is [(byte)'"', ..] && TextOf(json) is { } text
            ? _formats.Show(text, ValueFormats.Text, maxBytes, hasLines: false)
            : _formats.Show(json, ValueFormats.Json, maxBytes, hasLines: false);
    }

    private static byte[]? TextOf(ReadOnlySpan<byte> quoted)
    {
        Utf8JsonReader json = new(quoted);
        byte[] text = new byte[quoted.Length];
        try
        {
            json.Read();
            return text[..json.CopyString(text)];
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            return null; // The string has half of a surrogate pair.
        }
    }

    /// <summary>Of several headers with one name the last counts, as in Kafka's clients.</summary>
    private bool FindHeader(RecordField field, in RecordView record)
    {
        foreach (RecordHeaderView header in record.Headers)
        {
            if (!header.Key.SequenceEqual(field.Path[0].Name)) continue;
            _found.ResetWrittenCount();
            _found.Write(header.Value);
            _foundCount++;
        }

        return _foundCount > 0;
    }

    /// <param name="path">The steps that are left.</param>
    private void Collect(ReadOnlySpan<FilterStep> path, ReadOnlySpan<byte> bytes, ref Utf8JsonReader json)
    {
        if (path.IsEmpty)
        {
            int start = (int)json.TokenStartIndex;
            _found.Write(_foundCount == 0 ? "["u8 : ","u8);
            _foundCount++;
            json.Skip();
            _found.Write(bytes[start..(int)json.BytesConsumed]);
        }
        else if (json.TokenType == JsonTokenType.StartArray)
        {
            for (int i = 0; json.Read() && json.TokenType != JsonTokenType.EndArray; i++)
            {
                // A step with a name is looked up in every element. A step with an index selects one element.
                if (path[0].Name is not null) Collect(path, bytes, ref json);
                else if (i == path[0].Index) Collect(path[1..], bytes, ref json);
                else json.Skip();
            }
        }
        else if (json.TokenType == JsonTokenType.StartObject)
        {
            while (json.Read() && json.TokenType != JsonTokenType.EndObject)
            {
                bool isWanted = path[0].Name is { } name && json.ValueTextEquals(name);
                json.Read();
                if (isWanted) Collect(path[1..], bytes, ref json);
                else json.Skip();
            }
        }
    }
}
