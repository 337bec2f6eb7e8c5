using System.Buffers.Binary;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Chronik.Model;
using Chronik.Protocol;

namespace Chronik.Broker.Transport;

/// <summary>The kinds of records in a frame. A frame carries the messages of many groups from one node to another.</summary>
internal enum FrameRecord : byte
{
    Raft = 1,
    Ping = 2,

    /// <summary>The partitions that the sender leads, or leads no longer.</summary>
    Leaders = 3,

    /// <summary>A step of a snapshot transfer.</summary>
    SnapshotStep = 7,
}

/// <summary>The start of every frame. Little endian.</summary>
[StructLayout(LayoutKind.Sequential, Pack = 1)]
internal struct FrameHeader
{
    /// <summary>Covers everything after this field.</summary>
    public uint Crc;

    public byte Version;

    public PeerLane Lane;

    public ushort Reserved;

    public int Sender;

    /// <summary>The id of the sender's data directory. A node with an empty disk gets a new one.</summary>
    public Guid SenderDirectory;

    public Guid ReceiverDirectory;

    /// <summary>Hash of the cluster's id.</summary>
    public ulong Cluster;

    /// <summary>Bytes that the sender sent on this lane before this frame.</summary>
    public long SentBefore;

    /// <summary>
    /// An acknowledgement: the bytes that have arrived on the bulk lane in the opposite direction. They free room in that lane's window.
    /// </summary>
    public long BulkReceived;
}

/// <summary>
/// The format of frames: the header, then records, each with its kind (1 byte) and length (4 bytes). A reader checks the checksum and every
/// length, so a malformed frame costs at most its own bytes. The version covers the header and the framing of records. When a record
/// changes, it gets a new kind, which is sent only at the new level.
/// </summary>
internal static class FrameFormat
{
    public const byte Version = 1;
    public const int RecordHeaderBytes = 5;
    public const int TopicIdBytes = 16;
    public const int GroupBytes = TopicIdBytes + sizeof(int); // A topic's id and a partition's number.

    public static readonly int HeaderBytes = Unsafe.SizeOf<FrameHeader>();

    /// <summary>Hashes a cluster's id for the frames' headers (FNV-1a, 64 bits).</summary>
    public static ulong HashOf(string clusterId)
    {
        ulong hash = 0xCBF29CE484222325;
        foreach (char c in clusterId) hash = (hash ^ c) * 0x100000001B3;
        return hash;
    }

    /// <summary>Writes the header, with its checksum, in front of records that are already in the frame.</summary>
    public static void Seal(byte[] frame, FrameHeader header)
    {
        header.Version = Version;
        MemoryMarshal.Write(frame, in header);
        BinaryPrimitives.WriteUInt32LittleEndian(frame, Crc32C.Compute(frame.AsSpan(sizeof(uint))));
    }

    /// <summary>The same for a frame in parts. The first part has room for the header.</summary>
    public static void Seal(ReadOnlySpan<BufferSlice> parts, FrameHeader header)
    {
        header.Version = Version;
        MemoryMarshal.Write(parts[0].Span, in header);
        uint crc = Crc32C.Compute(parts[0].Span[sizeof(uint)..]);
        foreach (ref readonly BufferSlice part in parts[1..]) crc = Crc32C.Append(crc, part.Span);
        BinaryPrimitives.WriteUInt32LittleEndian(parts[0].Span, crc);
    }

    /// <summary>The version of an undamaged frame that is newer than this node can read; otherwise null.</summary>
    public static byte? NewerVersion(ReadOnlySpan<byte> frame)
    {
        if (frame.Length < HeaderBytes) return null;
        FrameHeader header = MemoryMarshal.Read<FrameHeader>(frame);
        return header.Version > Version && header.Crc == Crc32C.Compute(frame[sizeof(uint)..]) ? header.Version : null;
    }

    /// <summary>False when the frame is damaged or of another version.</summary>
    public static bool TryOpen(ReadOnlySpan<byte> frame, out FrameHeader header)
    {
        header = default;
        if (frame.Length < HeaderBytes) return false;
        header = MemoryMarshal.Read<FrameHeader>(frame);
        return header.Version == Version && header.Crc == Crc32C.Compute(frame[sizeof(uint)..]);
    }
}

