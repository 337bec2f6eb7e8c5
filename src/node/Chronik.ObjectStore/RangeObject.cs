using System.Buffers.Binary;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Storage;

namespace Chronik.ObjectStore;

/// <summary>An aborted transaction of a range. Consumers with read_committed skip its records.</summary>
/// <param name="First">Where the transaction begins.</param>
/// <param name="Last">Where its marker is.</param>
internal readonly record struct StoredAbort(long ProducerId, KafkaOffset First, KafkaOffset Last);

/// <summary>The object that holds a range: record batches, then a footer that describes them. The footer is little endian.</summary>
/// <remarks>
/// <code>
///   record batches, as they lie in segments
///   footer: version int32 (1); topic 16 bytes, partition int32; first and next offset int64, epoch int32, log start int64;
///           number of aborted transactions int32, and of each: producer, first offset, offset of its marker, int64
///   length of the footer, int32
///   CRC-32C of everything before it, uint32
/// </code>
/// </remarks>
internal static class RangeObject
{
    private const int Version = 1;
    private const int FixedBytes = (4 * sizeof(int)) + 16 + (3 * sizeof(long)); // From the version to the number of aborts.
    private const int AbortBytes = 3 * sizeof(long);
    private const int TailBytes = 2 * sizeof(int); // The footer's length and the CRC.

    /// <summary>The size of a footer, with the length and the checksum after it.</summary>
    public static int FooterBytes(int aborts) => FixedBytes + (aborts * AbortBytes) + TailBytes;

    /// <summary>Writes the footer after the batches.</summary>
    /// <param name="content">The batches, followed by <see cref="FooterBytes"/> of free space.</param>
    public static void Seal(Span<byte> content, PartitionId partition, RemoteRange range, IReadOnlyCollection<StoredAbort> aborts)
    {
        int length = FooterBytes(aborts.Count);
        Span<byte> footer = content[^length..];
        Fields fields = new(footer);
        fields.Write(Version);
        fields.Write(partition.Topic.Value);
        fields.Write(partition.Partition);
        fields.Write(range.First.Value);
        fields.Write(range.Next.Value);
        fields.Write(range.Epoch.Value);
        fields.Write(range.LogStart.Value);
        fields.Write(aborts.Count);
        foreach (StoredAbort abort in aborts)
        {
            fields.Write(abort.ProducerId);
            fields.Write(abort.First.Value);
            fields.Write(abort.Last.Value);
        }

        fields.Write(length - TailBytes);
        BinaryPrimitives.WriteUInt32LittleEndian(content[^sizeof(uint)..], Crc32C.Compute(content[..^sizeof(uint)]));
    }

    /// <summary>Makes the object of a range from others that have all its batches.</summary>
    /// <param name="sources">In order. Each begins at or before the end of the previous one.</param>
    /// <returns>The object, and the size of its batches. Null if the batches do not begin and end with the range.</returns>
    internal static (byte[] Content, int BatchBytes)? Join(PartitionId partition, RemoteRange range, IReadOnlyList<RangeContent> sources)
    {
        List<ReadOnlyMemory<byte>> pieces = [];
        KafkaOffset next = range.First;
        foreach (RangeContent source in sources)
        {
            ReadOnlyMemory<byte> piece = source.Batches[source.PositionOf(next)..source.PositionOf(range.Next)];
            BatchWalk walk = new(piece.Span, next);
            while (walk.MoveNext()) next = walk.Next;
            if (walk.Damage is not null) return null;
            pieces.Add(piece);
        }

        if (next != range.Next) return null;
        StoredAbort[] aborts =
            [.. sources.SelectMany(source => source.AbortedBetween(range.First, range.Next)).Distinct().OrderBy(abort => abort.Last.Value)];
        byte[] content = new byte[pieces.Sum(piece => piece.Length) + FooterBytes(aborts.Length)];
        int length = 0;
        foreach (ReadOnlyMemory<byte> piece in pieces)
        {
            piece.CopyTo(content.AsMemory(length));
            length += piece.Length;
        }

        Seal(content, partition, range, aborts);
        return (content, length);
    }

    /// <summary>Checks an object against its name, and returns its content.</summary>
    /// <exception cref="InvalidDataException">The object is damaged, holds another range, or has a newer version.</exception>
    public static RangeContent Open(ReadOnlyMemory<byte> content, PartitionId partition, RemoteRange range)
    {
        StoredAbort[] aborts = Check(content.Span, crcBefore: 0, partition, range, out int end);
        return new RangeContent(content[..end], aborts);
    }

