using Chronik.Protocol.Compression;

namespace Chronik.Protocol.RecordBatches;

/// <summary>Reads the records of a batch without an allocation for each. A compressed batch is expanded record by record.</summary>
/// <remarks>
/// A record is valid until the next call of <see cref="MoveNext"/>. Dispose, which foreach calls, returns the pooled memory. A batch that
/// was validated when it arrived causes no errors; others can throw <see cref="ProtocolException"/> or <see cref="InvalidDataException"/>.
/// </remarks>
internal ref struct RecordSequence : IDisposable
{
    private readonly RecordBatchView _batch;
    private readonly int _maxRecordBytes;
    private RecordWalker _walker;
    private int _left;

    /// <param name="maxRecordBytes">The value of a larger compressed record is skipped.</param>
    internal RecordSequence(RecordBatchView batch, int maxLength, int maxRecordBytes)
    {
        _batch = batch;
        _maxRecordBytes = batch.Compression == CompressionType.None ? int.MaxValue : maxRecordBytes;
        _left = batch.RecordCount;
        _walker = new RecordWalker(batch, maxLength);
    }

    public RecordView Current { get; private set; }

    public readonly RecordSequence GetEnumerator() => this;

    /// <exception cref="ProtocolException">The record does not fit its length or the batch.</exception>
    public bool MoveNext()
    {
        if (_left <= 0) return false;
        _left--;
        int length = _walker.Varint();
        Current = length <= _maxRecordBytes ? Read(new RecordScanner(_walker.Take(length))) : ReadWithoutValue(length);
        return true;
    }

    public readonly void Dispose() => _walker.Dispose();

    private readonly RecordView Read(RecordScanner record)
    {
        record.Take(1); // The attributes.
        long timestamp = TimestampOf(record.Varlong());
        int offsetDelta = record.Varint();
        int keyLength = record.Varint();
        ReadOnlySpan<byte> key = record.Take(Math.Max(0, keyLength));
        int valueLength = record.Varint();
        ReadOnlySpan<byte> value = record.Take(Math.Max(0, valueLength));
        int headers = record.Varint();
        return new RecordView(_batch.BaseOffset + offsetDelta, timestamp, keyLength, key, valueLength, value, headers, record.Rest());
    }

    private RecordView ReadWithoutValue(int length)
    {
        long end = _walker.Consumed + length;
        _walker.Skip(1, end); // The attributes.
        long timestamp = TimestampOf(_walker.Varlong());
        int offsetDelta = _walker.Varint();
        int keyLength = _walker.Varint();
        byte[] key = TakeBounded("a record's key", Math.Max(0, keyLength)).ToArray();
        int valueLength = _walker.Varint();
        _walker.Skip(Math.Max(0, valueLength), end);
        int headerCount = _walker.Varint();
        ReadOnlySpan<byte> headers = TakeBounded("a record's headers", (int)(end - _walker.Consumed));
        return new RecordView(_batch.BaseOffset + offsetDelta, timestamp, keyLength, key, valueLength, [], headerCount, headers);
    }

    private ReadOnlySpan<byte> TakeBounded(string subject, int bytes) => bytes <= _maxRecordBytes
        ? _walker.Take(bytes)
        : throw new ProtocolException(RecordLimits.DescribeExcess(subject, bytes, _maxRecordBytes));

    private readonly long TimestampOf(long delta) => _batch.IsLogAppendTime ? _batch.MaxTimestamp : _batch.BaseTimestamp + delta;
}
