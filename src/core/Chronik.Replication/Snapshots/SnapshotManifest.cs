using Chronik.Model;
using Chronik.Storage;

namespace Chronik.Replication;

/// <summary>
/// Announces the batches that a snapshot's receiver is about to get. Here, a range is the part of the sender's log in one segment. Little
/// endian; the first byte is the format's version.
/// </summary>
/// <param name="Ranges">The ranges at this moment. Batches that are committed later are sent, too.</param>
internal sealed record SnapshotManifest(string ClusterId, KafkaOffset From, IReadOnlyList<LogRange> Ranges)
{
    private const byte Version = 1;
    private const byte VersionWithTombstones = 2; // Only written if tombstones may be missing.
    private const byte VersionWithStored = 3; // Only written if objects are listed.
    private const byte VersionWithTransactions = 4; // Only written if the objects' names show transactions, so from level 7 on.
    private const byte VersionPacked = 5; // Only written if objects are joined, so from level 8 on.

    /// <summary>Below it, tombstones may be missing in the sender's log.</summary>
    public KafkaOffset TombstonesTo { get; init; } = KafkaOffset.Zero;

    /// <summary>True if the receiver is a voter. Only sent with <see cref="TombstonesTo"/>.</summary>
    public bool HasVote { get; init; } = true;

    /// <summary>The objects in the store that hold the first part of the ranges, without a gap.</summary>
    public IReadOnlyList<RemoteRange> Stored { get; init; } = [];

    public long Bytes => Ranges.Sum(range => range.Bytes);

    public byte[] Write()
    {
        using MemoryStream bytes = new();
        using BinaryWriter writer = new(bytes);
        bool lacksTombstones = TombstonesTo > KafkaOffset.Zero;
        bool isStored = Stored.Count > 0;
        bool hasTransactions = Stored.Any(range => range.HasTransactions);
        bool isPacked = Stored.Any(range => range.IsJoined);
        if (isPacked) writer.Write(VersionPacked);
        else if (hasTransactions) writer.Write(VersionWithTransactions);
        else if (isStored) writer.Write(VersionWithStored);
        else if (lacksTombstones) writer.Write(VersionWithTombstones);
        else writer.Write(Version);
        writer.Write(ClusterId);
        writer.Write(From.Value);
        writer.Write(Ranges.Count);
        foreach (LogRange range in Ranges)
        {
            writer.Write(range.From.Value);
            writer.Write(range.Bytes);
        }

        if (lacksTombstones || isStored)
        {
            writer.Write(TombstonesTo.Value);
            writer.Write(HasVote);
        }

        if (isPacked) RemoteLog.WritePacked(writer, Stored);
        else if (isStored) RemoteLog.Write(writer, Stored, withTransactions: hasTransactions);

        writer.Flush();
        return bytes.ToArray();
    }

    /// <exception cref="InvalidDataException">The manifest has an unknown version, or is damaged.</exception>
    public static SnapshotManifest Read(ReadOnlySpan<byte> bytes)
    {
        try
        {
            using BinaryReader reader = new(new MemoryStream(bytes.ToArray(), writable: false));
            byte version = reader.ReadByte();
            if (version is < Version or > VersionPacked)
                throw new InvalidDataException($"the manifest has format {version}, this version reads up to {VersionPacked}");
            string cluster = reader.ReadString();
            KafkaOffset from = new(reader.ReadInt64());
            int count = reader.ReadInt32();
            List<LogRange> ranges = [];
            for (int i = 0; i < count; i++) ranges.Add(new LogRange(new KafkaOffset(reader.ReadInt64()), reader.ReadInt64()));
            SnapshotManifest manifest = new(cluster, from, ranges);
            if (version == Version) return manifest;
            manifest = manifest with { TombstonesTo = new KafkaOffset(reader.ReadInt64()), HasVote = reader.ReadBoolean() };
            if (version < VersionWithStored) return manifest;
            if (version == VersionPacked) return manifest with { Stored = RemoteLog.ReadPacked(reader) };
            bool hasTransactions = version >= VersionWithTransactions;
            return manifest with { Stored = RemoteLog.ReadRanges(reader, areComplete: true, withTransactions: hasTransactions) };
        }
        catch (EndOfStreamException e)
        {
            throw new InvalidDataException("the manifest is cut off", e);
        }
    }
}
