using System.Buffers.Binary;

namespace Chronik.Protocol;

/// <summary>Encodes the records of __consumer_offsets and __transaction_state in Kafka's format.</summary>
internal static class CoordinatorRecords
{
    /// <summary>The record type, followed by the body.</summary>
    public static byte[] EncodeKey<TKey>(TKey key)
        where TKey : ICoordinatorKey<TKey> => Encode(TKey.RecordType, key, 0);

    /// <summary>The version, followed by the body.</summary>
    public static byte[] EncodeValue<TValue>(TValue value, short version)
        where TValue : ICoordinatorValue<TValue> => Encode(version, value, version);

    /// <summary>The record type in an encoded key.</summary>
    /// <exception cref="ProtocolException">The key is too short.</exception>
    public static short TypeOf(ReadOnlySpan<byte> key)
    {
        if (key.Length < sizeof(short)) ProtocolException.Throw("the key of a coordinator's record has no type");
        return BinaryPrimitives.ReadInt16BigEndian(key);
    }

    /// <summary>Check the type with <see cref="TypeOf"/> first.</summary>
    /// <exception cref="ProtocolException">The bytes are not such a key.</exception>
    public static TKey DecodeKey<TKey>(ReadOnlyMemory<byte> bytes)
        where TKey : ICoordinatorKey<TKey>
    {
        KafkaReader reader = new(bytes);
        short type = reader.ReadInt16();
        if (type != TKey.RecordType) ProtocolException.Throw($"the key of a coordinator's record has type {type}, not {TKey.RecordType}");
        return TKey.Read(ref reader, 0);
    }

    /// <summary>Reads a value of any version.</summary>
    /// <exception cref="ProtocolException">The bytes are not such a value.</exception>
    public static TValue DecodeValue<TValue>(ReadOnlyMemory<byte> bytes)
        where TValue : ICoordinatorValue<TValue>
    {
        KafkaReader reader = new(bytes);
        return TValue.Read(ref reader, reader.ReadInt16());
    }

    private static byte[] Encode(short prefix, IMessage message, short version)
    {
        using KafkaWriter writer = new();
        writer.WriteInt16(prefix);
        message.Write(writer, version);
        return writer.ToArray();
    }
}
