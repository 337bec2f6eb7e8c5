using Chronik.Broker.Partitions;
using Chronik.Broker.Remote;
using Chronik.Gateway.Sessions;
using Chronik.Model;
using Chronik.ObjectStore;
using Chronik.Protocol;
using Chronik.Protocol.Messages;

namespace Chronik.Gateway.Fetch;

/// <summary>
/// Reads records that only the object store has. Requests each part once, and waits for it as for new records. If the store is slow or
/// unavailable, the client gets an answer at its own timeout, and asks again.
/// </summary>
/// <remarks>
/// While the memory for such records is full, a partition waits for a later fetch. But a fetch that gets none of them insists on one
/// partition, so that every client makes progress.
/// </remarks>
internal sealed class RemoteFetch(FetchReader reader, FetchOperation operation)
{
    private Reading?[]? _readings; // By index in Items.
    private (int Index, Partition Partition, RemoteRange Range, KafkaOffset Offset)? _firstRefused;
    private bool _hasRecords;
    private bool _hasInsisted;

    /// <summary>Adds the records that have arrived from the store.</summary>
    /// <param name="index">The index in Items.</param>
    /// <param name="item">An offset that is no longer in this replica's log.</param>
    /// <param name="room">Bytes that the response can still take.</param>
    public void Read(int index, FetchItem item, Partition partition, int room, FetchResponse.PartitionData data)
    {
        if (operation.Services.Node.RemoteReader is not { } store)
        {
            data.ErrorCode = (short)KafkaError.KafkaStorageError; // Brokers with an object store configured can serve it.
            return;
        }

        KafkaOffset offset = item.Offset;
        if (partition.View.Remote.FindFrom(offset) is not { } range) return; // This replica does not know the range yet.
        _readings ??= new Reading?[operation.Items.Count];
        if (_readings[index] is not { } reading || reading.Offset != offset)
        {
            if (store.TryReadPart(partition, range, offset) is not { } started)
            {
                _firstRefused ??= (index, partition, range, offset);
                return;
            }

            reading = new Reading(offset, started);
            _readings[index] = reading;
            if (!started.IsCompleted) WakeAfter(started);
        }

        if (!reading.Read.IsCompleted) return;
        RangeRead read = reading.Read.Result;
        if (read.Trouble is not null) data.ErrorCode = (short)KafkaError.KafkaStorageError;
        if (read.Content is { } content && Fill(offset, content, room, data) is { } next) store.ReadAhead(partition, range, next);
    }

    /// <summary>Follows the reads of all partitions.</summary>
    public void Finish()
    {
        if (!_hasRecords && !_hasInsisted && _firstRefused is var (index, partition, range, offset))
        {
            Task<RangeRead> started = operation.Services.Node.RemoteReader!.ReadPartAsync(partition, range, offset);
            _readings![index] = new Reading(offset, started);
            _hasInsisted = true;
            WakeAfter(started);
        }

        _firstRefused = null;
    }

    private void WakeAfter(Task read) => read.ContinueWith(_ => operation.Wake(), TaskScheduler.Default);

    /// <summary>Returns the offset after the added batches; null if none fits.</summary>
    private KafkaOffset? Fill(KafkaOffset offset, RangeContent content, int room, FetchResponse.PartitionData data)
    {
        ReadOnlyMemory<byte> batches = content.Read(offset, room, atLeastOneBatch: reader.Bytes == 0, out KafkaOffset next);
        if (batches.IsEmpty) return null;
        data.Records = new MemoryRecords(batches);
        reader.Bytes += batches.Length;
        reader.MustAnswer = true; // This fetch reads no second part, so waiting would add nothing here.
        _hasRecords = true;
        if (operation.Body.IsolationLevel != FetchOperation.ReadCommitted) return next;
        // The aborted transactions must come from the same object as the batches.
        foreach (StoredAbort aborted in content.AbortedBetween(offset, next))
            data.AbortedTransactions!.Add(new() { ProducerId = aborted.ProducerId, FirstOffset = aborted.First.Value });
        return next;
    }

    private sealed record Reading(KafkaOffset Offset, Task<RangeRead> Read);
}
