using System.Buffers;
using System.Globalization;
using System.Text;
using System.Text.Unicode;
using Chronik.Admin;
using Chronik.Client;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Cli;

/// <summary>How to print a record.</summary>
internal sealed record RecordFormat
{
    /// <summary>Null for JSON.</summary>
    public IReadOnlyList<LayoutPart>? Layout { get; init; }

    /// <summary>True if the JSON names the topic.</summary>
    public bool HasTopics { get; init; }

    /// <summary>One of <see cref="ValueFormats.All"/>, or auto; null for the bytes as they are.</summary>
    public string? KeyFormat { get; init; }

    public string? ValueFormat { get; init; }

    /// <summary>True if the output is a terminal. Times are then local, and no control character of a record is printed.</summary>
    public bool IsForPeople { get; init; }
}

/// <summary>Prints records. Buffers the output until <see cref="Flush"/>, or until it exceeds 1 MiB.</summary>
internal sealed class RecordPrinter(Stream output, RecordFormat format)
{
    private const int FlushAt = 1 << 20;
    private const int NumberBytesMax = 20;

    private readonly ArrayBufferWriter<byte> _text = new();
    private readonly ArrayBufferWriter<byte> _json = new();
    private readonly ValueFormats _formats = new();
    private readonly LayoutPart[] _layout = [.. format.Layout ?? []];

    /// <summary>A producer's text as one cell of a table.</summary>
    public static string Cell(string? text) => (text ?? "-").ReplaceLineEndings(" ").Replace('\t', ' ');

    /// <param name="decoded">
    /// The record with JSON in place of data that has a schema. A terminal always shows this form. Other outputs get the decoded key or
    /// value only if the user has chosen a format for it.
    /// </param>
    public void Print(string topic, int partition, in RecordView record, in RecordView decoded)
    {
        if (format.Layout is null) PrintJson(topic, partition, record);
        RecordView shown = format.IsForPeople ? decoded : record.With(
            format.KeyFormat is null ? record.Key : decoded.Key, format.ValueFormat is null ? record.Value : decoded.Value);
        foreach (LayoutPart part in _layout) Print(part, topic, partition, shown); // The layout is empty for JSON.
        if (_text.WrittenCount > FlushAt) Flush();
    }

    /// <exception cref="IOException">The reader of the pipe has ended, or the disk is full.</exception>
    public void Flush()
    {
        output.Write(_text.WrittenSpan);
        output.Flush();
        _text.ResetWrittenCount();
    }

    private void PrintJson(string topic, int partition, in RecordView record)
    {
        if (!format.HasTopics)
        {
            RecordJson.Write(_text, partition, record);
            return;
        }

        _json.ResetWrittenCount();
        RecordJson.Write(_json, partition, record);
        Put("{\"topic\":\"");
        Put(topic); // The letters of a topic's name need no escapes.
        Put("\",");
        _text.Write(_json.WrittenSpan[1..]); // Skips the opening brace, which is written above.
    }

    private void Print(LayoutPart part, string topic, int partition, in RecordView record)
    {
        switch (part.Kind)
        {
            case LayoutKind.Text: _text.Write(part.Text.AsSpan()); break;
            case LayoutKind.Topic: Put(topic); break;
            case LayoutKind.Partition: Put(partition); break;
            case LayoutKind.Offset: Put(record.Offset.Value); break;
            case LayoutKind.Key: Put(record.Key, format.KeyFormat); break;
            case LayoutKind.Value: Put(record.Value, format.ValueFormat); break;
            case LayoutKind.Headers: PrintHeaders(record); break;
            case LayoutKind.Milliseconds: Put(record.Timestamp); break;
            default: Put(LocalTime.Format(record.Timestamp, format.IsForPeople)); break;
        }
    }

    private void PrintHeaders(in RecordView record)
    {
        bool isFirst = true;
        foreach (RecordHeaderView header in record.Headers)
        {
            if (!isFirst) Put(",");
            isFirst = false;
            Put(header.Key, chosen: null);
            Put("=");
            Put(header.Value, chosen: null);
        }
    }

    private void Put(ReadOnlySpan<byte> bytes, string? chosen)
    {
        if (format.IsForPeople) Put(TerminalText.EscapeKeepingLines(chosen is null ? Readable(bytes) : Show(bytes, chosen).Text));
        else if (chosen is null) _text.Write(bytes);
        else Put(Show(bytes, chosen).Text);
    }

    /// <summary>Text stays as it is, also a line of a log with colours. Other bytes are shown as in the web console.</summary>
    private string Readable(ReadOnlySpan<byte> bytes)
    {
        if (ValueFormats.IsText(bytes)) return Encoding.UTF8.GetString(bytes);
        bool hasColours = bytes.IndexOf("\e["u8) >= 0 && !bytes.Contains((byte)0) && Utf8.IsValid(bytes);
        return Show(bytes, hasColours ? ValueFormats.Text : ValueFormats.Auto).Text;
    }

    private ShownValue Show(ReadOnlySpan<byte> bytes, string chosen) => _formats.Show(bytes, chosen, ValueFormats.NoLimit, hasLines: false);

    private void Put(long number)
    {
        number.TryFormat(_text.GetSpan(NumberBytesMax), out int length, default, CultureInfo.InvariantCulture);
        _text.Advance(length);
    }

    private void Put(string text) => Encoding.UTF8.GetBytes(text, _text);
}
