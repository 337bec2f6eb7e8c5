using Chronik.Model;
using Chronik.Protocol.Compression;
using Chronik.Protocol.RecordBatches;
using Chronik.Storage;

namespace Chronik.Replication;

/// <summary>
/// A cache of the records that are due next, already rewritten for their delivery. Without it, a delivery would decompress a whole batch
/// for each record. As in a merge sort, each batch gives one run at a time: as many of its next records as the memory allows.
/// </summary>
/// <remarks>
/// A run is the records of one batch that are cached together. A record's place is its due time and offset, which give the order of
/// delivery. The candidates are the waiting records of the batch that is being read.
/// </remarks>
internal sealed class ReadyRecords(GroupContext group, StateMachine machine, WaitingRecords waiting)
{
    private const int RecordsMin = 8; // A smaller batch is cheap to read again.
    private const int EntryBytes = 56;
    private const int SpareBatches = 1_024;
    private const long ReadAheadMs = 15_000; // Longer than the senders' timer.
    private const long CacheAheadMaxMs = TimeSpan.MillisecondsPerHour;

    private readonly string _sourceHeaderPrefix = $"{group.Name}@";
    private readonly Dictionary<long, (Run Run, Range Range)> _cached = [];
    private readonly PriorityQueue<Run, WaitingRecord> _runs = new(); // By their last record.
    private readonly List<(WaitingRecord Place, int Bytes)> _candidates = [];
    private PriorityQueue<ValueTuple, WaitingRecord> _batches = new(); // The first record of each batch that is in no run yet.
    private long _bytes;
    private long _readBytes;
    private bool _isInOrder; // The last run ends before the next batch begins. Such batches are needed one by one, and are not read early.

    /// <summary>This partition's part of the node's cache, in bytes.</summary>
    private long CacheQuota => group.Node.ScheduleMemory.ShareOfCache(waiting.Bytes);

    private long Room => Math.Min(CacheQuota - _bytes, group.Node.ScheduleMemory.Cache.Limit - group.Node.ScheduleMemory.Cache.Used);

    /// <summary>Notes a batch by its first waiting record.</summary>
    public void Add(WaitingRecord first, int records)
    {
        if (records < RecordsMin) return;
        // Once most queued batches are stale, drop those whose first record no longer waits.
        if (_batches.Count > (2 * waiting.Count) + SpareBatches)
            _batches = new(_batches.UnorderedItems.Where(item => waiting.Contains(item.Priority.Offset)));
        _batches.Enqueue(default, first);
    }

    public Range Rewrite(in RecordView record, RecordRewriter rewriter)
    {
        rewriter.BeginRecord(record);
        ScheduleHeaders.Copy(record, rewriter);
        rewriter.AddHeader(ScheduleHeaders.Source, _sourceHeaderPrefix, record.Offset.Value);
        return rewriter.EndRecord();
    }

    /// <summary>Frees the delivered runs, and reads one batch before its time. True if it has read one.</summary>
    public bool TryReadAhead(long nowMs)
    {
        _readBytes = 0;
        Free(waiting.Next(1) is [var first] ? first : null);
        if (_isInOrder && _runs.Count > 0) return false;
        bool isBatchDueSoon = _batches.TryPeek(out _, out WaitingRecord next) && next.DueMs <= nowMs + ReadAheadMs;
        // Reading ahead stops when only a third of the quota is free.
        if (!isBatchDueSoon || Room <= CacheQuota / 3) return false;
        ReadRun(nowMs);
        return true;
    }

    /// <summary>
    /// Caches the runs that begin at or before a record. False if it stops early, because 4 times <c>ScanBytes</c> were read since
    /// <c>TryReadAhead</c>.
    /// </summary>
    public bool TryReach(WaitingRecord record, long nowMs)
    {
        while (_batches.TryPeek(out _, out WaitingRecord next) && next.CompareTo(record) <= 0)
        {
            if (_readBytes > 4L * group.Node.ScanBytes) return false;
            ReadRun(nowMs);
        }

        return true;
    }

    public bool TryFind(long offset, out ReadOnlySpan<byte> rewritten, out CompressionType codec)
    {
        bool isCached = _cached.TryGetValue(offset, out (Run Run, Range Range) found);
        rewritten = isCached ? found.Run.Records[found.Range] : [];
        codec = isCached ? found.Run.Codec : default;
        return isCached;
    }

    public void End() => Free(before: null);

