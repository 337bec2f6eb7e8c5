using Chronik.Broker.Partitions;
using Chronik.Broker.Remote;
using Chronik.Model;
using Chronik.Protocol.RecordBatches;
using Chronik.Replication;
using Chronik.Storage;

namespace Chronik.Gateway.Shares;

/// <summary>Batches that a reader has found for a member of a share group.</summary>
internal sealed class FoundBatches
{
    /// <summary>
    /// The most that one fetch gets of a partition, unless a single batch is larger. Further batches are left for other members.
    /// </summary>
    private const int BytesMax = 1 << 20;

    private readonly List<(FoundBatch Batch, int End)> _batches = []; // End is the index in _bytes at which the batch ends.
    private ReadOnlyMemory<byte> _bytes;

    public IReadOnlyList<FoundBatch> Found => _batches.ConvertAll(entry => entry.Batch);

    public int Length => _bytes.Length;

    /// <summary>Reads committed batches, starting with the one that contains <c>from</c>. Old ones come from the object store.</summary>
    /// <param name="maxRecords">Reading stops after the batch that reaches this number.</param>
    /// <exception cref="StorageException">The first batch cannot be read.</exception>
    public static async Task<FoundBatches> ReadAsync(
        RemoteReader? store, Partition partition, KafkaOffset from, int maxBytes, int maxRecords, bool readsCommitted)
    {
        FoundBatches records = new();
        PartitionView view = partition.View;
        maxBytes = Math.Min(maxBytes, BytesMax);
        if (from >= view.Log.LogStartOffset || view.Remote.FindFrom(from) is not { } range)
        {
            KafkaOffset limit = readsCommitted ? view.LastStableOffset : view.HighWatermark;
            if (from >= limit) return records;
            BufferSlice batches = view.Log.ReadBatches(from, limit, maxBytes);
            try
            {
                int length = records.AddBatches(
                    partition, batches.Span, from, maxRecords,
                    (producer, offset) => readsCommitted && view.Transactions.IsAborted(producer, offset));
                records._bytes = batches.Span[..length].ToArray(); // A copy: an answer that is never sent would leak a pooled buffer.
            }
            finally
            {
                batches.Release();
            }

            return records;
        }

        if (store is null) throw new StorageException($"old records of {partition.Name} are in an object store, and this node has none");
        RangeRead read = await store.ReadPartAsync(partition, range, from).ConfigureAwait(false);
        if (read.Content is not { } content) throw new StorageException(read.Trouble ?? "the records were deleted");
        ReadOnlyMemory<byte> stored = content.Read(from, maxBytes, atLeastOneBatch: true, out _);
        int storedLength = records.AddBatches(
            partition, stored.Span, from, maxRecords,
            (producer, offset) => readsCommitted && content.AbortedBetween(offset, offset + 1).Any(abort => abort.ProducerId == producer));
        records._bytes = stored[..storedLength];
        if (records._batches is [.., var last]) store.ReadAhead(partition, range, last.Batch.Next);
        return records;
    }

    /// <summary>The batches from the first acquired record to the last.</summary>
    public ReadOnlyMemory<byte> Slice(IReadOnlyList<ShareRange> acquired)
    {
        int first = _batches.FindIndex(entry => entry.Batch.Next > acquired[0].First);
        int last = _batches.FindIndex(entry => entry.Batch.Next >= acquired[^1].Next);
        int start = first == 0 ? 0 : _batches[first - 1].End;
        return _bytes[start.._batches[last].End];
    }

    /// <summary>Returns the length in bytes of the batches that it has added.</summary>
    private int AddBatches(
        Partition partition, ReadOnlySpan<byte> bytes, KafkaOffset from, int maxRecords, Func<long, KafkaOffset, bool> isAborted)
    {
        BatchWalk walk = new(bytes, KafkaOffset.Unknown);
        long records = 0;
        while (records < maxRecords && walk.MoveNext())
        {
            RecordBatchView batch = walk.Current;
            bool hasRecords = batch.RecordCount > 0 && !batch.IsControl
                && !(batch.IsTransactional && isAborted(batch.ProducerId, batch.BaseOffset));
            // Offsets that are missing before the first batch were deleted. An item without records or bytes stands for them.
            if (_batches.Count == 0 && batch.BaseOffset > from) _batches.Add((new(from, batch.BaseOffset, HasRecords: false), End: 0));
            _batches.Add((new FoundBatch(batch.BaseOffset, batch.NextOffset, hasRecords), walk.Bytes));
            if (hasRecords) records += batch.NextOffset - (batch.BaseOffset > from ? batch.BaseOffset : from);
        }

        if (walk.Damage is not { } damage) return walk.Bytes;
        partition.ReportDamage($"the log of {partition.Name} is damaged, {damage}"); // Other replicas have these records.
        return _batches.Count > 0
            ? walk.Bytes
            : throw new StorageException($"the log of {partition.Name} is damaged, {damage}") { IsDamage = true };
    }
}
