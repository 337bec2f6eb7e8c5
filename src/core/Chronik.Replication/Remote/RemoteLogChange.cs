using Chronik.Model;

namespace Chronik.Replication;

/// <summary>The payload of an entry of kind <see cref="EntryKind.Remote"/>: a change of the <see cref="RemoteLog"/>.</summary>
internal sealed record RemoteLogChange
{
    private const byte VersionPacked = 6; // Level 8.
    private const byte VersionWithTransactions = 5; // Level 7.
    private const byte VersionWithErasure = 4; // Level 6.
    private const byte VersionWithRewrites = 3; // Level 6.
    private const byte Version = 2;
    private const byte VersionWithoutSizes = 1;

    /// <summary>The change has no effect unless the ranges end here.</summary>
    public required KafkaOffset ExpectedEnd { get; init; }

    /// <summary>Where the ranges end after the change.</summary>
    public required KafkaOffset End { get; init; }

    /// <summary>True if the change drops all ranges that are listed so far.</summary>
    public bool Forgets { get; init; }

    /// <summary>True if a restored partition now has everything, and may serve clients.</summary>
    public bool CompletesRestore { get; init; }

    /// <summary>
    /// Replicas delete their local records before this offset; unknown: they delete nothing. All replicas delete the same
    /// records, so the next leader has what this one has. In the first change, this is where the partition begins.
    /// </summary>
    public KafkaOffset LocalStart { get; init; } = KafkaOffset.Unknown;

    /// <summary>Where a restored partition begins, unless its ranges begin later. It becomes an entry of its own.</summary>
    public KafkaOffset LogStart { get; init; } = KafkaOffset.Zero;

    /// <summary>If the first one is rewritten, they replace the ranges from there on.</summary>
    public IReadOnlyList<RemoteRange> Added { get; init; } = [];

    /// <summary>For a rewrite: the new <see cref="RemoteLog.ErasedTo"/>. It may come without ranges.</summary>
    internal KafkaOffset ErasedTo { get; init; }

    /// <summary>Replaces its parts, if the log still lists them. Such a change adds no ranges.</summary>
    internal RemoteRange? Joined { get; init; }

    /// <summary>True if the local log has no records in the gaps of the ranges before <see cref="LocalStart"/>.</summary>
    internal bool PassesGaps { get; init; }

    /// <summary>Where the share groups of a restored partition continue. Each becomes an entry of its own.</summary>
    internal IReadOnlyList<(string GroupId, KafkaOffset Start)> ShareStarts { get; init; } = [];

    /// <summary>Where the schedule of a restored partition continues. It becomes an entry of its own.</summary>
    internal ScheduleCursor? Cursor { get; init; }

    /// <summary>True if the change has content, and so can be the first one of an empty <see cref="RemoteLog"/>.</summary>
    internal bool MayBeFirst => Added.Count > 0 || CompletesRestore;

    /// <summary>Where a log begins that consists of the added ranges.</summary>
    internal KafkaOffset AddedStart =>
        Added.Count == 0 ? KafkaOffset.Zero : new KafkaOffset(Math.Max(Added[0].First.Value, Added[^1].LogStart.Value));

    internal byte[] ToBytes()
    {
        using MemoryStream bytes = new();
        using BinaryWriter writer = new(bytes);
        writer.Write(VersionPacked);
        writer.Write(Forgets);
        writer.Write(CompletesRestore);
        writer.Write(ExpectedEnd.Value);
        writer.Write(End.Value);
        writer.Write(LocalStart.Value);
        RemoteLog.WritePacked(writer, Added);
        writer.Write(ErasedTo.Value);
        writer.Write(PassesGaps);
        RemoteLog.WritePacked(writer, Joined is { } joined ? [joined] : []);
        writer.Flush();
        return bytes.ToArray();
    }

    /// <exception cref="InvalidDataException">The payload has an unknown version.</exception>
    internal static RemoteLogChange Read(ReadOnlySpan<byte> payload)
    {
        using BinaryReader reader = new(new MemoryStream(payload.ToArray(), writable: false));
        byte version = reader.ReadByte();
        if (version is < VersionWithoutSizes or > VersionPacked)
            throw new InvalidDataException($"an entry about the object store has format {version}, this version reads {VersionPacked}");
        return new RemoteLogChange
        {
            Forgets = reader.ReadBoolean(),
            CompletesRestore = reader.ReadBoolean(),
            ExpectedEnd = new KafkaOffset(reader.ReadInt64()),
            End = new KafkaOffset(reader.ReadInt64()),
            LocalStart = version >= Version ? new KafkaOffset(reader.ReadInt64()) : KafkaOffset.Unknown,
            Added = version >= VersionPacked
                ? RemoteLog.ReadPacked(reader)
                : RemoteLog.ReadRanges(reader, version >= Version, version >= VersionWithRewrites, version >= VersionWithTransactions),
            ErasedTo = new KafkaOffset(version >= VersionWithErasure ? reader.ReadInt64() : 0),
            PassesGaps = version >= VersionPacked && reader.ReadBoolean(),
            Joined = version >= VersionPacked && RemoteLog.ReadPacked(reader) is [var joined] ? joined : null,
        };
    }
}
