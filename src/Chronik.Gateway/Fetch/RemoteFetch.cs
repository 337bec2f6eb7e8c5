using Chronik.Broker.Partitions;
using Chronik.Broker.Remote;
using Chronik.Gateway.Sessions;
using Chronik.Model;
using Chronik.ObjectStore;
using Chronik.Protocol;
using Chronik.Protocol.Messages;
using Chronik.Replication;

namespace Chronik.Gateway.Fetch;

/// <summary>
/// Reads records that only the object store has. Requests each object once, and waits for it as for new records. If the store is slow or
/// unavailable, the client gets an answer at its own timeout, and asks again.
/// </summary>
internal sealed class RemoteFetch(FetchReader reader, FetchOperation operation)
{
    private Task<RangeRead>?[]? _reads; // By index in Items.

    /// <summary>Adds the records that have arrived from the store.</summary>
    /// <param name="index">The index in Items.</param>
    /// <param name="item">An offset that is no longer in this replica's log.</param>
    /// <param name="room">Bytes that the response can still take.</param>
    public void Read(int index, FetchItem item, Partition partition, int room, FetchResponse.PartitionData data)
    {
        PartitionView view = partition.View;
        if (operation.Services.Node.RemoteReader is not { } store)
        {
            data.ErrorCode = (short)KafkaError.KafkaStorageError; // Brokers with an object store configured can serve it.
            return;
        }

        if (view.Remote.FindFrom(item.Offset) is not { } range) return; // This replica does not know the range yet.
        _reads ??= new Task<RangeRead>?[operation.Items.Count];
        if (_reads[index] is not { } read)
        {
            _reads[index] = read = store.ReadAsync(partition, range);
            if (!read.IsCompleted) read.ContinueWith(_ => operation.Wake(), TaskScheduler.Default);
        }

        if (!read.IsCompleted) return;
        if (read.Result.Trouble is not null) data.ErrorCode = (short)KafkaError.KafkaStorageError;
        if (read.Result.Content is { } content) Fill(item, content, room, data);
        if (data.Records is { Length: > 0 }) store.ReadAhead(partition, range, item.Offset);
    }

    private void Fill(FetchItem item, RangeContent content, int room, FetchResponse.PartitionData data)
    {
        ReadOnlyMemory<byte> batches = content.Read(item.Offset, room, atLeastOneBatch: reader.Bytes == 0, out KafkaOffset next);
        if (batches.IsEmpty) return;
        data.Records = new MemoryRecords(batches);
        reader.Bytes += batches.Length;
        if (operation.Body.IsolationLevel != FetchOperation.ReadCommitted) return;
        // The aborted transactions must come from the same object as the batches.
        foreach (StoredAbort aborted in content.AbortedBetween(item.Offset, next))
            data.AbortedTransactions!.Add(new() { ProducerId = aborted.ProducerId, FirstOffset = aborted.First.Value });
    }
}
