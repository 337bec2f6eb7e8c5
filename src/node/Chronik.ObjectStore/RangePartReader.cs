using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.RecordBatches;
using Chronik.Storage;

namespace Chronik.ObjectStore;

/// <summary>Whole batches of an object, which were checked.</summary>
/// <param name="Next">The offset after the batches.</param>
internal sealed record RangePart(RangeContent Content, KafkaOffset First, KafkaOffset Next);

/// <summary>Reads the batches around one offset of an object, with requests for parts of it.</summary>
/// <remarks>
/// The checksum at an object's end covers the whole object, so a part is checked in other ways. Each batch must have a correct checksum of
/// its own, continue the offsets of the batch before, and have the leader epoch that the partition expects. The footer must be "plain": it
/// lists no aborted transactions, and so can be computed from the object's name. If an epoch or the footer is different, the reader first
/// reads the object to its end, piece by piece, and verifies the object's checksum. While reading, it adds "borders" to <c>Index</c>:
/// positions between two batches, each with the checksum of all bytes before it. The borders verify a part that is read again.
/// </remarks>
/// <param name="epochAt">The leader epoch of an offset, as the partition knows it.</param>
/// <param name="reserve">Is told how much memory the reader holds, before it takes more.</param>
internal sealed class RangePartReader(
    IObjectStore store, PartitionId partition, RemoteRange range, RangeIndex index, Func<KafkaOffset, LeaderEpoch> epochAt,
    Action<long> reserve)
{
    /// <summary>A part may be this much larger than wanted, to reach the end of the object or of a batch of the usual size.</summary>
    private const int ExtraBytes = 1 << 20;

    private const int BorderIntervalBytes = 256 << 10;
    private const int GuessedFooterBytes = 4 << 10;

    private readonly string _key = StoreKeys.Range(partition, range);
    private int _keptBytes; // The size of the part that will be returned. It stays in memory during further downloads.

    /// <summary>For the next reader of this object. It also has the progress of a read that failed.</summary>
    public RangeIndex Index { get; private set; } = index;

    public long DownloadedBytes { get; private set; }

    /// <summary>The memory that a read usually needs.</summary>
    public static long MemoryFor(RemoteRange range, int bytes) =>
        Math.Min(bytes + ExtraBytes, range.Bytes > 0 ? range.Bytes : long.MaxValue) + GuessedFooterBytes;

    /// <summary>Returns batches of about that size, with the one that holds the offset. Null if the object does not exist.</summary>
    /// <exception cref="InvalidDataException">The object is damaged, holds another range, or has a newer version.</exception>
    /// <exception cref="ObjectStoreException">The store failed.</exception>
    public RangePart? Read(KafkaOffset from, int bytes, CancellationToken cancellation)
    {
        try
        {
            return ReadPart(from, bytes, cancellation);
        }
        catch (FileNotFoundException)
        {
            return null;
        }
        catch (InvalidDataException)
        {
            // A failed check need not mean damage: a lost object may have been copied again, with other batches.
            // So forget the index, download the whole object, and verify its checksum.
            Index = RangeIndex.Unread(range);
            reserve(range.Bytes);
            if (store.Read(_key, cancellation) is not { } whole) return null;
            DownloadedBytes += whole.Length;
            return new RangePart(RangeObject.Open(whole, partition, range), range.First, range.Next);
        }
    }

    private RangePart ReadPart(KafkaOffset from, int bytes, CancellationToken cancellation)
    {
        Piece? piece = null;
        while (Index.End.Offset <= from) piece = ReadAndIndexNext(bytes, cancellation);
        piece ??= ReadIndexed(from, bytes, cancellation);
        _keptBytes = piece.Batches.Length;
        bool isFooterUnknown = Index is { Aborts: null, NeedsChecksum: false, HasPlainFooter: false };
        if (isFooterUnknown) RecordFooterKind(cancellation);
        while (Index.NeedsChecksum && Index.Aborts is null) ReadAndIndexNext(bytes, cancellation); // Aborts is set at the object's end.
        return new RangePart(new RangeContent(piece.Batches, Index.Aborts ?? []), piece.First, piece.Next);
    }

    /// <summary>Reads and checks the batches after the index's last border, and extends <c>Index</c> over them.</summary>
    private Piece ReadAndIndexNext(int bytes, CancellationToken cancellation)
    {
        RangeBorder start = Index.End;
        long rest = range.Bytes - start.Position; // Only a hint: an object that was copied again may have another size.
        Window window = new(start.Position, []);
        bool readsToEnd = rest > 0 && rest <= bytes + ExtraBytes;
        DownloadMore(window, readsToEnd ? (int)rest + GuessedFooterBytes : bytes, cancellation);
        List<RangeBorder> borders = [.. Index.Borders];
        bool needsChecksum = Index.NeedsChecksum;
        RangeBorder walked = start; // After the last checked batch.
        RangeBorder end = start; // After the last batch with records: some clients stop at an answer with only empty batches.
        while (true)
        {
            BatchWalk walk = new(window.From(walked.Position), walked.Offset);
            while (walked.Offset < range.Next && walk.MoveNext())
            {
                RecordBatchView batch = walk.Current;
                needsChecksum |= batch.LeaderEpoch != ExpectedEpoch(batch.BaseOffset);
                walked = new RangeBorder(walk.Next, walked.Position + batch.Bytes.Length, Crc32C.Append(walked.Crc, batch.Bytes));
                if (batch.RecordCount > 0 || walked.Offset == range.Next) end = walked;
                if (end.Position - borders[^1].Position >= BorderIntervalBytes) borders.Add(end);
            }

            if (walk.Damage is { IsCutOff: false } || walked.Offset > range.Next) throw new InvalidDataException("a batch is wrong");

            // The window's bytes after 'end' are dropped, and the next read downloads them again. Accept that for up to 1/16 of the window.
            // Otherwise download the rest of the batch that the window has cut off.
            bool wastesLittle = end != start && window.From(end.Position).Length <= window.Count / 16;
            if (wastesLittle || end.Offset == range.Next) break;
            DownloadMore(window, MissingBytes(window, walked.Position, cancellation), cancellation);
        }

        if (borders[^1] != end) borders.Add(end);
        StoredAbort[]? aborts = end.Offset == range.Next ? ReadFooter(window, end, cancellation) : null;
        Index = Index with { Borders = [.. borders], NeedsChecksum = needsChecksum, Aborts = aborts };
        return new Piece(window.Bytes.AsMemory(0, end.Position - start.Position), start.Offset, end.Offset);
    }

    /// <summary>A restored partition does not know the epochs of the records that it has never downloaded.</summary>
    private LeaderEpoch ExpectedEpoch(KafkaOffset offset)
    {
        LeaderEpoch known = epochAt(offset);
        return known == LeaderEpoch.Unknown ? range.Epoch : known;
    }

    /// <summary>How much to read for the batch at a position.</summary>
    private int MissingBytes(Window window, int position, CancellationToken cancellation)
    {
        ReadOnlySpan<byte> partialBatch = window.From(position);
        if (window.IsAtEnd) throw new InvalidDataException("its batches end too early");
        // Without its header, the batch's size is unknown. Grow the window by a quarter.
        if (partialBatch.Length < RecordBatchView.HeaderSize) return Math.Max(window.Count / 4, RecordBatchView.HeaderSize);
        long size = new RecordBatchView(partialBatch).Size;

        // No checksum has confirmed the size yet, and a damaged size must not cause a huge allocation. If the batch seems to end beyond the
        // expected bytes, read 1 byte at its end to see whether the object is that long.
        bool fits = position + size <= range.Bytes || Download(position + size, new byte[1], cancellation) == 1;
        return fits ? (int)size - partialBatch.Length : throw new InvalidDataException("a batch is longer than the object");
    }

    /// <summary>Reads batches that the index has.</summary>
    private Piece ReadIndexed(KafkaOffset from, int bytes, CancellationToken cancellation)
    {
        RangeBorder start = Index.Borders.Last(border => border.Offset <= from);
        RangeBorder end = Index.Borders.Last(border => border.Position - start.Position <= bytes);
        if (end == start) end = Index.Borders.First(border => border.Position > start.Position);
        Window window = new(start.Position, []);
        DownloadMore(window, end.Position - start.Position, cancellation);
        return !window.IsAtEnd && Crc32C.Append(start.Crc, window.Bytes) == end.Crc
            ? new Piece(window.Bytes, start.Offset, end.Offset)
            : throw new InvalidDataException("it has changed");
    }

    /// <summary>Downloads the footer if its position is known, and records in <c>Index</c> whether it is plain.</summary>
    private void RecordFooterKind(CancellationToken cancellation)
    {
        byte[] footer = new byte[RangeObject.FooterBytes(aborts: 0) + 1]; // One more byte shows whether the object ends there.
        bool isPlain = range.Bytes > 0
            && RangeObject.IsPlainFooter(footer.AsSpan(0, Download(range.Bytes, footer, cancellation)), partition, range);
        Index = Index with { HasPlainFooter = isPlain, NeedsChecksum = !isPlain };
    }

    /// <summary>Reads what follows the last batch, and checks the whole object with it.</summary>
    private StoredAbort[] ReadFooter(Window batches, RangeBorder end, CancellationToken cancellation)
    {
        Window footer = new(end.Position, batches.From(end.Position).ToArray()) { IsAtEnd = batches.IsAtEnd };
        // The footer's size is unknown, so download in growing steps.
        while (!footer.IsAtEnd) DownloadMore(footer, Math.Max(4 * footer.Count, GuessedFooterBytes), cancellation);
        return RangeObject.OpenFooter(footer.From(end.Position), end.Crc, partition, range);
    }

    private void DownloadMore(Window window, int bytes, CancellationToken cancellation)
    {
        reserve((long)_keptBytes + window.Count + bytes);
        byte[] longer = GC.AllocateUninitializedArray<byte>(window.Count + bytes);
        window.From(window.Position).CopyTo(longer);
        window.Bytes = longer;
        int read = Download(window.Position + window.Count, longer.AsMemory(window.Count), cancellation);
        window.Count += read;
        window.IsAtEnd = read < bytes;
    }

    private int Download(long position, Memory<byte> buffer, CancellationToken cancellation)
    {
        int read = store.ReadPart(_key, position, buffer, cancellation) ?? throw new FileNotFoundException(null, _key);
        DownloadedBytes += read;
        return read;
    }

    private sealed record Piece(ReadOnlyMemory<byte> Batches, KafkaOffset First, KafkaOffset Next);

    /// <summary>The bytes of the object from a position on.</summary>
    private sealed class Window(int position, byte[] bytes)
    {
        public int Position => position;

        public byte[] Bytes { get; set; } = bytes;

        public int Count { get; set; } = bytes.Length;

        /// <summary>True if the object is known to end with these bytes.</summary>
        public bool IsAtEnd { get; set; }

        public ReadOnlySpan<byte> From(int objectPosition) => Bytes.AsSpan((objectPosition - position)..Count);
    }
}
