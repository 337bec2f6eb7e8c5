using Chronik.Model;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Storage;

/// <summary>
/// Writes a new segment for compaction in large, steady pieces. Replaces removed batches by as few holes as possible. No reader knows the
/// segment yet.
/// </summary>
internal sealed class SegmentWriter(PartitionLog log, Segment segment)
{
    private const int PieceBytes = 1 << 20;

    private byte[] _piece = []; // Grows up to PieceBytes. Most compacted segments are much smaller.
    private int _gathered;
    private long _written;
    private Hole? _hole; // Not written yet, because the next removed batch may extend it.

    public Segment Segment => segment;

    /// <summary>Size of the segment so far, without a hole at its end.</summary>
    public long Bytes => _written + _gathered;

    /// <summary>True if the new segment's batches differ from the old ones.</summary>
    public bool HasChanged { get; set; }

    public void Write(ReadOnlySpan<byte> batch)
    {
        EndHole();
        Add(batch);
    }

    public void WriteHeaderOf(in RecordBatchView batch)
    {
        Span<byte> header = stackalloc byte[EmptyBatch.Bytes];
        EmptyBatch.WriteHeaderOf(header, batch);
        HasChanged |= batch.RecordCount > 0;
        Write(header);
    }

    /// <summary>Removes a batch: it becomes a hole, or part of the one before it.</summary>
    public void Remove(in RecordBatchView batch)
    {
        HasChanged |= !batch.IsHole;
        if (_hole is { } hole && hole.Epoch == batch.LeaderEpoch)
        {
            HasChanged = true;
            _hole = hole with { Last = batch.LastOffset };
            return;
        }

        EndHole();
        _hole = new Hole(batch.BaseOffset, batch.LastOffset, batch.LeaderEpoch);
    }

    /// <summary>Ends and syncs the file. The next checkpoint syncs its name.</summary>
    public void Finish()
    {
        EndHole();
        WritePiece();
        segment.Publish(_written);
        try
        {
            segment.Index.Flush(segment.IndexFile);
            segment.Log.Sync();
            segment.IndexFile.Sync();
        }
        catch (Exception e) when (IsFailure(e))
        {
            throw log.Compaction.Fail(e);
        }

        segment.Dirty = false;
        segment.CloseFiles(); // The first reader opens them again.
    }

    private void EndHole()
    {
        if (_hole is not { } hole) return;
        _hole = null;
        Span<byte> batch = stackalloc byte[EmptyBatch.Bytes];
        EmptyBatch.WriteHole(batch, hole.First, hole.Last, hole.Epoch);
        Add(batch);
    }

    private void Add(ReadOnlySpan<byte> batch)
    {
        Invariant.Require(BatchHeader.TryRead(batch, out BatchHeader header) && header.Bytes == batch.Length);
        if (_gathered + batch.Length > PieceBytes) WritePiece();
        segment.IndexBatch(header, _written + _gathered, log.Options.IndexIntervalBytes);
        if (batch.Length > PieceBytes)
        {
            Write(batch, _written);
            return;
        }

        int needed = _gathered + batch.Length;
        if (needed > _piece.Length) Array.Resize(ref _piece, Math.Min(PieceBytes, 4 * needed)); // Room to spare saves resizes.
        batch.CopyTo(_piece.AsSpan(_gathered));
        _gathered += batch.Length;
    }

    private void WritePiece()
    {
        if (_gathered > 0) Write(_piece.AsSpan(0, _gathered), _written);
        _gathered = 0;
    }

    private void Write(ReadOnlySpan<byte> bytes, long position)
    {
        try
        {
            segment.Log.Write(bytes, position);
        }
        catch (Exception e) when (IsFailure(e))
        {
            throw log.Compaction.Fail(e);
        }

        segment.Log.StartWriteback(position, bytes.Length);
        _written = position + bytes.Length;
    }

    /// <summary>True for a disk error, false for a shortage of space or file handles.</summary>
    private static bool IsFailure(Exception e) => e is IOException and not StorageException or UnauthorizedAccessException;

    private readonly record struct Hole(KafkaOffset First, KafkaOffset Last, LeaderEpoch Epoch);
}
