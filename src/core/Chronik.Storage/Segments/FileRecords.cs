using Chronik.Model;
using Chronik.Protocol;
using Microsoft.Win32.SafeHandles;

namespace Chronik.Storage;

/// <summary>Batches in a segment file. Keeps the file readable until disposed, even if the segment is deleted.</summary>
internal sealed class FileRecords : Records
{
    private Segment? _segment;
    private int _length;
    private bool _hasMore;

    internal FileRecords(Segment segment, long position, int length)
    {
        _segment = segment;
        Position = position;
        _length = length;
    }

    public override int Length => _length;

    public long Position { get; }

    /// <summary>The file, for sendfile; null on a disk without handles. Valid until disposed.</summary>
    public SafeFileHandle? Handle => Segment.Log.Handle;

    /// <summary>True if more batches may be read: they did not fit, or are in the next segment.</summary>
    public bool HasMore { get => _hasMore; init => _hasMore = value; }

    internal bool BeginsEmpty { get; init; }

    private Segment Segment => _segment ?? throw new ObjectDisposedException(nameof(FileRecords));

    /// <summary>Makes sure that the file has the batches, for sendfile. After false, only the methods that copy find them.</summary>
    public bool TryMoveToFile() => Position + _length <= Segment.BytesInFile || Segment.Tail!.TryFlush();

    /// <exception cref="StorageException">The file is shorter than before, or the disk has lost a part of it.</exception>
    public override void CopyTo(Span<byte> destination) => CopyPart(from: 0, destination[..Length]);

    /// <summary>Fills a span with a part of the batches.</summary>
    /// <exception cref="StorageException">As for <see cref="CopyTo"/>.</exception>
    internal void CopyPart(int from, Span<byte> destination)
    {
        int read = Segment.ReadPublished(destination, Position + from);
        if (read < destination.Length) throw Unreadable(Position + from + read, damage: null);
    }

    /// <summary>Copies the batches before the first one that cannot be read. Returns their size.</summary>
    /// <exception cref="StorageException">The first batch cannot be read.</exception>
    internal int CopyReadable(Span<byte> destination)
    {
        int read = Segment.ReadPublished(destination[..Length], Position);
        if (read == Length) return read;
        BatchWalk walk = new(destination[..read], KafkaOffset.Unknown);
        int intact = 0;
        while (walk.MoveNext()) intact = walk.Bytes;
        return intact > 0 ? intact : throw Unreadable(Position, walk.Damage);
    }

    /// <summary>The offset after the last batch; unknown if the index or a header is damaged.</summary>
    public KafkaOffset FindEnd()
    {
        long end = Position + Length;
        long at = Segment.StartBefore(end - 1, end).Position;
        KafkaOffset next = KafkaOffset.Unknown;
        for (; at < end && Segment.TryHeaderAt(at, end, out BatchHeader header); at += header.Bytes)
            next = new KafkaOffset(header.LastOffset + 1);
        return at == end ? next : KafkaOffset.Unknown;
    }

    /// <summary>Drops the first damaged batch and all after it.</summary>
    /// <exception cref="StorageException">The first batch is damaged.</exception>
    internal void KeepIntact(BufferPool pool) => _length = (int)(Segment.Intact.EndWithin(Position, Position + _length, pool) - Position);

    /// <summary>
    /// Ends the records before the second empty batch in a row. Call <see cref="KeepIntact"/> first: its check finds such pairs in bytes
    /// from before the process started.
    /// </summary>
    internal void EndAtEmptyRun()
    {
        int length = (int)(Segment.EmptyRuns.EndWithin(Position, Position + _length) - Position);
        _hasMore |= length < _length;
        _length = length;
    }

    protected override void Dispose(bool disposing) => Interlocked.Exchange(ref _segment, null)?.Release();

    private StorageException Unreadable(long position, BatchDamage? damage) => Segment.DamageException(
        position, damage ?? new BatchDamage(0, KafkaOffset.Unknown, KafkaOffset.Unknown, "it cannot be read") { IsCutOff = true });
}
