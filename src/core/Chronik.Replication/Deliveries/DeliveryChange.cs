using Chronik.Model;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Replication;

/// <summary>A batch on its way to another partition. It has a producer id and a sequence, so the target stores it once.</summary>
internal sealed record Delivery(TopicPartition Target, byte[] Batch)
{
    public int Records => new RecordBatchView(Batch).RecordCount;

    /// <summary>The timestamp of the delivery's first form. It tells deliveries apart, because a retry may change all else.</summary>
    public long MadeAtMs => FormerMs ?? new RecordBatchView(Batch).MaxTimestamp;

    /// <summary>The <see cref="MadeAtMs"/> of the form that this one replaces. It is only in memory.</summary>
    public long? FormerMs { private get; init; }
}

/// <summary>
/// The payload of an entry of kind <see cref="EntryKind.Move"/>. In one step, it ends a source's last delivery, opens the next one, and
/// takes its records out of the source.
/// </summary>
/// <param name="Source">The id of a share group, or <see cref="Schedule"/>.</param>
/// <param name="Open">The delivery that is under way from this entry on; null if no delivery follows.</param>
internal sealed record DeliveryChange(string Source, Delivery? Open)
{
    /// <summary>The source that stands for the partition's scheduled records. No share group has an empty id.</summary>
    public const string Schedule = "";

    private const byte PlainFormat = 1;
    private const byte ExtendedFormat = 2; // For a cursor that needs it.

    /// <summary>How far the scheduled records have been taken for delivery; null if that does not change.</summary>
    public ScheduleCursor? Cursor { get; init; }

    /// <summary>The share group's records whose dead letters are in the delivery.</summary>
    public IReadOnlyList<ShareRange> Finished { get; init; } = [];

    /// <summary>True if a retry has changed the open delivery. Such a change takes no records from the source.</summary>
    public bool Replaces => Open is not null && Cursor is null && Finished.Count == 0;

    /// <exception cref="InvalidDataException">The payload has an unknown version.</exception>
    public static DeliveryChange ReadFrom(BinaryReader reader)
    {
        byte version = reader.ReadByte();
        if (version is not (PlainFormat or ExtendedFormat))
            throw new InvalidDataException($"an entry about moved records has format {version}; this version reads up to {ExtendedFormat}");
        string source = reader.ReadString();
        Delivery? open = reader.ReadBoolean()
            ? new Delivery(new TopicPartition(reader.ReadString(), reader.ReadInt32()), reader.ReadBytes(reader.ReadInt32()))
            : null;
        return new DeliveryChange(source, open)
        {
            Cursor = reader.ReadBoolean() ? ScheduleCursor.ReadFrom(reader, version == ExtendedFormat) : null,
            Finished = ShareStates.ReadRanges(reader),
        };
    }

    public static DeliveryChange Read(ReadOnlySpan<byte> payload) => ReadFrom(new BinaryReader(new MemoryStream(payload.ToArray())));

    public byte[] ToBytes()
    {
        using MemoryStream bytes = new();
        using BinaryWriter writer = new(bytes);
        bool isExtended = Cursor is { IsExtended: true };
        writer.Write(isExtended ? ExtendedFormat : PlainFormat);
        writer.Write(Source);
        writer.Write(Open is not null);
        if (Open is not null)
        {
            writer.Write(Open.Target.Topic);
            writer.Write(Open.Target.Partition);
            writer.Write(Open.Batch.Length);
            writer.Write(Open.Batch);
        }

        writer.Write(Cursor is not null);
        Cursor?.WriteTo(writer, isExtended);
        ShareStates.Write(writer, Finished);
        return bytes.ToArray();
    }
}
