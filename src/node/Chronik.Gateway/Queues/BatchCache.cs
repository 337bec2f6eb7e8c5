using Chronik.Broker.Backup;
using Chronik.Broker.ObjectStore;
using Chronik.Broker.Partitions;
using Chronik.Gateway.Memory;
using Chronik.Model;
using Chronik.Replication;
using Chronik.Storage;

namespace Chronik.Gateway.Queues;

/// <summary>
/// Reads a partition's batches for one share group, and keeps them until its members have taken their records. Only the fetch that has
/// the leader's offer reads; the other methods are for any thread.
/// </summary>
internal sealed class BatchCache(Partition partition, MemoryAccount memory)
{
    /// <summary>The most that one fetch reads, unless a single batch is larger. Further batches are left for other members.</summary>
    private const int ReadBytesMax = 1 << 20;

    /// <summary>More than one, so that records that come back do not displace the new ones.</summary>
    private const int ChunksMax = 8;

    private readonly List<BatchChunk> _chunks = []; // The one that was used last is at the end. Lock the list to use it.
    private long _bytesPerRecord = ReadBytesMax; // In the last read.

    /// <summary>Finds committed batches, starting with the one that contains <c>from</c>. May wait for the disk.</summary>
    /// <param name="room">The result ends before the batches that it has no memory for.</param>
    /// <param name="maxRecords">The result ends with the batch that reaches this number.</param>
    /// <param name="wanted">The ranges of a group with order, which begin at <c>from</c>. Only their records count.</param>
    /// <exception cref="StorageException">The first batch cannot be read.</exception>
    public async ValueTask<FoundBatches> ReadAsync(
        RemoteReader? store, FetchMemory room, KafkaOffset from, int maxBytes, int maxRecords, bool readsCommitted,
        WantedRecords? wanted = null)
    {
        FoundBatches found = new(room, from, maxBytes, maxRecords, wanted);
        PartitionView view = partition.View;
        if (from < view.LogStartOffset) return found;
        try
        {
            for (int bytesRead = 0; bytesRead < ReadBytesMax;)
            {
                while (found.RecordsWanted > 0 && Find(view, found.Next, readsCommitted) is { } kept)
                {
                    if (!found.TryReserve(kept.Bytes.Length)) return found;
                    found.AddFrom(kept);
                }

                if (found.RecordsWanted <= 0) break;
                BatchChunk chunk = new(partition, BatchSource.Of(view, found.Next, readsCommitted), memory);
                if (chunk.Source.Range is not null && found.RecordsWanted < maxRecords) break; // Found records wait for no store.
                if (chunk.Source.Range is { } range) await ReadStoreAsync(store, range, chunk, found).ConfigureAwait(false);
                else ReadLog(view, chunk, found);
                if (chunk.Batches.Count == 0) break;
                _bytesPerRecord = Math.Min(ReadBytesMax, (chunk.Bytes.Length / (chunk.Next - chunk.First)) + 1);
                Keep(chunk);
                found.AddFrom(chunk);
                if (found.Next <= chunk.Next) break; // Only a fetch that skips blocked records reads again.
                bytesRead += Math.Max(chunk.Bytes.Length, BatchChunk.ReadAheadBytes);
            }
        }
        catch (StorageException) when (found.Found.Count > 0)
        {
            // The fetch that begins at the unreadable batch gets the error.
        }

        return found;
    }

    /// <summary>
    /// Without order, members take records one after the other, so the chunks that end in acquired records are used up. With order, such a
    /// chunk may still have blocked ones.
    /// </summary>
    public void DropUsedUp(IReadOnlyList<ShareRange> acquired, WantedRecords? wanted = null)
    {
        if (wanted is null) Drop(chunk => chunk.Next > acquired[0].First && chunk.Next <= acquired[^1].Next);
        else Drop(chunk => chunk.Next <= wanted.Start);
    }

    /// <summary>Drops the chunks that no fetch has used since the last call.</summary>
    public void DropIdle()
    {
        lock (_chunks)
        {
            Drop(chunk => !chunk.IsUsed);
            foreach (BatchChunk chunk in _chunks) chunk.IsUsed = false;
        }
    }

    public void Clear() => Drop(_ => true);

    private void ReadLog(PartitionView view, BatchChunk chunk, FoundBatches found)
    {
        KafkaOffset limit = chunk.Source.ReadsCommitted ? view.LastStableOffset : view.HighWatermark;
        if (found.Next >= limit) return;
        BufferSlice batches = ReadBatches(view.Log, found, limit);
        try
        {
            chunk.Fill(batches.Span, found.Next, found.RecordsWanted, view.Transactions.IsAborted);
        }
        finally
        {
            batches.Release();
        }
    }

    private BufferSlice ReadBatches(PartitionLog log, FoundBatches found, KafkaOffset limit)
    {
        try
        {
            return log.ReserveAndReadBatches(found.Next, limit, BytesToRead(found), found.TryReserve);
        }
        catch (StorageException damage) when (damage.IsDamage)
        {
            partition.ReportDamage(damage.Message); // Other replicas have these records.
            throw;
        }
    }

    private async Task ReadStoreAsync(RemoteReader? store, RemoteRange range, BatchChunk chunk, FoundBatches found)
    {
        if (store is null) throw new StorageException($"old records of {partition.Name} are in an object store, and this node has none");
        RangeRead read = await store.ReadPartAsync(partition, range, found.Next).ConfigureAwait(false);
        if (read.Content is not { } content) throw new StorageException(read.Trouble ?? "the records were deleted");
        ReadOnlyMemory<byte> batches = content.Read(found.Next, BytesToRead(found), atLeastOneBatch: true, out _);
        if (!found.TryReserve(batches.Length)) return;
        chunk.Fill(
            batches.Span, found.Next, found.RecordsWanted,
            (producer, offset) => content.AbortedBetween(offset, offset + 1).Any(abort => abort.ProducerId == producer));
        if (chunk.Batches.Count > 0) store.ReadAhead(partition, range, chunk.Next);
    }

    /// <summary>Twice the expected size, because records differ, and a read ends before a batch that does not fit.</summary>
    private int BytesToRead(FoundBatches found) =>
        (int)Math.Clamp(Math.Min(found.BytesLeft, 2 * found.RecordsWanted * _bytesPerRecord), BatchChunk.ReadAheadBytes, ReadBytesMax);

    private BatchChunk? Find(PartitionView view, KafkaOffset from, bool readsCommitted)
    {
        lock (_chunks)
        {
            for (int i = _chunks.Count - 1; i >= 0; i--)
            {
                BatchChunk chunk = _chunks[i];
                if (from < chunk.First || from >= chunk.Next) continue;
                _chunks.RemoveAt(i);
                if (chunk.Source == BatchSource.Of(view, from, readsCommitted))
                {
                    chunk.IsUsed = true;
                    _chunks.Add(chunk);
                    return chunk;
                }

                chunk.Release(); // It may have records that were compacted or erased since.
            }

            return null;
        }
    }

    private void Keep(BatchChunk chunk)
    {
        lock (_chunks)
        {
            if (_chunks.Count == ChunksMax) DropAt(0);
            if (chunk.TryKeep()) _chunks.Add(chunk);
        }
    }

    private void Drop(Predicate<BatchChunk> goes)
    {
        lock (_chunks)
        {
            for (int i = _chunks.Count - 1; i >= 0; i--)
                if (goes(_chunks[i])) DropAt(i);
        }
    }

    private void DropAt(int index)
    {
        _chunks[index].Release();
        _chunks.RemoveAt(index);
    }
}
