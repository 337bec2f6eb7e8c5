using Chronik.Model;
using Chronik.Protocol.RecordBatches;
using Chronik.Storage;

namespace Chronik.Replication;

/// <summary>
/// Finds the scheduled records and dead letters that a source has delivered, but that this node's replica of the target lacks. The source's
/// entries have their batches, as far back as its last checkpoint. For a take-over, before the replicas start.
/// </summary>
internal static class LostDeliveries
{
    /// <summary>The batches by their targets, each source's in their order.</summary>
    /// <param name="idOf">Returns null for a partition that does not exist.</param>
    /// <param name="aheadMsOf">How far the timestamps of a partition's producers may be ahead.</param>
    public static ILookup<PartitionId, byte[]> Find(
        NodeStorage storage, Func<PartitionId, bool> isPartition, Func<TopicPartition, PartitionId?> idOf,
        Func<PartitionId, long> aheadMsOf)
    {
        List<(PartitionId Target, byte[] Batch)> lost = [];
        Dictionary<PartitionId, Dictionary<long, int>> lastSequences = [];
        foreach ((PartitionId source, RecoveredGroup recovered) in storage.Recovered)
        {
            if (!isPartition(source)) continue;
            IEnumerable<IGrouping<(string Sender, TopicPartition Target), byte[]>> routes =
                ReadEnded(storage, source, recovered).GroupBy(one => (one.Sender, one.Delivery.Target), one => one.Delivery.Batch);
            foreach (IGrouping<(string Sender, TopicPartition Target), byte[]> route in routes)
            {
                if (idOf(route.Key.Target) is not { } target) continue;
                Dictionary<long, int> known = lastSequences.GetValueOrDefault(target) ?? ReadLastSequences(storage, target);
                lastSequences[target] = known;
                // A target loses only its end. So it has all batches before one that it knows, even if it has forgotten their producers.
                List<byte[]> batches = [.. route];
                int lastKept = batches.FindLastIndex(batch => IsKnown(known, batch));
                if (lastKept == batches.Count - 1) continue;

                // A target with much later records has forgotten the producer, or was created again. Old values must not follow new ones.
                long keptBeforeMs = Math.Max(0, NewestTimestamp(storage, target) - DeliverySender.AgeMaxMs) - aheadMsOf(target);
                IEnumerable<byte[]> unknown = batches.Skip(lastKept + 1);
                lost.AddRange(unknown.Where(one => new RecordBatchView(one).MaxTimestamp >= keptBeforeMs).Select(one => (target, one)));
            }
        }

        return lost.ToLookup(one => one.Target, one => one.Batch);
    }

    /// <summary>The deliveries that their sender takes for written. The next leader sends an open one itself.</summary>
    private static List<(string Sender, Delivery Delivery)> ReadEnded(NodeStorage storage, PartitionId source, RecoveredGroup recovered)
    {
        List<(string Sender, Delivery Delivery)> ended = [];
        DeliveryStates states = ReplicaState.ReadParts(recovered.Checkpoint?.State ?? default).Deliveries;
        KeyHash hash = Instruction.HashOf(source.Topic);
        InFlightRecords? scheduled = Track(states);
        bool isCancelled = false; // True if no record of the schedule's open delivery is left.
        foreach (LogEntry entry in recovered.Entries)
        {
            if (entry.Kind == EntryKind.Batch && scheduled is not null) isCancelled |= CancelsAll(Read(entry), scheduled, hash);
            if (entry.Kind != EntryKind.Move) continue;
            DeliveryChange change = DeliveryChange.Read(Read(entry));
            bool isSchedule = change.Source == DeliveryChange.Schedule;
            bool isWanted = !change.Replaces && !(isSchedule && isCancelled);
            if (isWanted && states.Open.TryGetValue(change.Source, out Delivery? open)) ended.Add((change.Source, open));
            states = states.With(change);
            if (isSchedule) (scheduled, isCancelled) = (Track(states), false);
        }

        return ended;

        InFlightRecords? Track(DeliveryStates now) =>
            now.Open.TryGetValue(DeliveryChange.Schedule, out Delivery? delivery) ? new InFlightRecords(delivery, hash, readTo: 0) : null;

        byte[] Read(LogEntry stored)
        {
            BufferSlice payload = storage.Wal.Read(source, stored.Index);
            byte[] bytes = payload.Span.ToArray();
            payload.Release();
            return bytes;
        }
    }

    /// <summary>Applies a batch's cancellations, unless its transaction may be aborted. True if no record is left.</summary>
    private static bool CancelsAll(byte[] bytes, InFlightRecords scheduled, KeyHash hash)
    {
        RecordBatchView batch = new(bytes);
        if (batch.IsTransactional || batch.RecordCount == 0) return false;
        try
        {
            foreach (RecordView record in batch.BoundedRecords()) scheduled.ApplyRemovals(Instruction.Read(record, hash));
            return !scheduled.All.Any();
        }
        catch (Exception failure) when (UnreadableRecordsException.IsCause(failure))
        {
            return false; // One batch must not keep the last node of a cluster from starting.
        }
    }

    /// <summary>The last sequence of each producer in a partition.</summary>
    private static Dictionary<long, int> ReadLastSequences(NodeStorage storage, PartitionId target)
    {
        if (!storage.Recovered.TryGetValue(target, out RecoveredGroup? recovered)) return [];
        ProducerStates producers = new(int.MaxValue);
        ReplicaState.Read(recovered.Checkpoint?.State ?? default, producers);
        Dictionary<long, int> last = producers.Summaries().ToDictionary(one => one.ProducerId, one => one.LastSequence);
        CopiedLog.ForEachNewBatch(storage, target, recovered, (in RecordBatchView batch) => last[batch.ProducerId] = batch.LastSequence);
        return last;
    }

    private static long NewestTimestamp(NodeStorage storage, PartitionId target)
    {
        long newest = 0;
        if (!storage.Recovered.TryGetValue(target, out RecoveredGroup? found)) return newest;
        try
        {
            storage.ReadLog(target, log => newest = log.MaxTimestamp(log.NextOffset)?.TimestampMs ?? 0);
        }
        catch (StorageException damage) when (damage.IsConfirmedDamage)
        {
            // The WAL alone decides then, which at worst repeats a delivery.
        }

        CopiedLog.ForEachNewBatch(storage, target, found, (in RecordBatchView batch) => newest = Math.Max(newest, batch.MaxTimestamp));
        return newest;
    }

    private static bool IsKnown(Dictionary<long, int> lastSequences, byte[] bytes)
    {
        RecordBatchView batch = new(bytes);
        // 0 follows the highest sequence, so the shorter distance says which one is later.
        return lastSequences.TryGetValue(batch.ProducerId, out int last)
            && ProducerStates.SequenceAfter(last, -batch.BaseSequence) < int.MaxValue / 2;
    }
}
