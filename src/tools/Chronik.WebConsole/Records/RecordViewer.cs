using System.Text;
using Chronik.Admin;
using Chronik.Protocol.RecordBatches;
using Chronik.Replication;

namespace Chronik.WebConsole;

/// <summary>Copies what a search keeps of a record that it has found.</summary>
internal interface IRecordViewer
{
    /// <summary>True if it needs the bytes of the log, not the JSON that their schema makes of them.</summary>
    bool KeepsBytes => false;

    /// <param name="isHidden">True if consumers with read_committed pass over the batch.</param>
    /// <param name="stable">The last stable offset of the partition.</param>
    ShownRecord Show(int partition, in RecordBatchView batch, in RecordView record, bool isHidden, long stable);
}

/// <summary>Makes records ready to show. Long keys and values are cut here, so that they never reach a browser's page.</summary>
/// <param name="keyFormat">One of <see cref="ValueFormats.All"/>, or auto.</param>
/// <param name="valueFormat">The same for values.</param>
/// <param name="isOpened">True for a single record, false for a row of a list.</param>
internal sealed class RecordViewer(string keyFormat, string valueFormat, bool isOpened) : IRecordViewer
{
    private const int FieldBytes = 120;

    private readonly FieldReader _fields = new();
    private readonly ValueFormats _formats = new();
    private readonly int _textBytesMax = isOpened ? 64 << 10 : 300;
    private readonly int _headerBytesMax = isOpened ? 1024 : 60;
    private readonly int _headersMax = isOpened ? 100 : 4;

    public RecordField[] Columns { get; init; } = [];

    /// <summary>The fields of the records that were shown.</summary>
    public FieldNames Names { get; } = new();

    public static string? TransactionOf(in RecordBatchView batch, in RecordView record, bool isHidden, long stable)
    {
        if (!batch.IsTransactional) return null;
        if (record.Offset.Value >= stable) return "pending";
        return isHidden ? "aborted" : "committed";
    }

    public ShownRecord Show(int partition, in RecordBatchView batch, in RecordView record, bool isHidden, long stable)
    {
        ShownRecord shown = new(partition, record.Offset.Value, record.Timestamp);
        if (batch.IsControl) return shown with { Marker = TransactionMarkers.Read(batch) is { IsCommit: true } ? "commit" : "abort" };
        if (!isOpened && !record.IsValueSkipped) Names.Sample(record);
        List<ShownHeader> headers = [];
        foreach (RecordHeaderView header in record.Headers)
        {
            if (headers.Count == _headersMax) break;
            headers.Add(new ShownHeader(
                Encoding.UTF8.GetString(ValueFormats.Beginning(header.Key, _headerBytesMax)),
                header.IsValueNull ? null : _formats.Show(header.Value, ValueFormats.Auto, _headerBytesMax, hasLines: false)));
        }

        return shown with
        {
            Key = record.IsKeyNull ? null : _formats.Show(record.Key, keyFormat, _textBytesMax, isOpened),
            Value = record.IsValueNull ? null : ValueOf(record),
            Headers = headers,
            HeaderCount = record.HeaderCount,
            Transaction = TransactionOf(batch, record, isHidden, stable),
            Fields = Columns.Length == 0 || record.IsValueSkipped ? null : FieldsOf(record),
        };
    }

    private ShownValue ValueOf(in RecordView record) => record.IsValueSkipped
        ? _formats.Show([], ValueFormats.Auto, _textBytesMax, isOpened) with { Bytes = record.ValueBytes, IsCut = true }
        : _formats.Show(record.Value, valueFormat, _textBytesMax, isOpened);

    private Dictionary<string, ShownValue> FieldsOf(in RecordView record)
    {
        Dictionary<string, ShownValue> fields = [];
        foreach (RecordField column in Columns)
        {
            if (_fields.Show(column, record, FieldBytes) is { } shown) fields[column.Name] = shown;
        }

        return fields;
    }
}
