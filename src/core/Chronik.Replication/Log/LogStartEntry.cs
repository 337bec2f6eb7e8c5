using System.Buffers.Binary;
using Chronik.Model;

namespace Chronik.Replication;

/// <summary>The payload of an entry of kind <see cref="EntryKind.LogStart"/>: the new first offset of the log.</summary>
internal static class LogStartEntry
{
    public static byte[] ToBytes(KafkaOffset start)
    {
        byte[] payload = new byte[sizeof(long)];
        BinaryPrimitives.WriteInt64LittleEndian(payload, start.Value);
        return payload;
    }

    public static KafkaOffset Read(ReadOnlySpan<byte> payload) => new(BinaryPrimitives.ReadInt64LittleEndian(payload));
}
