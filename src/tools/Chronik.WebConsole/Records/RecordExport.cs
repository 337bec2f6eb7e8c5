using System.Buffers;
using System.Text.Json;
using Chronik.Admin;
using Chronik.Protocol.RecordBatches;

namespace Chronik.WebConsole;

/// <summary>Turns each record that a search finds into a line of a file. Nothing is cut.</summary>
internal abstract class RecordExport : IRecordViewer
{
    public abstract string ContentType { get; }

    public virtual byte[] Heading => [];

    /// <summary>The last line of a file that lacks records.</summary>
    public abstract byte[] Incomplete(string why);

    public virtual bool KeepsBytes => false;

    public ShownRecord Show(int partition, in RecordBatchView batch, in RecordView record, bool isHidden, long stable) =>
        new(partition, record.Offset.Value, record.Timestamp)
        {
            Line = batch.IsControl ? [] : LineOf(partition, record, RecordViewer.TransactionOf(batch, record, isHidden, stable)),
        };

    /// <param name="transaction">As in <see cref="ShownRecord.Transaction"/>.</param>
    protected abstract byte[] LineOf(int partition, in RecordView record, string? transaction);
}

/// <summary>Writes records as <c>chronik produce --json</c> reads them.</summary>
internal sealed class JsonLinesExport : RecordExport
{
    private readonly ArrayBufferWriter<byte> _line = new();

    public override string ContentType => "application/x-ndjson";

    /// <summary>The line has no value, so <c>produce</c> refuses it, and shows its beginning.</summary>
    public override byte[] Incomplete(string why) =>
        [.. "{\"incomplete\":\""u8, .. JsonEncodedText.Encode(why).EncodedUtf8Bytes, .. "\"}\n"u8];

    /// <summary>The file must have the original bytes, so that <c>produce</c> writes the same records.</summary>
    public override bool KeepsBytes => true;

    protected override byte[] LineOf(int partition, in RecordView record, string? transaction)
    {
        _line.ResetWrittenCount();

        // A record that is not committed must not become a committed one in another topic.
        if (transaction is null or "committed") RecordJson.Write(_line, partition, record);
        return _line.WrittenSpan.ToArray();
    }
}
