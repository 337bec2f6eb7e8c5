using Chronik.Model;

namespace Chronik.Replication;

internal enum ShareChangeKind : byte
{
    /// <summary>The group begins, or begins again, at <see cref="ShareChange.Start"/>.</summary>
    Start = 0,

    /// <summary>Records were locked, finished or given back, or a later coordinator wants the group, too.</summary>
    Update = 1,

    /// <summary>The group no longer exists.</summary>
    Delete = 2,
}

/// <summary>The payload of an entry of kind <see cref="EntryKind.Share"/>: a change of the <see cref="ShareStates"/>.</summary>
internal sealed record ShareChange(ShareChangeKind Kind, string GroupId)
{
    private const byte PlainFormat = 1;
    private const byte ExtendedFormat = 2; // For a change that needs it.

    /// <summary>The coordinator's epoch; unknown if the change comes from members.</summary>
    public LeaderEpoch Epoch { get; init; } = LeaderEpoch.Unknown;

    /// <summary>Where the group begins. For an update: where the log began.</summary>
    public KafkaOffset Start { get; init; } = KafkaOffset.Zero;

    /// <summary>In order, without overlaps.</summary>
    public IReadOnlyList<ShareRange> Ranges { get; init; } = [];

    /// <summary>The new total, so that applying the change twice counts nothing twice. Zero if the total stays.</summary>
    public DroppedRecords Dropped { get; init; }

    public byte[] ToBytes()
    {
        using MemoryStream bytes = new();
        using BinaryWriter writer = new(bytes);
        bool isExtended = Dropped.Count > 0 || Ranges.Any(range => range.IsExtended);
        writer.Write(isExtended ? ExtendedFormat : PlainFormat);
        writer.Write((byte)Kind);
        writer.Write(GroupId);
        writer.Write(Epoch.Value);
        writer.Write(Start.Value);
        ShareStates.Write(writer, Ranges);
        if (isExtended) Dropped.WriteTo(writer);
        writer.Flush();
        return bytes.ToArray();
    }

    /// <exception cref="InvalidDataException">The payload has an unknown version or kind.</exception>
    public static ShareChange Read(ReadOnlySpan<byte> payload)
    {
        using BinaryReader reader = new(new MemoryStream(payload.ToArray(), writable: false));
        byte version = reader.ReadByte();
        ShareChangeKind kind = (ShareChangeKind)reader.ReadByte();
        if (version is not (PlainFormat or ExtendedFormat) || !Enum.IsDefined(kind))
        {
            throw new InvalidDataException(
                $"an entry about a share group has format {version}, kind {kind}; this version reads up to {ExtendedFormat}");
        }

        return new ShareChange(kind, reader.ReadString())
        {
            Epoch = new LeaderEpoch(reader.ReadInt32()),
            Start = new KafkaOffset(reader.ReadInt64()),
            Ranges = ShareStates.ReadRanges(reader),
            Dropped = version == ExtendedFormat ? DroppedRecords.ReadFrom(reader) : default,
        };
    }
}
