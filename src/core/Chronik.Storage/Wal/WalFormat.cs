using System.Buffers.Binary;
using System.Runtime.InteropServices;
using Chronik.Model;
using Chronik.Protocol;

namespace Chronik.Storage;

internal enum WalRecordType : byte
{
    /// <summary>
    /// Starts a write. A, B: the generation and position up to which the WAL was durable before. C: the write's length in bytes.
    /// </summary>
    WriteStart = 1,

    /// <summary>A: index, B: term, C: next offset. The payload follows.</summary>
    Entry = 2,

    /// <summary>A: the first index to remove.</summary>
    Truncate = 3,

    /// <summary>A: vote, B: term.</summary>
    HardState = 4,

    /// <summary>Removes all earlier records of the partition.</summary>
    DeleteGroup = 5,

    /// <summary>An entry whose batch lies in a segment. A, B, C as for an entry; a <see cref="WalReference"/> follows.</summary>
    Reference = 6,
}

/// <summary>The start of a record in the WAL, or its end.</summary>
internal readonly record struct WalPosition(long Generation, long Position) : IComparable<WalPosition>
{
    public int CompareTo(WalPosition other) =>
        Generation != other.Generation ? Generation.CompareTo(other.Generation) : Position.CompareTo(other.Position);

    public override string ToString() => $"file {Generation} position {Position}";
}

/// <summary>The header of each record, 72 bytes. Little-endian; see docs/internals/formats.md.</summary>
[StructLayout(LayoutKind.Sequential, Pack = 1)]
internal struct WalHeader
{
    public uint Crc;
    public int Length;
    public long Generation;
    public long Position;
    public WalRecordType Type;
    public EntryKind Kind;
    /// <summary>Version of the record's format. Only 0 exists; newer ones are refused.</summary>
    public ushort Version;
    public int Partition;
    public Guid Topic;
    public long A;
    public long B;
    public long C;

    public readonly PartitionId Group => new(new TopicId(Topic), Partition);
}

internal static class WalFormat
{
    /// <summary>Writes start at multiples of this size, so that no write touches a block with durable data.</summary>
    public const int BlockBytes = 4096;

    public const int HeaderBytes = 72;

    private const int CrcBytes = sizeof(uint);

    public static int RecordBytes(int payload) => HeaderBytes + ((payload + 7) & ~7); // Padded to a multiple of 8 bytes.

    public static long AlignToBlock(long position) => (position + BlockBytes - 1) & ~(long)(BlockBytes - 1);

    /// <summary>Writes a header with its checksum, which also covers the payload.</summary>
    public static void WriteHeader(Span<byte> destination, WalHeader header, ReadOnlySpan<byte> payload)
    {
        MemoryMarshal.Write(destination, in header);
        uint crc = Crc32C.Append(0, destination[CrcBytes..HeaderBytes]);
        BinaryPrimitives.WriteUInt32LittleEndian(destination, Crc32C.Append(crc, payload));
    }

    /// <summary>
    /// Reads the record at the start of the span. Returns false unless its generation and position match, it fits into the span, and its
    /// checksum is correct. So old records in a reused file, and records written to a wrong position, are never mistaken for valid ones.
    /// </summary>
    public static bool TryRead(ReadOnlySpan<byte> bytes, long generation, long position, out WalHeader header)
    {
        header = default;
        if (bytes.Length < HeaderBytes) return false;
        header = MemoryMarshal.Read<WalHeader>(bytes);
        if (header.Generation != generation || header.Position != position || header.Length < 0) return false;
        if (header.Length > bytes.Length - HeaderBytes) return false;
        return Crc32C.Append(0, bytes[CrcBytes..(HeaderBytes + header.Length)]) == header.Crc;
    }
}
