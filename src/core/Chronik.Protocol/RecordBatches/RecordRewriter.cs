using System.Buffers;
using System.Text;

namespace Chronik.Protocol.RecordBatches;

/// <summary>
/// Encodes records again with other headers, for <see cref="RecordBatchBuilder.AddEncoded"/>. For each record, call a Begin method, add
/// headers, and call <see cref="EndRecord"/>, which returns the record's range in the buffer that all records share.
/// </summary>
internal sealed class RecordRewriter(int capacity = 256)
{
    private readonly ArrayBufferWriter<byte> _records = new(capacity);
    private readonly ArrayBufferWriter<byte> _headers = new();
    private int _start;
    private int _headerCount;

    public ReadOnlySpan<byte> this[Range range] => _records.WrittenSpan[range];

    /// <summary>An encoded record begins with its key's length. For a null key that is -1, or 1 in zigzag encoding.</summary>
    public static bool HasKey(ReadOnlySpan<byte> encoded) => encoded[0] != 1;

    /// <summary>The key of an encoded record that has one.</summary>
    public static ReadOnlySpan<byte> KeyOf(ReadOnlySpan<byte> encoded)
    {
        int start = encoded.IndexOfAnyInRange((byte)0, (byte)0x7f) + 1; // Only a varint's last byte lacks the highest bit.
        uint zigzag = 0;
        for (int i = 0; i < start; i++) zigzag |= (encoded[i] & 0x7fu) << (7 * i);
        return encoded.Slice(start, (int)(zigzag >> 1));
    }

    /// <summary>Begins a record with the same key and value, and without headers.</summary>
    public void BeginRecord(in RecordView record)
    {
        Put(_records, record.Key, record.IsKeyNull);
        Put(_records, record.Value, record.IsValueNull);
    }

    /// <summary>Begins a record with the same key, value and headers.</summary>
    /// <param name="dropped">Headers whose names have this prefix are left out.</param>
    public void BeginRecord(in RecordView record, string dropped)
    {
        BeginRecord(record);
        foreach (RecordHeaderView header in record.Headers)
        {
            bool isDropped = header.Key.Length >= dropped.Length && Ascii.Equals(header.Key[..dropped.Length], dropped);
            if (!isDropped) AddHeader(header);
        }
    }

    /// <summary>Begins a record without key and value.</summary>
    public void BeginEmptyRecord()
    {
        Put(_records, [], isNull: true);
        Put(_records, [], isNull: true);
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

    public Range EndRecord()
    {
        RecordBatchBuilder.PutVarlong(_records, _headerCount);
        _records.Write(_headers.WrittenSpan);
        _headers.ResetWrittenCount();
        Range range = _start.._records.WrittenCount;
        _start = _records.WrittenCount;
        _headerCount = 0;
        return range;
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
