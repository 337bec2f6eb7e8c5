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
    // The last release sends the shortest version that holds the manifest.
    private const byte Version = 1;
    private const byte VersionWithStored = 3;
    private const byte VersionWithTransactions = 4;
    private const byte VersionPacked = 5;

    /// <summary>Below it, tombstones may be missing in the sender's log.</summary>
    public KafkaOffset TombstonesTo { get; init; } = KafkaOffset.Zero;

    /// <summary>True if the receiver is a voter.</summary>
    public bool HasVote { get; init; } = true;

    /// <summary>The objects in the store that hold the first part of the ranges, without a gap.</summary>
    public IReadOnlyList<RemoteRange> Stored { get; init; } = [];

    public long Bytes => Ranges.Sum(range => range.Bytes);

    public byte[] Write()
    {
        using MemoryStream bytes = new();
        using BinaryWriter writer = new(bytes);
        writer.Write(VersionPacked);
        writer.Write(ClusterId);
        writer.Write(From.Value);
        writer.Write(Ranges.Count);
        foreach (LogRange range in Ranges)
        {
            writer.Write(range.From.Value);
            writer.Write(range.Bytes);
        }

        writer.Write(TombstonesTo.Value);
        writer.Write(HasVote);
        RemoteLog.WritePacked(writer, Stored);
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