    private void Free(WaitingRecord? before)
    {
        while (_runs.TryPeek(out Run? run, out WaitingRecord last))
        {
            if (before is { } firstWaiting && firstWaiting.CompareTo(last) <= 0) break;
            _runs.Dequeue();
            foreach (long offset in run.Offsets) _cached.Remove(offset);
            AccountBytes(-run.Bytes);
        }

        if (_cached.Capacity > (4L * _cached.Count) + DeliveryBatch.RecordsMax) _cached.TrimExcess();
        if (_runs.Count == 0 && _candidates.Capacity > DeliveryBatch.RecordsMax) _candidates.TrimExcess();
    }

    private void AccountBytes(long bytes)
    {
        _bytes += bytes;
        group.Node.ScheduleMemory.Cache.Add(group.Name.Topic, bytes);
    }

    private void ReadRun(long nowMs)
    {
        _batches.TryDequeue(out _, out WaitingRecord first);
        bool isWanted = first.Offset >= machine.Log.LogStartOffset.Value;
        machine.Log.WalkWhile(() => isWanted, new KafkaOffset(first.Offset), machine.Log.NextOffset, maxBytes: 1, (in batch) =>
        {
            isWanted = false;
            try
            {
                ListCandidates(batch, first);
                int count = CountRun(nowMs + CacheAheadMaxMs);
                if (count > 0) CacheRun(batch, count);
                // Records without room in the cache are skipped: their delivery reads them from the log.
                bool lacksRoom = count == 0 && !AreAllDueMuchLater(nowMs);
                int next = lacksRoom ? DeliveryBatch.RecordsMax : count;
                if (next < _candidates.Count) _batches.Enqueue(default, _candidates[next].Place);
            }
            catch (Exception failure) when (UnreadableRecordsException.IsCause(failure))
            {
                throw new UnreadableRecordsException(batch.BaseOffset, failure);
            }
            finally
            {
                _candidates.Clear();
            }
        });
    }

    private bool AreAllDueMuchLater(long nowMs) => _candidates is [var first, ..] && first.Place.DueMs > nowMs + CacheAheadMaxMs;

    private void ListCandidates(in RecordBatchView batch, WaitingRecord first)
    {
        int added = ScheduleRules.AddedBytes(group.Name.Topic);
        foreach (RecordView record in batch.BoundedRecords())
        {
            _readBytes += record.Bytes;
            if (record.IsValueSkipped || !waiting.Contains(record.Offset.Value)) continue;
            long dueMs = ScheduleHeaders.Read(record).DueMs(batch.MaxTimestamp, group.Config.Schedule!.DelayMs);
            WaitingRecord place = new(dueMs, record.Offset.Value);
            if (place.CompareTo(first) >= 0) _candidates.Add((place, record.Bytes + added));
        }

        _candidates.Sort((left, right) => left.Place.CompareTo(right.Place));
    }

    /// <summary>
    /// How many candidates form the next run. A third of the quota is divided among the batches, by their number of waiting records. A run
    /// may exceed its batch's part while no record of another batch is due first.
    /// </summary>
    private int CountRun(long untilMs)
    {
        long room = Room;
        long fairBytes = CacheQuota / 3 * _candidates.Count / Math.Max(1, waiting.Count);
        bool hasOther = _batches.TryPeek(out _, out WaitingRecord other);
        int count = 0;
        long bytes = 0;
        foreach ((WaitingRecord place, int size) in _candidates)
        {
            bytes += size + EntryBytes;
            if (bytes > room) return count < RecordsMin ? 0 : count;
            if (place.DueMs > untilMs) break;
            bool isOtherBatchFirst = hasOther && place.CompareTo(other) > 0;
            if (count > 0 && bytes > fairBytes && isOtherBatchFirst) break;
            count++;
        }

        return count;
    }

    private void CacheRun(in RecordBatchView batch, int count)
    {
        int bytes = _candidates.Take(count).Sum(item => item.Bytes);
        long[] offsets = [.. _candidates.Take(count).Select(item => item.Place.Offset)];
        Array.Sort(offsets);
        Run run = new(new RecordRewriter(bytes), offsets, batch.Compression, bytes + ((long)EntryBytes * count));
        _runs.Enqueue(run, _candidates[count - 1].Place);
        _isInOrder = _batches.TryPeek(out _, out WaitingRecord other) && _candidates[count - 1].Place.CompareTo(other) < 0;
        AccountBytes(run.Bytes);
        int next = 0;
        foreach (RecordView record in batch.BoundedRecords())
        {
            if (record.Offset.Value != offsets[next]) continue;
            if (!record.IsValueSkipped) _cached[offsets[next]] = (run, Rewrite(record, run.Records));
            next++;
            if (next == count) return;
        }
    }

    private sealed record Run(RecordRewriter Records, long[] Offsets, CompressionType Codec, long Bytes);
}
