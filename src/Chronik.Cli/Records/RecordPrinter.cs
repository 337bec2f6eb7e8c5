using System.Buffers;
using System.Globalization;
using System.Text;
using Chronik.Clients;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Cli;

/// <summary>What to print beside the value of a record.</summary>
internal sealed record RecordFormat
{
    public bool IsJson { get; init; }

    /// <summary>The text between key and value; null to print no key.</summary>
    public string? KeySeparator { get; init; }

    public bool HasHeaders { get; init; }

    public bool HasTimestamps { get; init; }

    public bool HasOffsets { get; init; }

    /// <summary>True if the output is a terminal. Times are then local.</summary>
    public bool IsForPeople { get; init; }
}

/// <summary>Prints each record on a line. Buffers the output until <see cref="Flush"/>, or until it exceeds 1 MiB.</summary>
internal sealed class RecordPrinter(Stream output, RecordFormat format)
{
    private const int FlushAt = 1 << 20;

    private readonly ArrayBufferWriter<byte> _text = new();

    public void Print(int partition, in RecordView record)
    {
        if (format.IsJson) RecordJson.Write(_text, partition, record);
        else PrintText(partition, record);
        if (_text.WrittenCount > FlushAt) Flush();
    }

    /// <exception cref="IOException">The reader of the pipe has ended, or the disk is full.</exception>
    public void Flush()
    {
        output.Write(_text.WrittenSpan);
        output.Flush();
        _text.ResetWrittenCount();
    }

    private void PrintText(int partition, in RecordView record)
    {
        if (format.HasTimestamps)
        {
            Put(LocalTime.Format(record.Timestamp, format.IsForPeople));
            Put("\t");
        }

        if (format.HasOffsets) Put(string.Create(CultureInfo.InvariantCulture, $"{partition}\t{record.Offset.Value}\t"));
        if (format.HasHeaders)
        {
            bool isFirst = true;
            foreach (RecordHeaderView header in record.Headers)
            {
                if (!isFirst) Put(",");
                isFirst = false;
                _text.Write(header.Key);
                Put("=");
                _text.Write(header.Value);
            }

            Put("\t");
        }

        if (format.KeySeparator is not null)
        {
            _text.Write(record.Key);
            Put(format.KeySeparator);
        }

        _text.Write(record.Value);
        Put("\n");
    }

    private void Put(string text) => Encoding.UTF8.GetBytes(text, _text);
}