/// <summary>Writes the records of a frame. The caller has computed the size.</summary>
/// <param name="loans">Gets the payloads that a <see cref="LentFrame"/> sends from their own buffers. Null: all are copied.</param>
internal ref struct FrameWriter(Span<byte> destination, List<Loan>? loans = null)
{
    private readonly int _length = destination.Length;
    private Span<byte> _left = destination;
    private int _borrowed;

    /// <summary>The bytes so far, copied or borrowed.</summary>
    public readonly int Written => Copied + _borrowed;

    private readonly int Copied => _length - _left.Length;

    public void Byte(byte value)
    {
        _left[0] = value;
        _left = _left[1..];
    }

    public void Int(int value)
    {
        BinaryPrimitives.WriteInt32LittleEndian(_left, value);
        _left = _left[sizeof(int)..];
    }

    public void Long(long value)
    {
        BinaryPrimitives.WriteInt64LittleEndian(_left, value);
        _left = _left[sizeof(long)..];
    }

    public void Group(PartitionId partitionId)
    {
        MemoryMarshal.Write(_left, partitionId.Topic.Value);
        _left = _left[FrameFormat.TopicIdBytes..];
        Int(partitionId.Partition);
    }

    public void Bytes(ReadOnlySpan<byte> bytes)
    {
        bytes.CopyTo(_left);
        _left = _left[bytes.Length..];
    }

    public void Payload(in BufferSlice payload)
    {
        if (loans is null || !LentFrame.Borrows(payload))
        {
            Bytes(payload.Span);
            return;
        }

        loans.Add(new Loan(Copied, payload));
        _borrowed += payload.Length;
    }

    public void Zeros(int count)
    {
        _left[..count].Clear();
        _left = _left[count..];
    }

    public void Record(FrameRecord kind, int length)
    {
        Byte((byte)kind);
        Int(length);
    }
}

/// <summary>Reads a frame. Reading past the end returns zeros and sets <see cref="Failed"/>, so one check at the end is enough.</summary>
internal ref struct FrameReader(ReadOnlySpan<byte> source)
{
    private readonly int _length = source.Length;
    private ReadOnlySpan<byte> _left = source;

    public bool Failed { get; private set; }

    public readonly int Left => _left.Length;

    public readonly int Position => _length - _left.Length;

    public byte Byte() => Take(1) is [byte value] ? value : (byte)0;

    public int Int() => Take(sizeof(int)) is { Length: > 0 } bytes ? BinaryPrimitives.ReadInt32LittleEndian(bytes) : 0;

    public long Long() => Take(sizeof(long)) is { Length: > 0 } bytes ? BinaryPrimitives.ReadInt64LittleEndian(bytes) : 0;

    public PartitionId Group()
    {
        ReadOnlySpan<byte> topic = Take(FrameFormat.TopicIdBytes);
        return new PartitionId(new TopicId(topic.IsEmpty ? default : new Guid(topic)), Int());
    }

    /// <summary>
    /// Reads the number of items that follow. It fails if that many items of <paramref name="bytesEach"/> bytes do not fit.
    /// </summary>
    public int Count(int bytesEach)
    {
        int count = Int();
        if (count >= 0 && (long)count * bytesEach <= _left.Length) return count;
        Fail();
        return 0;
    }

    /// <summary>Reads the next record's header, and returns a reader for its content.</summary>
    public FrameReader Record(out FrameRecord kind)
    {
        kind = (FrameRecord)Byte();
        return new FrameReader(Take(Int()));
    }

    /// <summary>The next bytes; fails and returns none when there are fewer.</summary>
    public ReadOnlySpan<byte> Take(int length)
    {
        if (Failed || length < 0 || length > _left.Length)
        {
            Fail();
            return default;
        }

        ReadOnlySpan<byte> taken = _left[..length];
        _left = _left[length..];
        return taken;
    }

    private void Fail()
    {
        Failed = true;
        _left = default;
    }
}
