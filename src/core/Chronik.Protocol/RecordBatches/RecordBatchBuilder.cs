using System.Buffers;
using System.Buffers.Binary;
using Chronik.Model;
using Chronik.Protocol.Compression;

namespace Chronik.Protocol.RecordBatches;

/// <summary>Makes record batches for coordinators, control records and tests. Can be reused after <see cref="Clear"/>.</summary>
internal sealed class RecordBatchBuilder
{
    private readonly ArrayBufferWriter<byte> _records = new();
    private readonly ArrayBufferWriter<byte> _body = new(); // The record that is being added; in Build, the compressed records.
    private long _baseTimestamp;
    private long _maxTimestamp;

    public CompressionType Compression { get; set; }

    /// <summary>The leader replaces it when it appends the batch.</summary>
    public KafkaOffset BaseOffset { get; set; }

    /// <summary>The leader replaces it when it appends the batch.</summary>
    public LeaderEpoch LeaderEpoch { get; set; } = LeaderEpoch.Unknown;

    /// <summary>-1 for none.</summary>
    public long ProducerId { get; set; } = -1;

    /// <summary>-1 for none.</summary>
    public short ProducerEpoch { get; set; } = -1;

    /// <summary>The sequence number of the first record; -1 for none.</summary>
    public int BaseSequence { get; set; } = -1;

    public bool IsTransactional { get; set; }

    public bool IsControl { get; set; }

    /// <summary>Records that were added.</summary>
    public int Count { get; private set; }

    /// <summary>Uncompressed size of the records so far.</summary>
    public int RecordBytes => _records.WrittenCount;

    /// <param name="timestamp">In milliseconds since 1970, or -1.</param>
    /// <param name="headers">A header's value may be null.</param>
    public RecordBatchBuilder Add(long timestamp, byte[]? key, byte[]? value, params ReadOnlySpan<KeyValuePair<string, byte[]?>> headers) =>
        Add(timestamp, Wrap(key), Wrap(value), headers);

    /// <param name="timestamp">In milliseconds since 1970, or -1.</param>
    /// <param name="headers">A header's value may be null.</param>
    public RecordBatchBuilder Add(
        long timestamp, ReadOnlyMemory<byte>? key, ReadOnlyMemory<byte>? value, params ReadOnlySpan<KeyValuePair<string, byte[]?>> headers)
    {
        BeginRecord(timestamp);
        PutBytes(key);
        PutBytes(value);
        PutVarlong(_body, headers.Length);
        foreach ((string name, byte[]? content) in headers)
        {
            PutBytes(System.Text.Encoding.UTF8.GetBytes(name));
            PutBytes(Wrap(content));
        }

        EndRecord(timestamp);
        return this;
    }

    /// <summary>Returns the batch, with its checksum.</summary>
    /// <exception cref="NotSupportedException">Kafka has no such codec.</exception>
    public byte[] Build()
    {
        ReadOnlySpan<byte> payload = _records.WrittenSpan;
        if (Compression != CompressionType.None)
        {
            _body.ResetWrittenCount();
            Codecs.Compress(Compression, payload, _body);
            payload = _body.WrittenSpan;
        }

        byte[] batch = new byte[RecordBatchView.HeaderSize + payload.Length];
        payload.CopyTo(batch.AsSpan(RecordBatchView.HeaderSize));
        Span<byte> header = batch;
        BinaryPrimitives.WriteInt32BigEndian(header[RecordBatchView.LengthAt..], batch.Length - RecordBatchView.LengthOverhead);
        header[RecordBatchView.MagicAt] = (byte)RecordBatchView.CurrentMagic;
        BinaryPrimitives.WriteInt16BigEndian(header[RecordBatchView.AttributesAt..], Attributes());
        BinaryPrimitives.WriteInt32BigEndian(header[RecordBatchView.LastOffsetDeltaAt..], Count - 1);
        BinaryPrimitives.WriteInt64BigEndian(header[RecordBatchView.BaseTimestampAt..], Count == 0 ? -1 : _baseTimestamp);
        BinaryPrimitives.WriteInt64BigEndian(header[RecordBatchView.MaxTimestampAt..], Count == 0 ? -1 : _maxTimestamp);
        BinaryPrimitives.WriteInt64BigEndian(header[RecordBatchView.ProducerIdAt..], ProducerId);
        BinaryPrimitives.WriteInt16BigEndian(header[RecordBatchView.ProducerEpochAt..], ProducerEpoch);
        BinaryPrimitives.WriteInt32BigEndian(header[RecordBatchView.BaseSequenceAt..], BaseSequence);
        BinaryPrimitives.WriteInt32BigEndian(header[RecordBatchView.RecordCountAt..], Count);
        RecordBatchStamp.Place(batch, BaseOffset, LeaderEpoch);
        RecordBatchStamp.RenewCrc(batch);
        return batch;
    }

    /// <summary>Removes the records, but keeps all properties.</summary>
    public void Clear()
    {
        _records.ResetWrittenCount();
        Count = 0;
    }

    /// <summary>Adds a record whose key, value and headers a <see cref="RecordRewriter"/> has encoded.</summary>
    internal void AddEncoded(long timestamp, ReadOnlySpan<byte> record)
    {
        BeginRecord(timestamp);
        _body.Write(record);
        EndRecord(timestamp);
    }

    // Without this, C# would convert a null array to empty memory instead of null.
    private static ReadOnlyMemory<byte>? Wrap(byte[]? bytes) => bytes is null ? (ReadOnlyMemory<byte>?)null : bytes;

    internal static void PutVarlong(ArrayBufferWriter<byte> target, long value)
    {
        ulong zigzag = (ulong)(value << 1) ^ (ulong)(value >> 63);
        Span<byte> bytes = target.GetSpan(10); // Enough for 64 bits, at 7 bits in each byte.
        int length = 0;
        for (; zigzag >= 0x80; zigzag >>= 7) bytes[length++] = (byte)(zigzag | 0x80);
        bytes[length++] = (byte)zigzag;
        target.Advance(length);
    }

    private void BeginRecord(long timestamp)
    {
        if (Count == 0)
        {
            _baseTimestamp = timestamp;
            _maxTimestamp = timestamp;
        }

        _body.ResetWrittenCount();
        _body.Write<byte>([0]); // The record's attributes, which Kafka does not use.
        PutVarlong(_body, timestamp - _baseTimestamp);
        PutVarlong(_body, Count); // The offset delta.
    }

    private void EndRecord(long timestamp)
    {
        PutVarlong(_records, _body.WrittenCount);
        _records.Write(_body.WrittenSpan);
        _maxTimestamp = Math.Max(_maxTimestamp, timestamp);
        Count++;
    }

    private short Attributes() => (short)((int)Compression
        | (IsTransactional ? RecordBatchView.TransactionalFlag : 0)
        | (IsControl ? RecordBatchView.ControlFlag : 0));

    private void PutBytes(ReadOnlyMemory<byte>? bytes)
    {
        PutVarlong(_body, bytes?.Length ?? -1);
        if (bytes is { } present) _body.Write(present.Span);
    }
}
