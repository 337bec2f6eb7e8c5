using System.Runtime.InteropServices;
using Chronik.Model;
using Chronik.Protocol;

namespace Chronik.Storage;

/// <summary>A checkpoint's description of one segment, so that a start need not read the segment.</summary>
/// <param name="BaseOffset">The first offset, which is also the file's name.</param>
/// <param name="Bytes">Length in bytes. Data behind it is not part of the checkpoint.</param>
/// <param name="CreatedMs">When the first batch was appended.</param>
/// <param name="MaxTimestampPosition">Position of the first batch with the largest timestamp.</param>
/// <param name="Rewritten">See <see cref="SegmentName"/>.</param>
[StructLayout(LayoutKind.Sequential, Pack = 1)]
internal readonly record struct SegmentInfo(
    long BaseOffset, long Bytes, long MaxTimestamp, long CreatedMs, int IndexEntries, int MaxTimestampPosition, int Rewritten = 0)
{
    /// <summary>Size of this struct in checkpoints of format 1 and 2, which have no compacted segments.</summary>
    public const int BytesUncompacted = 40;
}

/// <param name="WalEnd">
/// The end of the WAL when the checkpoint was taken. A deletion of the partition later in the WAL makes the checkpoint void.
/// </param>
/// <param name="Segments">Oldest first.</param>
internal sealed record StoredCheckpoint(PartitionId Group, Checkpoint Checkpoint, WalPosition WalEnd, SegmentInfo[] Segments)
{
    public CleaningState Cleaning { get; init; } = CleaningState.None;

    /// <summary>A copy without the state of the replica, which the replica keeps itself.</summary>
    public StoredCheckpoint WithoutState() => this with { Checkpoint = Checkpoint with { State = default } };
}

/// <summary>Reads and writes checkpoint files, one per partition, each replaced as a whole. See docs/internals/formats.md.</summary>
internal static class CheckpointFile
{
    public const string Suffix = ".checkpoint";
    public const string TemporarySuffix = ".checkpoint.tmp";

    private const int Version = 1;
    private const int VersionWithLogEnd = 2; // Adds the end of the log after the header. Written only if it differs from the next offset.
    private const int VersionWithCleaning = 3; // Adds the cleaning state after that. Written only for compacted logs.

    public static string PathOf(string directory, PartitionId partitionId) => Path.Combine(directory, partitionId + Suffix);

    /// <summary>Writes and syncs the file under its temporary name. The caller renames it and syncs the directory.</summary>
    public static void WriteTemporary(IDisk disk, string directory, StoredCheckpoint stored)
    {
        Checkpoint checkpoint = stored.Checkpoint;
        bool isCleaned = !stored.Cleaning.IsNone || Array.Exists(stored.Segments, segment => segment.Rewritten > 0);
        bool hasSeparateLogEnd = checkpoint.LogEndOffset != checkpoint.NextOffset;
        int version = Version;
        if (isCleaned) version = VersionWithCleaning;
        else if (hasSeparateLogEnd) version = VersionWithLogEnd;
        Header header = new()
        {
            Version = version,
            Topic = stored.Group.Topic.Value,
            Partition = stored.Group.Partition,
            Index = stored.Checkpoint.Index.Value,
            Term = stored.Checkpoint.Term.Value,
            NextOffset = stored.Checkpoint.NextOffset.Value,
            LogStartOffset = stored.Checkpoint.LogStartOffset.Value,
            HardStateTerm = stored.Checkpoint.HardState.Term.Value,
            HardStateVote = stored.Checkpoint.HardState.Vote.Value,
            WalGeneration = stored.WalEnd.Generation,
            WalPosition = stored.WalEnd.Position,
            Segments = stored.Segments.Length,
            StateBytes = stored.Checkpoint.State.Length,
        };
        using MemoryStream bytes = new();
        using BinaryWriter writer = new(bytes);
        writer.Write(MemoryMarshal.AsBytes(new ReadOnlySpan<Header>(in header)));
        if (hasSeparateLogEnd || isCleaned) writer.Write(checkpoint.LogEndOffset.Value);
        if (isCleaned) Write(writer, stored.Cleaning);
        ReadOnlySpan<byte> segments = MemoryMarshal.AsBytes<SegmentInfo>(stored.Segments);
        int size = Marshal.SizeOf<SegmentInfo>();
        for (int i = 0; i < stored.Segments.Length; i++)
            writer.Write(segments.Slice(i * size, isCleaned ? size : SegmentInfo.BytesUncompacted));
        writer.Write(checkpoint.State.Span);
        writer.Flush();
        Span<byte> all = bytes.GetBuffer().AsSpan(0, (int)bytes.Length);
        // The checksum is the header's first field, and covers all bytes after that field.
        uint crc = Crc32C.Append(0, all[sizeof(uint)..]);
        MemoryMarshal.Write(all, in crc);

        using IDiskFile file = disk.Open(Path.Combine(directory, stored.Group + TemporarySuffix), DiskOpen.Replace);
        file.Write(all, 0);
        file.Sync();
    }

