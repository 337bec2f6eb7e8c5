using Chronik.Model;

namespace Chronik.Storage;

/// <summary>
/// Checks every byte of a log's segments in small pieces, to find damage in records that clients do not read. It uses its own file handle
/// and no index. It drops the pages that it has read from the page cache, so that the next scan reads the disk again. One thread.
/// </summary>
/// <remarks>
/// Also checks the bytes before <see cref="PartitionLog.LogStartOffset"/> in the first segment, because readers must pass them.
/// </remarks>
internal sealed class LogScan : IDisposable
{
    private readonly PartitionLog _log;
    private readonly BufferPool _pool;
    private Segment? _segment;
    private IDiskFile? _file;
    private KafkaOffset _next;
    private long _position;
    private long _droppedTo;

    internal LogScan(PartitionLog log, BufferPool pool)
    {
        _log = log;
        _pool = pool;
    }

    /// <summary>The first offset that is not checked yet.</summary>
    internal KafkaOffset Next { get => _next; init => _next = value; }

    internal KafkaOffset End { get; init; } = new(long.MaxValue);

    /// <summary>Checks the next piece. Returns the size of its batches in bytes, and 0 at the end of the log.</summary>
    /// <param name="bytes">Bytes to read. A larger batch is read as a whole.</param>
    /// <exception cref="StorageException">
    /// The next batch is damaged. From now on, reads do not return it, and nothing behind it in the segment.
    /// </exception>
    /// <exception cref="IOException">A file cannot be opened or read for a reason that says nothing about its data.</exception>
    public int CheckNext(int bytes)
    {
        if (_next >= End) return 0;
        while (_segment is null || _position == _segment.Bytes)
        {
            if (!MoveToNextSegment()) return 0;
        }

        WalkSource source = new(_file!, _pool, bytes);
        int done = _segment.CheckPiece(source, _position, _segment.Bytes, ref _next, out StorageException? damage);
        _position += done;
        DropCache();
        if (damage is null) return done;
        _segment.Intact.Distrust();
        throw damage;
    }

    public void Dispose() => Close();

    private bool MoveToNextSegment()
    {
        Segment? last = _segment;
        Segment? next = _log.AcquireFrom(_next);
        try
        {
            if (next is null || next == last) return false; // The end of the log, or all segments were deleted.
            Close();
            _next = new KafkaOffset(next.BaseOffset);
            _file = next.OpenForReading();
            _segment = next;
            next = null;
            return true;
        }
        catch (IOException e) when (e is FileNotFoundException or DirectoryNotFoundException && !_log.Has(next!))
        {
            return true; // Retention has just deleted the segment. Continue with the next one.
        }
        finally
        {
            next?.Release();
        }
    }

    /// <summary>Drops whole pages only, because the next piece needs the partly read page.</summary>
    private void DropCache()
    {
        long to = _position == _segment!.Bytes ? _position : _position & -Environment.SystemPageSize; // Rounds down to a page.
        if (to == _droppedTo) return;
        _file!.DropCache(_droppedTo, to - _droppedTo);
        _droppedTo = to;
    }

    private void Close()
    {
        _file?.Dispose();
        _segment?.Release();
        _file = null;
        _segment = null;
        _position = 0;
        _droppedTo = 0;
    }
}
