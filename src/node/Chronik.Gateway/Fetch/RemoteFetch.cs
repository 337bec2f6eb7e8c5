using Chronik.Broker.ObjectStore;
using Chronik.Broker.Partitions;
using Chronik.Model;
using Chronik.ObjectStore;
using Chronik.Protocol;
using Chronik.Protocol.Messages;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Gateway.Fetch;

/// <summary>
/// Reads records that only the object store has. Requests each part once, and waits for it as for new records. If the store is slow or
/// unavailable, the client gets an answer at its own timeout, and asks again.
/// </summary>
/// <remarks>
/// A part is the piece of a stored object that one read loads into memory. While the memory for parts is full, reads are refused, and their
/// partitions wait for a later fetch. But a fetch that gets no remote records at all forces one read, which may evict other parts, so that
/// every client makes progress. That read takes answer memory, which limits how many there are.
/// </remarks>
internal sealed class RemoteFetch(FetchReader reader, FetchOperation operation)
{
    private PartRead?[]? _readings; // By index in Items.
    private RefusedRead? _firstRefused;
    private bool _hasRecords;
    private PartRead? _forcedReading;

    public int ForcedBytes => _forcedReading is null ? 0 : PartCache.LeastPartBytes;

    /// <summary>Starts to read the part with an offset. If the part has arrived, puts its records into <c>data</c>.</summary>
    /// <param name="index">The index in Items.</param>
    /// <param name="from">An offset that is no longer in this replica's log.</param>
    /// <param name="room">Bytes that the response can still take.</param>
    /// <returns>The offset to read instead, if the part has no more records; otherwise null.</returns>
    public KafkaOffset? Read(
        int index, KafkaOffset from, KafkaOffset limit, Partition partition, int room, FetchResponse.PartitionData data)
    {
        if (operation.Services.Node.RemoteReader is not { } store)
        {
            data.ErrorCode = (short)KafkaError.KafkaStorageError; // Brokers with an object store configured can serve it.
            return null;
        }

        _readings ??= new PartRead?[operation.Items.Count];
        if (_readings[index] is { } later && later.Offset > from) return later.Offset; // This fetch has already skipped ahead.
        if (partition.View.Remote.FindFrom(from) is not { } range) return null; // This replica does not know the range yet.
        if (_readings[index] is not { } reading || reading.Offset != from)
        {
            if (store.TryReadPart(partition, range, from) is not { } started)
            {
                _firstRefused ??= new RefusedRead(index, partition, range, from);
                return null;
            }

            reading = new PartRead(from, started);
            _readings[index] = reading;
            if (!started.IsCompleted) WakeAfter(started);
        }

        if (!reading.Read.IsCompleted) return null;
        RangeRead read = reading.Read.Result;
        if (read.Trouble is not null) data.ErrorCode = (short)KafkaError.KafkaStorageError;
        if (read.Content is not { } content) return null;
        room = (int)Math.Clamp(operation.Services.Limits.FetchMemoryBytes - operation.Memory.KeptBytes, 0, room);
        ReadOnlyMemory<byte> batches = content.Read(from, limit, room, atLeastOneBatch: reader.Bytes == 0, out KafkaOffset next);
        if (batches.IsEmpty || !reader.TryKeep(batches.Length)) return null;
        store.ReadAhead(partition, range, next);

        // Some older clients do not get past a lone empty batch, so skip it for them.
        if (batches.Length == EmptyBatch.Bytes && next < limit && reader.IsOlderClient)
        {
            if (_forcedReading == reading) _forcedReading = null; // The next part may have to be forced, too.
            return next;
        }

        Fill(batches, content.AbortedBetween(from, next), data);
        return null;
    }

    /// <summary>Call after all partitions were read. Forces the first refused read if the store has given no records.</summary>
    public void Finish()
    {
        if (!_hasRecords && _forcedReading is null && _firstRefused is var (index, partition, range, offset)
            && reader.TryKeep(PartCache.LeastPartBytes))
        {
            Task<RangeRead> started = operation.Services.Node.RemoteReader!.ReadPartAsync(partition, range, offset);
            _readings![index] = new PartRead(offset, started);
            _forcedReading = _readings[index];
            WakeAfter(started);
        }

        _firstRefused = null;
    }

    private void WakeAfter(Task read) => read.ContinueWith(_ => operation.Wake(), TaskScheduler.Default);

    /// <param name="aborts">They must come from the same object as the batches.</param>
    private void Fill(ReadOnlyMemory<byte> batches, IEnumerable<StoredAbort> aborts, FetchResponse.PartitionData data)
    {
        data.Records = new MemoryRecords(batches);
        if (!reader.TryCount(data.Records)) return;
        reader.MustAnswer = true; // This fetch reads no second part, so waiting would add nothing here.
        _hasRecords = true;
        if (operation.Body.IsolationLevel != FetchOperation.ReadCommitted) return;
        foreach (StoredAbort aborted in aborts)
            data.AbortedTransactions!.Add(new() { ProducerId = aborted.ProducerId, FirstOffset = aborted.First.Value });
    }

    /// <summary>A read that did not start because the memory for remote records was full.</summary>
    private readonly record struct RefusedRead(int Index, Partition Partition, RemoteRange Range, KafkaOffset Offset);

    private sealed record PartRead(KafkaOffset Offset, Task<RangeRead> Read);
}
