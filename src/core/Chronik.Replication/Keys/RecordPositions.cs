using System.Buffers;
using Chronik.Model;
using Chronik.Protocol.RecordBatches;
using Chronik.Storage;

namespace Chronik.Replication;

/// <summary>
/// A cache of where a partition's records lie in their files. A read by key then takes one record from a batch that many keys share.
/// An outdated position fails its checksum, and the reader takes the whole batch. Thread-safe.
/// </summary>
internal sealed class RecordPositions(RecordPositions.Budget budget)
{
    private const int OverheadBytes = 160; // The objects of one batch.

    // Batches that share an offset are equal, so a search for one offset finds its batch.
    private static readonly Comparer<Batch> ByOffsets = Comparer<Batch>.Create((left, right) =>
    {
        if (left.Last < right.First) return -1;
        return left.First > right.Last ? 1 : 0;
    });

    private readonly SortedSet<Batch> _batches = new(ByOffsets);
    private readonly Lock _lock = new();
    private long _bytes;

    // Where the next batch probably begins in its file, as the indexer adds the batches in their order.
    private long _nextPosition;
    private bool _isClosed;

    /// <param name="batch">Its checksum must have been checked.</param>
    public void Add(PartitionLog log, in RecordBatchView batch)
    {
        long? position = BatchLayout.IsUseful(batch) ? log.PositionOfBatch(batch.BaseOffset, _nextPosition) : null;
        _nextPosition = (position ?? _nextPosition) + batch.Size;
        if (position is null) return;
        Batch added = new(batch.BaseOffset, batch.LastOffset, position.Value, new BatchLayout(batch));
        lock (_lock)
        {
            if (_batches.TryGetValue(added, out Batch outdated)) Remove(outdated);
            while (budget.IsSpent && _batches.Count > 0) Remove(_batches.Min);
            if (!budget.IsSpent && !_isClosed && _batches.Add(added)) AccountBytes(OverheadBytes + added.Layout.Bytes);
        }
    }

    public Batch? Find(KafkaOffset offset)
    {
        lock (_lock) return _batches.TryGetValue(new Batch { First = offset, Last = offset }, out Batch found) ? found : null;
    }

    public void Clear()
    {
        lock (_lock)
        {
            _batches.Clear();
            AccountBytes(-_bytes);
        }
    }

    /// <summary>Stops caching. A reader may outlast the replica, and must not take memory that is never given back.</summary>
    public void Close()
    {
        lock (_lock) _isClosed = true;
    }

    private void Remove(Batch batch)
    {
        _batches.Remove(batch);
        AccountBytes(-OverheadBytes - batch.Layout.Bytes);
    }

    private void AccountBytes(long bytes)
    {
        _bytes += bytes;
        budget.Add(bytes);
    }

    public readonly record struct Batch(KafkaOffset First, KafkaOffset Last, long Position, BatchLayout Layout)
    {
        /// <summary>A batch with only one record, in the free space of a buffer. Empty if the record is no longer at its place.</summary>
        public ReadOnlySpan<byte> Read(PartitionLog log, KafkaOffset offset, IBufferWriter<byte> buffer)
        {
            int delta = (int)(offset.Value - First.Value);
            (int start, int length) = Layout.RangeOf(delta);
            Span<byte> batch = buffer.GetSpan(RecordBatchView.HeaderSize + length)[..(RecordBatchView.HeaderSize + length)];
            bool isRead = length > 0 && log.TryReadPart(offset, Position + start, batch[RecordBatchView.HeaderSize..]);
            return isRead && Layout.TryComplete(delta, batch) ? batch : default;
        }
    }

    /// <summary>The memory that the caches of a node share.</summary>
    public sealed class Budget(long limit)
    {
        private long _used;

        public bool IsSpent => Volatile.Read(ref _used) >= limit;

        public void Add(long bytes) => Interlocked.Add(ref _used, bytes);
    }
}
