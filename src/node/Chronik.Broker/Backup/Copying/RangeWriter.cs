using Chronik.Model;
using Chronik.ObjectStore;
using Chronik.Protocol.RecordBatches;
using Chronik.Replication;
using Chronik.Storage;

namespace Chronik.Broker.Backup;

/// <summary>
/// Makes objects from committed batches of the local log. Reading and writing are separate calls, so that the caller can check the range
/// in between. Each job has its own writer.
/// </summary>
internal sealed class RangeWriter(BackupContext context, ObjectBuffers buffers, StepInput input) : IDisposable
{
    private const int ReadBytes = 1 << 20;
    private const int FooterRoom = 1 << 10; // Enough unless many transactions were aborted.

    private readonly PartitionView _view = input.View;
    private byte[] _content = [];
    private int _length;

    public static ObjectStoreException HasOtherContent(IObjectStore store, string key) =>
        new($"{store.Name}: {key} exists with other content. Does another cluster write to this store?");

    /// <summary>Reads the batches of the next object. Null if the log has none there.</summary>
    /// <param name="until">The last batch begins before this offset. If that batch is a hole, it is cut off at this offset.</param>
    /// <exception cref="StorageException">The log is damaged.</exception>
    public RemoteRange? Read(KafkaOffset from, KafkaOffset until)
    {
        Reserve((int)Math.Min(_view.Log.RangesFrom(from).Sum(range => range.Bytes), context.Options.RangeBytes + ReadBytes) + FooterRoom);
        return Read(from, until, context.Options.RangeBytes);
    }

    /// <summary>Reads the batches of an object that is gone. Deleted records become a hole. False if they do not make that range.</summary>
    public bool TryReadAgain(RemoteRange range)
    {
        KafkaOffset from = range.First > _view.LogStartOffset ? range.First : _view.LogStartOffset;
        if (Read(from, range.Next, int.MaxValue) is not { } read || read.Next != range.Next) return false;

        // A range begins inside a batch only if its first writer had compacted that batch away, so the lost object had a hole there.
        RecordBatchView first = new(_content);
        bool beginsInsideBatch = read.First < range.First;
        int droppedBytes = beginsInsideBatch ? (int)first.Size : 0;
        KafkaOffset keptFrom = beginsInsideBatch ? first.NextOffset : read.First;
        byte[] holes = [.. EmptyBatch.Holes(range.First, keptFrom, first.LeaderEpoch).SelectMany(hole => hole)];
        Reserve(_length + holes.Length);
        _content.AsSpan(droppedBytes.._length).CopyTo(_content.AsSpan(holes.Length));
        holes.CopyTo(_content, 0);
        _length += holes.Length - droppedBytes;
        return true;
    }

    /// <summary>True if the log would make the same object for a range. The store is asked only for that object's checksum.</summary>
    public bool IsUnchanged(RemoteRange range, CancellationToken cancellation)
    {
        if (Read(range.First, range.Next, int.MaxValue) is not { } read) return false;
        if (read.First != range.First || read.Next != range.Next || read.Bytes != range.Bytes) return false;
        ReadOnlySpan<byte> content = Seal(range).Span;
        // An object ends with its checksum of 4 bytes.
        byte[] stored = new byte[sizeof(uint) + 1]; // One byte more shows that the object ends there.
        int? count = context.Store.ReadPart(StoreKeys.Range(input.Id, range), content.Length - sizeof(uint), stored, cancellation);
        return count == sizeof(uint) && content.EndsWith(stored.AsSpan(0, sizeof(uint)));
    }

    /// <summary>Writes the batches that were read last.</summary>
    /// <exception cref="ObjectStoreException">The store did not take them.</exception>
    public void Write(RemoteRange range, CancellationToken cancellation)
    {
        ReadOnlyMemory<byte> content = Seal(range);
        IObjectStore store = context.Store;
        string key = StoreKeys.Range(input.Id, range);
        // Other content is no error if the log lists the range: another leader may have copied the missing object again, with more deleted
        // records.
        if (!store.TryCreate(key, content, cancellation) && !_view.Remote.Lists(range)) throw HasOtherContent(store, key);
        context.Status.Uploaded(content.Length);
    }

    public void Dispose() => buffers.Return(_content);

    /// <summary>Appends the footer to the batches that were read, and returns the whole object.</summary>
    private ReadOnlyMemory<byte> Seal(RemoteRange range)
    {
        List<StoredAbort> aborts =
        [
            .. _view.Transactions.AbortedBetween(range.First, range.Next)
                .Select(abort => new StoredAbort(abort.ProducerId, abort.FirstOffset, abort.LastOffset)),
        ];
        int whole = _length + RangeObject.FooterBytes(aborts.Count);
        Reserve(whole);
        RangeObject.Seal(_content.AsSpan(0, whole), input.Id, range, aborts);
        return _content.AsMemory(0, whole);
    }

    private RemoteRange? Read(KafkaOffset from, KafkaOffset until, int maxBytes)
    {
        KafkaOffset next = from;
        long maxTimestamp = -1;
        KafkaOffset transactionsTo = KafkaOffset.Zero;
        int lastSize = 0;
        _length = 0;
        while (next < until && _length < maxBytes)
        {
            BufferSlice batches = _view.Log.ReadNextBatches(next, _view.LastStableOffset, Math.Min(ReadBytes, maxBytes - _length));
            if (batches.Length == 0) break;
            try
            {
                BatchWalk walk = BatchWalk.Holding(batches.Span, next);
                while (walk.Next < until && walk.MoveNext())
                {
                    lastSize = (int)walk.Current.Size;
                    // An imported marker ends no transaction, so a restore need not cut the log before it.
                    if (walk.Current is { IsTransactional: true, ProducerId: not ImportedBatches.MarkerProducer })
                        transactionsTo = walk.Next;
                    if (walk.Current.RecordCount > 0) maxTimestamp = Math.Max(maxTimestamp, walk.Current.MaxTimestamp);
                }

                if (walk.Damage is { } damage)
                {
                    _view.Log.Distrust(next);
                    throw new StorageException($"the log of {input.Partition.Name} is damaged, {damage}") { IsDamage = true };
                }

                Add(batches.Span[..walk.Bytes]);
                next = walk.Next;
            }
            finally
            {
                batches.Release();
            }
        }

        if (_length == 0) return null;
        if (next > until && TryEndHoleAt(_content.AsSpan(_length - lastSize, lastSize), until)) next = until;
        KafkaOffset first = new RecordBatchView(_content).BaseOffset;
        if (maxTimestamp < 0) maxTimestamp = context.Node.NowMs;
        // An object's name includes a log start, and a restore obeys the newest one. So the name gets the settled start: the last one that
        // the DeletionGate has released.
        return new RemoteRange(first, next, _view.Epoch, input.State.Settled.Start, _length, maxTimestamp)
        {
            TransactionsTo = transactionsTo,
        };
    }

    /// <summary>Shortens a hole, because compaction joins holes across the ends of objects. False if the batch is no hole.</summary>
    private static bool TryEndHoleAt(Span<byte> batch, KafkaOffset end)
    {
        RecordBatchView last = new(batch);
        if (!last.IsHole) return false;
        EmptyBatch.WriteHole(batch, last.BaseOffset, new KafkaOffset(end.Value - 1), last.LeaderEpoch);
        return true;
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
        byte[] larger = buffers.Rent(Math.Max(length, Math.Min(2 * _content.Length, context.Options.RangeBytes + ReadBytes)));
        _content.AsSpan(0, _length).CopyTo(larger);
        buffers.Return(_content);
        _content = larger;
    }
}
