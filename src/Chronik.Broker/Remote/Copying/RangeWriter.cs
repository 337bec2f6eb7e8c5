using Chronik.Broker.ObjectStore;
using Chronik.Broker.Partitions;
using Chronik.Model;
using Chronik.ObjectStore;
using Chronik.Protocol.RecordBatches;
using Chronik.Replication;
using Chronik.Storage;

namespace Chronik.Broker.Remote;

/// <summary>Makes an object of committed batches of the local log, in two steps, so that the caller can judge the range between.</summary>
internal sealed class RangeWriter(NodeContext node, ObjectStoreOptions options, IObjectStore store, ObjectStoreStatus status)
{
    private const int ReadBytes = 1 << 20;

    private byte[] _content = [];
    private int _length;

    /// <summary>Reads the batches of the next object. Null if the log has none there.</summary>
    /// <param name="until">The last batch begins before it.</param>
    /// <exception cref="StorageException">The log is damaged.</exception>
    public RemoteRange? Read(Partition partition, PartitionView view, KafkaOffset from, KafkaOffset until) =>
        Read(partition, view, from, until, options.RangeBytes);

    /// <summary>Reads the batches of an object that is gone. Deleted records become a hole. False if they do not make that range.</summary>
    public bool TryReadAgain(Partition partition, PartitionView view, RemoteRange range)
    {
        KafkaOffset from = range.First > view.LogStartOffset ? range.First : view.LogStartOffset;
        if (Read(partition, view, from, range.Next, int.MaxValue) is not { } read || read.Next != range.Next) return false;

        // A range begins inside a batch only if its first writer had compacted that batch away, so the lost object had a hole there.
        RecordBatchView first = new(_content);
        (int dropped, KafkaOffset kept) = read.First < range.First ? ((int)first.Size, first.NextOffset) : (0, read.First);
        byte[] holes = [.. RecoveryEnd.Holes(range.First, kept, first.LeaderEpoch).SelectMany(hole => hole)];
        Reserve(_length + holes.Length);
        _content.AsSpan(dropped.._length).CopyTo(_content.AsSpan(holes.Length));
        holes.CopyTo(_content, 0);
        _length += holes.Length - dropped;
        return true;
    }

    /// <summary>Writes the batches that were read last.</summary>
    /// <exception cref="ObjectStoreException">The store did not take them.</exception>
    public void Write(PartitionBackup copy, PartitionView view, RemoteRange range, CancellationToken cancellation)
    {
        List<StoredAbort> aborts =
        [
            .. view.Transactions.AbortedBetween(range.First, range.Next)
                .Select(abort => new StoredAbort(abort.ProducerId, abort.FirstOffset, abort.LastOffset)),
        ];
        int whole = _length + RangeObject.FooterBytes(aborts.Count);
        Reserve(whole);
        RangeObject.Seal(_content.AsSpan(0, whole), copy.Partition.Id, range, aborts);
        string key = StoreKeys.Range(copy.Partition.Id, range);
        copy.HasWritten = true;
        // Another leader may have copied a missing object again, with more deleted records.
        if (!store.TryCreate(key, _content.AsMemory(0, whole), cancellation) && !view.Remote.Lists(range))
            throw new ObjectStoreException($"{store.Name}: {key} exists with other content. Does another cluster write to this store?");
        status.Uploaded(whole);
    }

    private RemoteRange? Read(Partition partition, PartitionView view, KafkaOffset from, KafkaOffset until, int maxBytes)
    {
        KafkaOffset next = from;
        long maxTimestamp = -1;
        _length = 0;
        while (next < until && _length < maxBytes)
        {
            BufferSlice batches = view.Log.ReadNextBatches(next, view.LastStableOffset, Math.Min(ReadBytes, maxBytes - _length));
            if (batches.Length == 0) break;
            try
            {
                BatchWalk walk = BatchWalk.Holding(batches.Span, next);
                while (walk.Next < until && walk.MoveNext())
                    if (walk.Current.RecordCount > 0) maxTimestamp = Math.Max(maxTimestamp, walk.Current.MaxTimestamp);
                if (walk.Damage is { } damage)
                    throw new StorageException($"the log of {partition.Name} is damaged, {damage}") { IsDamage = true };
                Add(batches.Span[..walk.Bytes]);
                next = walk.Next;
            }
            finally
            {
                batches.Release();
            }
        }

        if (_length == 0) return null;
        KafkaOffset first = new RecordBatchView(_content).BaseOffset;
        return new RemoteRange(first, next, view.Epoch, view.LogStartOffset, _length, maxTimestamp >= 0 ? maxTimestamp : node.NowMs);
    }

    private void Add(ReadOnlySpan<byte> batches)
    {
        Reserve(_length + batches.Length);
        batches.CopyTo(_content.AsSpan(_length));
        _length += batches.Length;
    }

    private void Reserve(int length)
    {
        if (_content.Length >= length) return;
        Array.Resize(ref _content, Math.Max(length, Math.Min(2 * _content.Length, options.RangeBytes + ReadBytes)));
    }
}
