using System.Buffers.Binary;
using Chronik.Model;
using Chronik.Protocol.Compression;

namespace Chronik.Protocol.RecordBatches;

/// <summary>
/// A record batch (message format 2) in memory. Reading a header field costs one load. Only the header's presence is checked here;
/// <see cref="RecordBatchValidator"/> checks the rest once, when a batch arrives.
/// </summary>
internal readonly ref struct RecordBatchView
{
    /// <summary>The bytes before the first record.</summary>
    public const int HeaderSize = 61;

    /// <summary>The bytes that the length field does not count.</summary>
    public const int LengthOverhead = 12;

    /// <summary>The only supported message format.</summary>
    public const sbyte CurrentMagic = 2;

    internal const int LengthAt = 8;
    internal const int LeaderEpochAt = 12;
    internal const int MagicAt = 16;
    internal const int CrcAt = 17;
    internal const int AttributesAt = 21;
    internal const int LastOffsetDeltaAt = 23;
    internal const int BaseTimestampAt = 27;
    internal const int MaxTimestampAt = 35;
    internal const int ProducerIdAt = 43;
    internal const int ProducerEpochAt = 51;
    internal const int BaseSequenceAt = 53;
    internal const int RecordCountAt = 57;

    internal const short CodecMask = 0x07;
    internal const short LogAppendTimeFlag = 0x08;
    internal const short TransactionalFlag = 0x10;
    internal const short ControlFlag = 0x20;
    internal const short DeleteHorizonFlag = 0x40;

    /// <summary>Views the batch at the start of <paramref name="bytes"/>; other bytes may follow it.</summary>
    /// <exception cref="ProtocolException">There are fewer bytes than a header has.</exception>
    public RecordBatchView(ReadOnlySpan<byte> bytes)
    {
        if (bytes.Length < HeaderSize) ProtocolException.Throw($"{bytes.Length} bytes are too short for a record batch");
        Bytes = bytes;
    }

    /// <summary>All bytes that the view was made from.</summary>
    public ReadOnlySpan<byte> Bytes { get; }

    public KafkaOffset BaseOffset => new(BinaryPrimitives.ReadInt64BigEndian(Bytes));

    /// <summary>The batch's size in bytes, from its length field. A damaged batch can have any value.</summary>
    public long Size => LengthOverhead + (long)BinaryPrimitives.ReadInt32BigEndian(Bytes[LengthAt..]);

    /// <summary>The epoch of the leader that appended the batch.</summary>
    public LeaderEpoch LeaderEpoch => new(BinaryPrimitives.ReadInt32BigEndian(Bytes[LeaderEpochAt..]));

    public sbyte Magic => (sbyte)Bytes[MagicAt];

    /// <summary>Covers all bytes from the attributes on.</summary>
    public uint Crc => BinaryPrimitives.ReadUInt32BigEndian(Bytes[CrcAt..]);

    public short Attributes => BinaryPrimitives.ReadInt16BigEndian(Bytes[AttributesAt..]);

    /// <summary>The offset of the last record, relative to the first.</summary>
    public int LastOffsetDelta => BinaryPrimitives.ReadInt32BigEndian(Bytes[LastOffsetDeltaAt..]);

    public KafkaOffset LastOffset => BaseOffset + LastOffsetDelta;

    public KafkaOffset NextOffset => BaseOffset + (LastOffsetDelta + 1L);

    /// <summary>The base of the records' timestamps, in milliseconds since 1970.</summary>
    public long BaseTimestamp => BinaryPrimitives.ReadInt64BigEndian(Bytes[BaseTimestampAt..]);

    /// <summary>In milliseconds since 1970; -1 for none.</summary>
    public long MaxTimestamp => BinaryPrimitives.ReadInt64BigEndian(Bytes[MaxTimestampAt..]);

    /// <summary>-1 for a producer that is neither idempotent nor transactional.</summary>
    public long ProducerId => BinaryPrimitives.ReadInt64BigEndian(Bytes[ProducerIdAt..]);

    /// <summary>-1 for none.</summary>
    public short ProducerEpoch => BinaryPrimitives.ReadInt16BigEndian(Bytes[ProducerEpochAt..]);

    /// <summary>The sequence number of the first record; -1 for none.</summary>
    public int BaseSequence => BinaryPrimitives.ReadInt32BigEndian(Bytes[BaseSequenceAt..]);

    /// <summary>The sequence number of the last record, which wraps from 2147483647 to 0; -1 for none.</summary>
    public int LastSequence => BaseSequence < 0 ? -1 : (int)(((long)BaseSequence + LastOffsetDelta) & int.MaxValue);

    public int RecordCount => BinaryPrimitives.ReadInt32BigEndian(Bytes[RecordCountAt..]);

    public CompressionType Compression => (CompressionType)(Attributes & CodecMask);

    /// <summary>True when all records have the time of the append, which is <see cref="MaxTimestamp"/>.</summary>
    public bool IsLogAppendTime => (Attributes & LogAppendTimeFlag) != 0;

    public bool IsTransactional => (Attributes & TransactionalFlag) != 0;

    /// <summary>Applications never see control records.</summary>
    public bool IsControl => (Attributes & ControlFlag) != 0;

    /// <summary>True for a batch that only covers removed offsets (<see cref="EmptyBatch"/>).</summary>
    public bool IsHole => RecordCount == 0 && ProducerId < 0;

    /// <summary>True when the batch is complete and its checksum is correct.</summary>
    public bool IsIntact => Size >= HeaderSize && Size <= Bytes.Length && Crc == ComputeCrc();

    /// <summary>The bytes after the header: the records, compressed as one block unless <see cref="Compression"/> is none.</summary>
    public ReadOnlySpan<byte> Payload => Bytes[HeaderSize..(int)Size];

    /// <summary>For foreach. Compressed records are expanded one by one, each whole.</summary>
    /// <param name="maxLength">The size limit of the decompressed records.</param>
    public RecordSequence Records(int maxLength = RecordBatchRules.DefaultMaxDecompressedBytes) => new(this, maxLength, int.MaxValue);

    /// <summary>How the broker reads a client's batch: it skips the values beyond <see cref="RecordLimits.RecordBytes"/>.</summary>
    internal RecordSequence BoundedRecords() => new(this, RecordBatchRules.DefaultMaxDecompressedBytes, RecordLimits.RecordBytes);

    internal uint ComputeCrc() => Crc32C.Compute(Bytes[AttributesAt..(int)Size]);
}
