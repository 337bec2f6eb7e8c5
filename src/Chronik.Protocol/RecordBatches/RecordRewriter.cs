using System.Buffers;
using System.Text;

namespace Chronik.Protocol.RecordBatches;

/// <summary>
/// Encodes copies of records with further headers, for <see cref="RecordBatchBuilder.AddEncoded"/>. All copies share one buffer.
/// </summary>
internal sealed class RecordRewriter(int capacity = 256)
{
    private readonly ArrayBufferWriter<byte> _copies = new(capacity);
    private readonly ArrayBufferWriter<byte> _headers = new();
    private int _start;
    private int _headerCount;

    public ReadOnlySpan<byte> this[Range copy] => _copies.WrittenSpan[copy];

    /// <summary>A missing key has the length -1, which is this byte.</summary>
    public static bool HasKey(ReadOnlySpan<byte> copy) => copy[0] != 1;

    /// <summary>Begins a copy without headers.</summary>
    public void Begin(in RecordView record)
    {
        Put(_copies, record.Key, record.IsKeyNull);
        Put(_copies, record.Value, record.IsValueNull);
    }

    /// <param name="dropped">The copy lacks the headers whose names begin so.</param>
    public void Begin(in RecordView record, string dropped)
    {
        Begin(record);
        foreach (RecordHeaderView header in record.Headers)
            if (header.Key.Length < dropped.Length || !Ascii.Equals(header.Key[..dropped.Length], dropped)) AddHeader(header);
    }

    /// <summary>Begins a record without key and value.</summary>
    public void BeginEmpty()
    {
        Put(_copies, [], isNull: true);
        Put(_copies, [], isNull: true);
    }

    /// <summary>Adds a header whose value is a text, followed by a number if there is one.</summary>
    public void AddHeader(string name, string text, long? number = null)
    {
        Span<byte> digits = stackalloc byte[20];
        int length = 0;
        number?.TryFormat(digits, out length, provider: System.Globalization.CultureInfo.InvariantCulture);
        PutText(name, []);
        PutText(text, digits[..length]);
        _headerCount++;
    }

    public void AddHeader(string name, ReadOnlySpan<byte> value)
    {
        PutText(name, []);
        Put(_headers, value, isNull: false);
        _headerCount++;
    }

    public void AddHeader(in RecordHeaderView header)
    {
        Put(_headers, header.Key, isNull: false);
        Put(_headers, header.Value, header.IsValueNull);
        _headerCount++;
    }

    public Range End()
    {
        RecordBatchBuilder.PutVarlong(_copies, _headerCount);
        _copies.Write(_headers.WrittenSpan);
        _headers.ResetWrittenCount();
        Range copy = _start.._copies.WrittenCount;
        (_start, _headerCount) = (_copies.WrittenCount, 0);
        return copy;
    }

    private static void Put(ArrayBufferWriter<byte> target, ReadOnlySpan<byte> bytes, bool isNull)
    {
        RecordBatchBuilder.PutVarlong(target, isNull ? -1 : bytes.Length);
        target.Write(bytes);
    }

    private void PutText(string text, ReadOnlySpan<byte> end)
    {
        RecordBatchBuilder.PutVarlong(_headers, Encoding.UTF8.GetByteCount(text) + end.Length);
        Encoding.UTF8.GetBytes(text, _headers);
        _headers.Write(end);
    }
}
