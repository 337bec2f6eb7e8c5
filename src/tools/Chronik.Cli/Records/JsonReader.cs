using System.Buffers;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Unicode;
using Chronik.Admin;
using Chronik.Client;
using Chronik.Schemas;

namespace Chronik.Cli;

/// <summary>
/// Reads each JSON object as a record, on one line or several. The objects may be in an array, and be separated by commas and blank lines.
/// </summary>
/// <param name="readsValues">True if each object is the value of a record, and not the whole record.</param>
internal sealed class JsonReader(bool readsValues = false) : RecordReader
{
    private const int ShownBytes = 40;
    private const int BytesShownBeforeError = 10;

    private static readonly JsonReaderOptions Lenient =
        new() { AllowTrailingCommas = true, CommentHandling = JsonCommentHandling.Skip, MaxDepth = SchemaLimits.Depth };

    private long _openArrayLine; // The first line of an open array; 0: none.

    protected override bool TryRead(
        ref ReadOnlySequence<byte> rest, bool isOver, out NewRecord record, out ClientException? refusal)
    {
        record = default;
        refusal = null;
        SkipToNextObject(ref rest);
        if (rest.IsEmpty)
        {
            if (isOver && _openArrayLine > 0)
                refusal = new ClientException($"the array in line {_openArrayLine} is not closed: the text is incomplete");
            return false;
        }

        if (rest.FirstSpan[0] != '{')
        {
            const string Form = "a record is an object such as {\"key\":\"a\",\"value\":\"b\"}";
            refusal = Refuse(readsValues ? "the schema needs a JSON object" : Form, rest);
            return false;
        }

        Utf8JsonReader json = new(rest, isOver, new JsonReaderState(Lenient));
        try
        {
            if (!JsonDocument.TryParseValue(ref json, out JsonDocument? document)) return false;
            using (document)
            {
                ReadOnlySequence<byte> text = rest.Slice(0, json.Position);
                if (!Utf8.IsValid(text.FirstSpan)) refusal = Refuse("it is not in UTF-8", text);
                else record = readsValues ? WithValue(document.RootElement) : RecordJson.Read(document.RootElement);
                rest = rest.Slice(json.Position);
                Line += text.FirstSpan.Count((byte)'\n');
                return refusal is null;
            }
        }
        catch (JsonException e)
        {
            // The message ends with the position, counted from 0. This class reports its own.
            string reason = e.Message.Split(" LineNumber:")[0].Split(" Path:")[0].TrimEnd('.');
            if (reason.StartsWith("'0x00'", StringComparison.Ordinal)) reason = "it has a zero byte, as UTF-16 has: save it as UTF-8";
            refusal = Refuse(reason, e.LineNumber is { } lines ? AdvanceToError(rest, lines, e.BytePositionInLine ?? 0) : rest);
            return false;
        }
    }

    /// <summary>Writes the value again, because the schema's encoder takes no comments and no trailing commas.</summary>
    private static NewRecord WithValue(JsonElement value)
    {
        ArrayBufferWriter<byte> strict = new();
        try
        {
            using Utf8JsonWriter writer = new(strict, new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping });
            value.WriteTo(writer);
        }
        catch (InvalidOperationException)
        {
            throw new JsonException("a text has half of a surrogate pair");
        }

        return new NewRecord(Key: null, strict.WrittenMemory, [], Timestamp: null);
    }

    /// <summary>Skips white space, commas and the array's brackets. Updates the current line, and notes whether an array is open.</summary>
    private void SkipToNextObject(ref ReadOnlySequence<byte> rest)
    {
        SequenceReader<byte> reader = new(rest);
        for (; reader.TryPeek(out byte next); reader.Advance(1))
        {
            if (next == '\n') Line++;
            else if (next == '[' && _openArrayLine == 0) _openArrayLine = Line;
            else if (next == ']' && _openArrayLine > 0) _openArrayLine = 0;
            else if (next is not ((byte)' ' or (byte)'\t' or (byte)'\r' or (byte)',')) break;
        }

        rest = reader.UnreadSequence;
    }

    /// <summary>Returns the text from shortly before a JSON error, and advances the current line to the error's line.</summary>
    private ReadOnlySequence<byte> AdvanceToError(ReadOnlySequence<byte> text, long lines, long byteInLine)
    {
        SequenceReader<byte> reader = new(text);
        for (; lines > 0 && reader.TryAdvanceTo((byte)'\n'); lines--) Line++;
        reader.Advance(Math.Clamp(byteInLine - BytesShownBeforeError, 0, reader.Remaining));
        return reader.UnreadSequence;
    }

    private ClientException Refuse(string reason, ReadOnlySequence<byte> from)
    {
        string text = Encoding.UTF8.GetString(from.Slice(0, Math.Min(from.Length, ShownBytes))).Split('\n', '\r')[0];
        return new ClientException($"line {Line} is not a record: {reason}. Near: {text}");
    }
}
