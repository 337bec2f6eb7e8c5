using Chronik.Model;
using Chronik.Protocol.RecordBatches;
using Chronik.Storage;

namespace Chronik.Replication;

/// <summary>
/// The ids and cancellations in a schedule's log after the last stable offset. Those records cannot be delivered until an open transaction
/// ends. But a cancellation outside of transactions is certain: it cannot be aborted, and so counts at once.
/// </summary>
/// <param name="applyRemovals">Gets each record that removes earlier ones for certain.</param>
internal sealed class UnstableTail(GroupContext group, StateMachine machine, Action<Instruction> applyRemovals)
{
    private const int EntryBytes = 200;
    private const int EntriesAlwaysAllowed = 5_000; // Even if other partitions have filled the memory.
    private const int FullPercent = 88; // Above the limit for new records, and below the one at which partitions must shrink.

    private readonly KeyHash _hash = Instruction.HashOf(group.Id.Topic);
    private readonly Queue<Entry> _entries = new();
    private readonly Dictionary<KeyId, long> _lastRemovalOffsetById = new(WaitingIds.Comparer);
    private readonly HashSet<long> _removedOffsets = [];
    private KafkaOffset _readTo;
    private int _accountedEntries;

    private readonly record struct Entry(long Offset, KeyId Id, long? RemovedOffset);

    public WaitingIds Ids { get; } = new();

    public bool IsRead => Next >= machine.Log.NextOffset;

    public bool IsFull =>
        _entries.Count > EntriesAlwaysAllowed && !group.Node.ScheduleMemory.Account.Admits(group.Name.Topic, 0, FullPercent);

    private KafkaOffset Next => new(Math.Max(_readTo.Value, Math.Max(Scanner.End.Value, machine.Log.LogStartOffset.Value)));

    private LogScanner Scanner => field ??= new(group, machine, Read);

    /// <summary>True if a record of the tail cancels or replaces the record with this id and offset.</summary>
    public bool Removes(KeyId id, long offset) => _removedOffsets.Contains(offset) || _lastRemovalOffsetById.GetValueOrDefault(id) > offset;

    /// <summary>Reads a part of the new records. It waits until all stable records are read.</summary>
    public void ReadMore(KafkaOffset stableReadTo)
    {
        Forget(stableReadTo.Value);
        if (stableReadTo >= Scanner.End && !IsRead && !IsFull)
        {
            _readTo = Next;
            Scanner.Step(_readTo, machine.Log.NextOffset);
        }

        CountMemory(_entries.Count);
    }

    public void End() => CountMemory(0);

    private void Forget(long before)
    {
        while (_entries.TryPeek(out Entry entry) && entry.Offset < before)
        {
            _entries.Dequeue();
            Ids.Remove(entry.Id, entry.Offset);
            if (_lastRemovalOffsetById.GetValueOrDefault(entry.Id) == entry.Offset) _lastRemovalOffsetById.Remove(entry.Id);
            if (entry.RemovedOffset is { } removed) _removedOffsets.Remove(removed);
        }

        if (_entries.Count > 0 || _entries.Capacity <= EntriesAlwaysAllowed) return;
        _entries.TrimExcess();
        _lastRemovalOffsetById.TrimExcess();
        _removedOffsets.TrimExcess();
        Ids.Shrink();
    }

    private void CountMemory(int entries)
    {
        group.Node.ScheduleMemory.Account.Add(group.Name.Topic, (long)EntryBytes * (entries - _accountedEntries));
        _accountedEntries = entries;
    }

    private long Read(in RecordBatchView batch, bool isVisible)
    {
        long bytes = 0;
        if (isVisible)
        {
            foreach (RecordView record in batch.BoundedRecords())
            {
                bytes += record.Bytes;
                if (record.Offset < _readTo) continue;
                Add(Instruction.Read(record, _hash, batch.MaxTimestamp), isCertain: !batch.IsTransactional);
                _readTo = record.Offset + 1;
            }
        }

        _readTo = batch.NextOffset;
        return bytes;
    }

    private void Add(in Instruction record, bool isCertain)
    {
        long offset = record.Place.Offset;
        long? removed = isCertain && record.RemovedOffset < offset ? record.RemovedOffset : null;
        if (record.Id == default && removed is null) return;
        _entries.Enqueue(new Entry(offset, record.Id, removed));
        if (!record.IsCancellation) Ids.Add(record.Id, record.Named with { Replaces = isCertain && record.RemovesId });
        if (!isCertain) return;
        if (record.RemovesId) _lastRemovalOffsetById[record.Id] = offset;
        if (removed is not null) _removedOffsets.Add(removed.Value);
        applyRemovals(record);
    }
}