    /// <summary>Downloads and checks an object; null if it does not exist.</summary>
    /// <exception cref="InvalidDataException">The object cannot be used: it is damaged, or archived.</exception>
    /// <exception cref="ObjectStoreException">The store failed.</exception>
    internal static RangeContent? Read(IObjectStore store, PartitionId partition, RemoteRange range, CancellationToken cancellation)
    {
        try
        {
            return store.Read(StoreKeys.Range(partition, range), cancellation) is { } bytes ? Open(bytes, partition, range) : null;
        }
        catch (ObjectStoreException refusal) when (refusal.IsArchived)
        {
            throw new InvalidDataException(ObjectStoreException.InArchive, refusal);
        }
    }

    /// <summary>Checks an object by the bytes behind its batches, and returns its aborted transactions.</summary>
    /// <param name="crc">The CRC-32C of the batches.</param>
    /// <exception cref="InvalidDataException">The object is damaged, holds another range, or has a newer version.</exception>
    internal static StoredAbort[] OpenFooter(ReadOnlySpan<byte> footer, uint crc, PartitionId partition, RemoteRange range)
    {
        StoredAbort[] aborts = Check(footer, crc, partition, range, out int end);
        return end == 0 ? aborts : throw new InvalidDataException($"it has {end} bytes between its batches and its footer");
    }

    /// <summary>True if these are the last bytes of an object of that name without aborted transactions. Ignores the checksum.</summary>
    internal static bool IsPlainFooter(ReadOnlySpan<byte> footer, PartitionId partition, RemoteRange range)
    {
        Span<byte> plain = stackalloc byte[FooterBytes(aborts: 0)];
        Seal(plain, partition, range, []);
        return footer.Length == plain.Length && footer.StartsWith(plain[..^sizeof(uint)]);
    }

    /// <param name="bytes">The last bytes of the object.</param>
    /// <param name="crcBefore">The CRC-32C of the bytes before them.</param>
    /// <param name="end">Where the footer begins.</param>
    private static StoredAbort[] Check(ReadOnlySpan<byte> bytes, uint crcBefore, PartitionId partition, RemoteRange range, out int end)
    {
        if (bytes.Length < FooterBytes(aborts: 0)) throw new InvalidDataException($"it has {bytes.Length} bytes, which is too few");
        uint crc = BinaryPrimitives.ReadUInt32LittleEndian(bytes[^sizeof(uint)..]);
        if (Crc32C.Append(crcBefore, bytes[..^sizeof(uint)]) != crc)
            throw new InvalidDataException("its checksum is wrong: it was damaged");
        int length = BinaryPrimitives.ReadInt32LittleEndian(bytes[^TailBytes..]);
        end = bytes.Length - TailBytes - length;
        if (length < FixedBytes || end < 0) throw new InvalidDataException($"its footer of {length} bytes does not fit");
        Fields fields = new(bytes[end..].ToArray());
        int version = fields.ReadInt32();
        if (version != Version) throw new InvalidDataException($"it has format {version}, this version reads {Version}");
        PartitionId partitionId = new(new TopicId(fields.ReadGuid()), fields.ReadInt32());
        RemoteRange found = new(
            new KafkaOffset(fields.ReadInt64()), new KafkaOffset(fields.ReadInt64()), new LeaderEpoch(fields.ReadInt32()),
            new KafkaOffset(fields.ReadInt64()));
        if (partitionId != partition || found != new RemoteRange(range.First, range.Next, range.Epoch, range.LogStart))
            throw new InvalidDataException($"it holds {found.First} to {found.Next} of {partitionId}");
        StoredAbort[] aborts = new StoredAbort[fields.ReadInt32()];
        for (int i = 0; i < aborts.Length; i++)
            aborts[i] = new StoredAbort(fields.ReadInt64(), new KafkaOffset(fields.ReadInt64()), new KafkaOffset(fields.ReadInt64()));
        return aborts;
    }

    private ref struct Fields(Span<byte> bytes)
    {
        private Span<byte> _rest = bytes;

        public void Write(int value) => BinaryPrimitives.WriteInt32LittleEndian(Take(sizeof(int)), value);

        public void Write(long value) => BinaryPrimitives.WriteInt64LittleEndian(Take(sizeof(long)), value);

        public void Write(Guid value) => value.TryWriteBytes(Take(16), bigEndian: true, out _);

        public int ReadInt32() => BinaryPrimitives.ReadInt32LittleEndian(Take(sizeof(int)));

        public long ReadInt64() => BinaryPrimitives.ReadInt64LittleEndian(Take(sizeof(long)));

        public Guid ReadGuid() => new(Take(16), bigEndian: true);

        private Span<byte> Take(int length)
        {
            Span<byte> taken = _rest[..length];
            _rest = _rest[length..];
            return taken;
        }
    }
}
