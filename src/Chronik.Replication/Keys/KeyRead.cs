using System.Buffers;
using Chronik.Model;
using Chronik.Protocol.RecordBatches;
using Chronik.Storage;

namespace Chronik.Replication;

/// <summary>A page of the records of one key.</summary>
/// <param name="End">The answer is complete up to this offset.</param>
/// <param name="Next">Where the next page begins; unknown after the last page.</param>
/// <param name="Batches">The log's batches, with only these records.</param>
internal sealed record KeyRead(long Version, KafkaOffset End, KafkaOffset Next, ReadOnlyMemory<byte> Batches)
{
    private const int PageBytes = 1 << 20;

    /// <summary>A page ends after so many bytes of the log, in which the key's records lie among others.</summary>
    private const int ReadBytes = 64 << 20;

    /// <summary>Any thread. Null if the index is not as new as the view, so that the caller must ask again.</summary>
    /// <exception cref="StorageException">The log cannot be read.</exception>
    public static KeyRead? From(PartitionView view, KeyIndex index, in KeyQuery query, ReplicaFault fault = ReplicaFault.None)
    {
        KeyLookup found = index.Find(query, view.LogStartOffset);
        if (view.LogStartOffset < view.Log.LogStartOffset) return null;
        if (found.End < view.LastStableOffset && fault != ReplicaFault.ReadBeforeIndexed) return null;
        Collector page = new(found.Records);
        while (page.Next is { } next && page.Batches.WrittenCount < PageBytes && page.ReadBytes < ReadBytes)
            if (!page.TryRead(view.Log, next, found.End)) return null;

        // A newer record has made compaction remove the last one meanwhile.
        bool isAtEnd = page.Next is null && !found.HasMore;
        if (isAtEnd && found.Records is [.., { IsTombstone: false } last] && page.LastFound != last.Offset) return null;
        KafkaOffset following = isAtEnd ? KafkaOffset.Unknown : page.Next ?? new KafkaOffset(found.Records[^1].Offset + 1);
        return new KeyRead(found.Version, found.End, following, page.Batches.WrittenMemory);
    }

    /// <summary>Cuts the wanted records out of their batches.</summary>
    private sealed class Collector(IndexedRecord[] wanted)
    {
        private readonly RecordBatchFilter _filter = new();
        private int _done;

        public ArrayBufferWriter<byte> Batches { get; } = new();

        public long ReadBytes { get; private set; }

        public long LastFound { get; private set; } = -1;

        public KafkaOffset? Next => _done < wanted.Length ? new KafkaOffset(wanted[_done].Offset) : null;

        /// <summary>Reads the one batch that has an offset. False if it was deleted.</summary>
        public bool TryRead(PartitionLog log, KafkaOffset offset, KafkaOffset end) =>
            log.WalkWhile(() => Next == offset, offset, end, maxBytes: 1, Cut) > offset;

        private void Cut(in RecordBatchView batch)
        {
            if (batch.RecordCount > 0) Batches.Write(_filter.Apply(batch, IsWanted));
            SkipBefore(batch.NextOffset);
        }

        private bool IsWanted(in RecordView record)
        {
            ReadBytes += record.Bytes;
            SkipBefore(record.Offset);
            if (Next != record.Offset) return false;
            LastFound = record.Offset.Value;
            return true;
        }

        private void SkipBefore(KafkaOffset offset)
        {
            while (_done < wanted.Length && wanted[_done].Offset < offset.Value) _done++;
        }
    }
}
