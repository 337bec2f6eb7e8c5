using System.Buffers.Binary;
using System.Text;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Simulation.Checks;

/// <summary>
/// Reads batches for the checks, independently of the code under test. Every record has a number that is unique in its group: its key, or
/// else its first header.
/// </summary>
internal static class Batches
{
    public const int HeaderBytes = 61;

    private const int LengthAt = 8;
    private const int EpochAt = 12;
    private const int AttributesAt = 21;
    private const int TransactionFlag = 0x10;
    private const int ControlFlag = 0x20;
    private const int ProducerAt = 43;
    private const int CountAt = 57;

    public static long BaseOffset(ReadOnlySpan<byte> batch) => BinaryPrimitives.ReadInt64BigEndian(batch);

    public static int Size(ReadOnlySpan<byte> batch) => 12 + BinaryPrimitives.ReadInt32BigEndian(batch[LengthAt..]);

    /// <summary>The epoch of the leader that appended the batch.</summary>
    public static int Epoch(ReadOnlySpan<byte> batch) => BinaryPrimitives.ReadInt32BigEndian(batch[EpochAt..]);

    /// <summary>True for batches that the broker itself has written.</summary>
    public static bool IsControl(ReadOnlySpan<byte> batch) =>
        (BinaryPrimitives.ReadInt16BigEndian(batch[AttributesAt..]) & ControlFlag) != 0;

    /// <summary>True for batches from another partition: moves, and cancellations by offset, which no client here writes.</summary>
    public static bool IsMoved(ReadOnlySpan<byte> batch) =>
        BinaryPrimitives.ReadInt64BigEndian(batch[ProducerAt..]) >= 1L << 62 || batch.IndexOf("chronik.schedule.cancel.offset"u8) >= 0;

    public static string? Header(in RecordView record, string name)
    {
        foreach (RecordHeaderView header in record.Headers)
            if (Ascii.Equals(header.Key, name)) return Encoding.UTF8.GetString(header.Value);
        return null;
    }

    /// <summary>The producer of the batch's transaction; -1 without one.</summary>
    public static long TransactionOf(ReadOnlySpan<byte> batch) =>
        (BinaryPrimitives.ReadInt16BigEndian(batch[AttributesAt..]) & TransactionFlag) != 0
            ? BinaryPrimitives.ReadInt64BigEndian(batch[ProducerAt..]) : -1;

    /// <summary>True for a commit marker, false for an abort marker.</summary>
    public static bool Commits(ReadOnlySpan<byte> marker)
    {
        int at = HeaderBytes;
        Varint(marker, ref at);
        at++; // Attributes.
        Varint(marker, ref at);
        Varint(marker, ref at);
        Varint(marker, ref at);
        return BinaryPrimitives.ReadInt16BigEndian(marker[(at + sizeof(short))..]) == 1;
    }

    public static int Count(ReadOnlySpan<byte> batch) => BinaryPrimitives.ReadInt32BigEndian(batch[CountAt..]);

    /// <summary>In a compacted log, several records share a key.</summary>
    public static int KeyOf(long record, int keys) => (int)(Mix((ulong)record) % (ulong)keys);

    /// <summary>True when the record deletes its key.</summary>
    public static bool IsTombstone(long record) => Mix((ulong)record + (1UL << 40)) % 3 == 0;

    /// <summary>Reads the records with their offsets. Records without a number get -1.</summary>
    public static void Read(ReadOnlySpan<byte> batch, List<(long Record, long Offset)> records)
    {
        records.Clear();
        int at = HeaderBytes;
        for (int i = 0; i < Count(batch); i++)
        {
            long length = Varint(batch, ref at);
            int end = at + (int)length;
            at++; // Attributes.
            Varint(batch, ref at);
            long offset = BaseOffset(batch) + Varint(batch, ref at);
            int keyBytes = (int)Varint(batch, ref at);
            long record = keyBytes == sizeof(long) ? BinaryPrimitives.ReadInt64BigEndian(batch[at..]) : -1;
            at += Math.Max(0, keyBytes);
            if (keyBytes != sizeof(long))
            {
                int valueBytes = (int)Varint(batch, ref at);
                at += Math.Max(0, valueBytes);
                bool hasNumber = Varint(batch, ref at) >= 1 && Varint(batch, ref at) == 0 && Varint(batch, ref at) == sizeof(long);
                if (hasNumber) record = BinaryPrimitives.ReadInt64BigEndian(batch[at..]);
            }

            records.Add((record, offset));
            at = end;
        }
    }

    /// <summary>A hash of the whole batch.</summary>
    public static ulong Hash(ReadOnlySpan<byte> bytes)
    {
        ulong hash = (ulong)bytes.Length;
        for (; bytes.Length >= sizeof(ulong); bytes = bytes[sizeof(ulong)..])
            hash = Mix(hash ^ BinaryPrimitives.ReadUInt64LittleEndian(bytes));
        foreach (byte b in bytes) hash = Mix(hash ^ b);
        return hash;
    }

    private static ulong Mix(ulong value)
    {
        value = (value ^ (value >> 32)) * 0xD6E8FEB86659FD93;
        return value ^ (value >> 32);
    }

    private static long Varint(ReadOnlySpan<byte> bytes, ref int at)
    {
        ulong value = 0;
        for (int shift = 0; ; shift += 7)
        {
            byte b = bytes[at++];
            value |= (ulong)(b & 0x7F) << shift;
            if (b < 0x80) break;
        }

        return (long)(value >> 1) ^ -(long)(value & 1);
    }
}