    /// <summary>Throws if the checksum is wrong or the version unknown.</summary>
    public static StoredCheckpoint Read(IDisk disk, string path)
    {
        byte[] bytes;
        using (IDiskFile file = disk.Open(path, DiskOpen.Read))
        {
            bytes = new byte[file.Length];
            if (SegmentSearch.Read(file, bytes, 0) != bytes.Length)
                throw new StorageException($"{path} cannot be read to its end") { IsDamage = true };
        }

        int headerBytes = Marshal.SizeOf<Header>();
        if (bytes.Length < headerBytes || MemoryMarshal.Read<uint>(bytes) != Crc32C.Append(0, bytes.AsSpan(sizeof(uint))))
            throw new StorageException($"{path} is damaged: its checksum is wrong") { IsDamage = true };
        Header header = MemoryMarshal.Read<Header>(bytes);
        if (header.Version is < Version or > VersionWithCleaning)
        {
            throw new StorageException(
                $"{path} has format version {header.Version}, this program reads up to {VersionWithCleaning}");
        }

        using BinaryReader reader = new(new MemoryStream(bytes, headerBytes, bytes.Length - headerBytes));
        long logEnd = header.Version >= VersionWithLogEnd ? reader.ReadInt64() : header.NextOffset;
        CleaningState cleaning = header.Version >= VersionWithCleaning ? ReadCleaning(reader) : CleaningState.None;
        SegmentInfo[] segments = new SegmentInfo[header.Segments];
        Span<byte> target = MemoryMarshal.AsBytes(segments.AsSpan());
        int size = Marshal.SizeOf<SegmentInfo>();
        int storedSize = header.Version >= VersionWithCleaning ? size : SegmentInfo.BytesUncompacted;
        for (int i = 0; i < segments.Length; i++) reader.BaseStream.ReadExactly(target.Slice(i * size, storedSize));
        Checkpoint checkpoint = new(
            new LogIndex(header.Index), new Term(header.Term), new KafkaOffset(header.NextOffset), new KafkaOffset(header.LogStartOffset),
            new HardState(new Term(header.HardStateTerm), new NodeId(header.HardStateVote)),
            bytes.AsMemory(bytes.Length - header.StateBytes))
        {
            LogEndOffset = new KafkaOffset(logEnd),
        };
        PartitionId partitionId = new(new TopicId(header.Topic), header.Partition);
        return new StoredCheckpoint(partitionId, checkpoint, new WalPosition(header.WalGeneration, header.WalPosition), segments)
        {
            Cleaning = cleaning,
        };
    }

    private static void Write(BinaryWriter writer, CleaningState cleaning)
    {
        writer.Write(cleaning.CleanedTo.Value);
        writer.Write(cleaning.TombstonesTo.Value);
        writer.Write(cleaning.Passes.Length);
        foreach (CleaningPassed pass in cleaning.Passes)
        {
            writer.Write(pass.To.Value);
            writer.Write(pass.AtMs);
        }
    }

    private static CleaningState ReadCleaning(BinaryReader reader)
    {
        KafkaOffset cleanedTo = new(reader.ReadInt64());
        KafkaOffset tombstonesTo = new(reader.ReadInt64());
        CleaningPassed[] passes = new CleaningPassed[reader.ReadInt32()];
        for (int i = 0; i < passes.Length; i++) passes[i] = new CleaningPassed(new KafkaOffset(reader.ReadInt64()), reader.ReadInt64());
        return new CleaningState(cleanedTo, tombstonesTo, [.. passes]);
    }

    [StructLayout(LayoutKind.Sequential, Pack = 1)]
    private struct Header
    {
        public uint Crc;
        public int Version;
        public Guid Topic;
        public int Partition;
        public int HardStateVote;
        public long HardStateTerm;
        public long Index;
        public long Term;
        public long NextOffset;
        public long LogStartOffset;
        public long WalGeneration;
        public long WalPosition;
        public int Segments;
        public int StateBytes;
    }
}
