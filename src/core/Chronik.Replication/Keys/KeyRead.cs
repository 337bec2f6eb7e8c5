using System.Buffers;
using Chronik.Model;
using Chronik.Protocol.RecordBatches;
using Chronik.Storage;

namespace Chronik.Replication;

/// <summary>A page of the answer to a <see cref="KeyQuery"/>.</summary>
/// <param name="End">The answer is complete up to this offset.</param>
/// <param name="Next">Where the next page begins; unknown after the last page.</param>
/// <param name="Batches">The log's batches, with only these records. For all keys: a new batch, whose records have only keys.</param>
/// <param name="ReadBytes">The bytes of the log that were read for this page.</param>
internal sealed record KeyRead(
    long Version, long DeletedTo, KafkaOffset End, KafkaOffset Next, ReadOnlyMemory<byte> Batches, long ReadBytes)
{
    public const int PageBytes = 1 << 20;

    /// <summary>A page ends after so many bytes of the log, in which the key's records lie among others.</summary>
    public const int ReadBytesMax = 64 << 20;

    /// <summary>Any thread. Null if the index is not as new as the view, so that the caller must ask again.</summary>
    /// <exception cref="StorageException">The log cannot be read.</exception>
    public static KeyRead? From(PartitionView view, KeyIndex index, in KeyQuery query, ReplicaFault fault = ReplicaFault.None)
    {
        KeyLookup found = index.Find(query, view.LogStartOffset, view.Config.IsCompacted);
        // The first records are only in the object store, or were deleted after the view was made.
        if (view.LogStartOffset < view.Log.LogStartOffset) return null;
        bool isBehind = found.End < view.LastStableOffset && fault != ReplicaFault.ReadBeforeIndexed;

        // A header's index answers for the part of the log that it has.
        bool mayAnswerPartly = query.Kind == KeyQueryKind.Header && found.End.Value > Math.Max(0, query.FromOffset);
        if (isBehind && !mayAnswerPartly) return null;
        KafkaOffset next = isBehind ? found.End : KafkaOffset.Unknown;
        if (found.Records is not [.., var last]) return new KeyRead(found.Version, found.DeletedTo, found.End, next, default, 0);
        RecordBatchBuilder? keysOnly = query.Kind == KeyQueryKind.AllKeys ? new() : null;
        Collector page = new(view.Log, view.Keys?.Positions, found.Records, keysOnly);
        if (!page.TryFill()) return null;

        // The page is outdated if compaction has removed a wanted record meanwhile, because its key has a newer one. A new lookup finds
        // that newer record. For a single key, only its last record matters, and the tombstone of a deleted key may be missing.
        bool isAtEnd = page.Next is null && !found.HasMore;
        bool isOutdated = query.Kind switch
        {
            KeyQueryKind.Header => false,
            KeyQueryKind.AllKeys => page.HasMissed,
            _ => isAtEnd && (!last.IsTombstone || found.Version > 0) && page.LastFound != last.Offset,
        };
        if (!isAtEnd) next = page.Next ?? new KafkaOffset(last.Offset + 1);
        return isOutdated ? null : new KeyRead(found.Version, found.DeletedTo, found.End, next, page.Build(), page.ReadBytes);
    }

    /// <summary>Cuts the wanted records out of their batches.</summary>
    /// <param name="keys">Takes the keys, if only they are wanted.</param>
    private sealed class Collector(PartitionLog log, RecordPositions? positions, IndexedRecord[] wanted, RecordBatchBuilder? keys)
    {
        private const int SingleReadsMax = 16; // For more records of one batch, reading all of it is faster.

        private readonly ArrayBufferWriter<byte> _batches = new();
        private int _passedCount; // The wanted records that were found, or were missing in the log.
        private int _foundCount;

        public long ReadBytes { get; private set; }

        public long LastFound { get; private set; } = -1;

        public bool HasMissed => _foundCount < _passedCount;

        public KafkaOffset? Next => _passedCount < wanted.Length ? new KafkaOffset(wanted[_passedCount].Offset) : null;

        private bool HasRoom => (keys?.RecordBytes ?? _batches.WrittenCount) < PageBytes && ReadBytes < ReadBytesMax;

        private RecordBatchFilter Filter => field ??= new();

        /// <summary>False if retention has deleted a wanted batch.</summary>
        public bool TryFill()
        {
            while (Next is { } next && HasRoom)
            {
                RecordPositions.Batch? known = positions?.Find(next);
                // True if more than SingleReadsMax wanted records lie in this batch.
                bool wantsMany = _passedCount + SingleReadsMax < wanted.Length
                    && wanted[_passedCount + SingleReadsMax].Offset <= known?.Last.Value;
                if (!wantsMany && known is { } batch && TryReadRecord(batch, next)) continue;
                if (!TryReadBatch(next, wantsMany ? null : positions)) return false;
            }

            return true;
        }

        public ReadOnlyMemory<byte> Build() => keys is { Count: > 0 } ? keys.Build() : _batches.WrittenMemory;

        private bool TryReadRecord(RecordPositions.Batch batch, KafkaOffset offset)
        {
            ReadOnlySpan<byte> oneRecordBatch = batch.Read(log, offset, _batches);
            if (oneRecordBatch.IsEmpty) return false;
            foreach (RecordView record in new RecordBatchView(oneRecordBatch).BoundedRecords())
                if (Take(record)) _batches.Advance(oneRecordBatch.Length);
            return true;
        }

        private bool TryReadBatch(KafkaOffset offset, RecordPositions? cache)
        {
            KafkaOffset readTo = log.WalkWhile(() => Next == offset, offset, log.NextOffset, maxBytes: 1, (in batch) =>
            {
                if (batch.RecordCount > 0) _batches.Write(Filter.Apply(batch, Take));
                SkipBefore(batch.NextOffset);
                cache?.Add(log, batch);
            });
            return readTo > offset;
        }

        /// <summary>
        /// Counts a wanted record as found, and collects its key if only keys are wanted. True if the whole record belongs in the page.
        /// </summary>
        private bool Take(in RecordView record)
        {
            ReadBytes += record.Bytes;
            SkipBefore(record.Offset);
            if (Next != record.Offset) return false;
            LastFound = record.Offset.Value;
            _passedCount++;
            _foundCount++;
            keys?.Add(timestamp: 0, record.Key.ToArray(), []);
            return keys is null;
        }

        private void SkipBefore(KafkaOffset offset)
        {
            while (_passedCount < wanted.Length && wanted[_passedCount].Offset < offset.Value) _passedCount++;
        }
    }
}
