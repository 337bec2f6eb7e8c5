using Chronik.Protocol;

namespace Chronik.Groups;

/// <summary>The key of a record about a group: its type, the group's id, and in most types an item, such as a member.</summary>
/// <param name="Type">The record type. Names the schema in Chronik.Protocol.</param>
/// <param name="GroupId">The group.</param>
/// <param name="Item">The id of a member, or an expression; null for a record of the whole group.</param>
internal readonly record struct GroupRecordKey(short Type, string GroupId, string? Item = null)
{
    /// <exception cref="ProtocolException">The bytes are not such a key.</exception>
    public static GroupRecordKey Read(ReadOnlyMemory<byte> bytes)
    {
        KafkaReader reader = new(bytes);
        short type = reader.ReadInt16();
        string groupId = reader.ReadString(flexible: false, "GroupId");
        return new GroupRecordKey(type, groupId, reader.Remaining == 0 ? null : reader.ReadString(flexible: false, "Item"));
    }

    public CoordinatorRecord Tombstone() => new(ToBytes(), null);

    public CoordinatorRecord ToRecord<TValue>(TValue value, short version = 0)
        where TValue : ICoordinatorValue<TValue> => new(ToBytes(), CoordinatorRecords.EncodeValue(value, version));

    private byte[] ToBytes()
    {
        using KafkaWriter writer = new();
        writer.WriteInt16(Type);
        writer.WriteString(GroupId, flexible: false);
        if (Item is not null) writer.WriteString(Item, flexible: false);
        return writer.ToArray();
    }
}
