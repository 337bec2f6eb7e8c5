using System.Buffers.Binary;
using Chronik.Model;
using Chronik.Protocol.RecordBatches;
using Chronik.Storage;

namespace Chronik.Replication;

/// <summary>
/// The parsed headers of a scheduled record: when it is due, and which earlier records it cancels or replaces. Ids and keys are hashed
/// alike in all partitions of the topic.
/// </summary>
/// <param name="Place">Its due time and offset.</param>
/// <param name="Id">The hash of its id; default for none.</param>
/// <param name="Key">The hash of its key; 0 without a key or an id.</param>
/// <param name="RemovesId">True if earlier records with the id are replaced or cancelled.</param>
internal readonly record struct Instruction(
    WaitingRecord Place, long AppendedMs, KeyId Id, uint Key, bool RemovesId, long? RemovedOffset, bool IsCancellation)
{
    public bool Removes => RemovesId || RemovedOffset is not null;

    public NamedRecord Named => new(Place.Offset, Place.DueMs, AppendedMs, Key, RemovesId);

    public static KeyHash HashOf(TopicId topic)
    {
        Span<byte> id = topic.Value.ToByteArray();
        return new KeyHash(BinaryPrimitives.ReadUInt64LittleEndian(id), BinaryPrimitives.ReadUInt64LittleEndian(id[sizeof(ulong)..]));
    }

    public static Instruction Read(in RecordView record, KeyHash hash, long appendedMs = 0, long delayMs = 0)
    {
        ScheduleHeaders headers = ScheduleHeaders.Read(record);
        KeyId id = default;
        uint key = 0;
        if (!headers.OwnId.IsEmpty)
        {
            (ulong low, ulong high) = hash.Compute(headers.OwnId);
            id = new KeyId(low, high);
            if (!record.Key.IsEmpty) key = Math.Max(1, (uint)hash.Compute(record.Key).Low);
        }

        WaitingRecord place = new(headers.DueMs(appendedMs, delayMs), record.Offset.Value);
        return new(place, appendedMs, id, key, RemovesId: !headers.NamedId.IsEmpty, headers.NamedOffset, headers.IsCancellation);
    }
}
