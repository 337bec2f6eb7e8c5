using System.Runtime.InteropServices;
using Chronik.Client;
using Chronik.Protocol;
using Chronik.Protocol.Messages;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Admin;

/// <summary>The batches that one fetch adds to a copy, and the offsets of its <see cref="PartitionCopy"/> afterwards.</summary>
internal readonly record struct CopyAppend(ReadOnlyMemory<byte> Batches, long Start, long End, long Position)
{
    /// <summary>Leaves out aborted and empty batches, by moving the others together in the answer's own memory.</summary>
    /// <exception cref="ClientException">The next batch cannot be copied.</exception>
    public static CopyAppend Of(PartitionCopy copy, FetchResponse.PartitionData fetched)
    {
        Memory<byte> bytes = MemoryMarshal.AsMemory((fetched.Records as MemoryRecords)?.Memory ?? default);
        int kept = 0;
        long end = copy.End;
        long position = copy.Position;
        try
        {
            for (BatchEnumerator batches = new(bytes, fetched.AbortedTransactions); batches.MoveNext();)
            {
                RecordBatchView batch = batches.Batch;
                if (batch.NextOffset.Value <= position) continue;

                // Some clients cannot read a log that ends with a hole. So the copy ends with one only if the source does.
                bool isLastHole = batch.RecordCount == 0 && batch.NextOffset.Value == fetched.HighWatermark;
                bool isCopied = isLastHole || (batch.RecordCount > 0 && (batch.IsControl || !batches.IsHidden));
                if (isCopied && !isLastHole && batch.BaseOffset.Value < end) throw new ClientException(CopyCheck.Replaced(end - 1));
                position = batch.NextOffset.Value;
                if (!isCopied) continue;
                end = position;
                int size = (int)batch.Size;
                batch.Bytes[..size].CopyTo(bytes.Span[kept..]);
                kept += size;
            }
        }
        catch (ClientException) when (position > copy.Position)
        {
            // The good batches are copied first. The next fetch begins with the bad one.
        }

        // The source may begin inside a batch, which is copied whole. So only an empty source moves the copy's end by its start.
        long deletedTo = Math.Min(fetched.LogStartOffset, copy.DeletableTo);
        if (deletedTo == fetched.HighWatermark && deletedTo == position) end = position;
        long start = deletedTo <= end ? deletedTo : copy.Start;
        return new CopyAppend(bytes[..kept], start, end, position);
    }

    public bool Changes(PartitionCopy copy) => End > copy.End || Start > copy.Start;
}
