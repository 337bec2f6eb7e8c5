using Chronik.Model;

namespace Chronik.Protocol.RecordBatches;

/// <summary>One record of a batch, without a copy.</summary>
internal readonly ref struct RecordView
{
    private readonly ReadOnlySpan<byte> _headers;
    private readonly ReadOnlySpan<byte> _value;

    internal RecordView(
        KafkaOffset offset, long timestamp, int keyLength, ReadOnlySpan<byte> key, int valueLength, ReadOnlySpan<byte> value,
        int headerCount, ReadOnlySpan<byte> headers)
    {
        Offset = offset;
        Timestamp = timestamp;
        IsKeyNull = keyLength < 0;
        Key = key;
        IsValueNull = valueLength < 0;
        ValueBytes = Math.Max(0, valueLength);
        _value = value;
        HeaderCount = headerCount;
        _headers = headers;
    }

    public KafkaOffset Offset { get; }

    /// <summary>In milliseconds since 1970; -1 for none.</summary>
    public long Timestamp { get; }

    public bool IsKeyNull { get; }

    /// <summary>Empty when the key is null.</summary>
    public ReadOnlySpan<byte> Key { get; }

    /// <summary>True for a tombstone.</summary>
    public bool IsValueNull { get; }

    /// <summary>Empty when the value is null.</summary>
    public ReadOnlySpan<byte> Value => IsValueSkipped ? throw Skipped() : _value;

    public int HeaderCount { get; }

    /// <summary>For foreach.</summary>
    public RecordHeaders Headers => new(_headers, HeaderCount);

    internal int ValueBytes { get; }

    /// <summary>
    /// True if <see cref="RecordBatchView.BoundedRecords"/> left out a value that is too large. <see cref="Value"/> then throws.
    /// </summary>
    internal bool IsValueSkipped => _value.Length < ValueBytes;

    internal string WhySkipped => RecordLimits.DescribeExcess("the compressed record", Bytes, RecordLimits.RecordBytes);

    /// <summary>About the record's size without compression.</summary>
    internal int Bytes => Key.Length + ValueBytes + _headers.Length + sizeof(long);

    /// <summary>The same record with other bytes. A key or a value that is null or skipped stays so.</summary>
    internal RecordView With(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        int valueLength = IsValueSkipped ? ValueBytes : value.Length;
        if (IsValueNull) valueLength = -1;
        return new(Offset, Timestamp, IsKeyNull ? -1 : key.Length, key, valueLength, value, HeaderCount, _headers);
    }

    private ProtocolException Skipped() => new($"at offset {Offset}, {WhySkipped}");
}

internal readonly ref struct RecordHeaderView(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, bool isNull)
{
    /// <summary>In UTF-8.</summary>
    public ReadOnlySpan<byte> Key { get; } = key;

    /// <summary>Empty when the value is null.</summary>
    public ReadOnlySpan<byte> Value { get; } = value;

    public bool IsValueNull { get; } = isNull;
}

/// <summary>Reads the headers of a record without allocations.</summary>
internal ref struct RecordHeaders
{
    private RecordScanner _scanner;
    private int _left;

    internal RecordHeaders(ReadOnlySpan<byte> bytes, int count)
    {
        _scanner = new RecordScanner(bytes);
        _left = count;
    }

    public RecordHeaderView Current { get; private set; }

    public readonly RecordHeaders GetEnumerator() => this;

    public bool MoveNext()
    {
        if (_left == 0) return false;
        _left--;
        ReadOnlySpan<byte> key = _scanner.Take(_scanner.Varint());
        int length = _scanner.Varint();
        Current = new RecordHeaderView(key, _scanner.Take(Math.Max(0, length)), length < 0);
        return true;
    }
}
