namespace Chronik.Client;

/// <summary>
/// The records of a <see cref="TopicWriter"/> that have left its inbox, and have no answer yet. A record is unassigned until its topic is
/// known, and then waits in the queue of its partition.
/// </summary>
internal sealed class WaitingRecords(string topic, WriteOptions options, TopicHealth health)
{
    private readonly Dictionary<int, PartitionQueue> _partitions = [];
    private readonly Queue<PendingRecord> _newcomers = new(); // They may have come during a lookup, whose result must not refuse them.
    private Queue<PendingRecord> _unassigned = new();
    private uint _roundRobin; // Chooses the partition of records without a key.

    public bool IsEmpty => _unassigned.Count + _partitions.Count == 0;

    public bool NeedSettings => _unassigned.Any(record => record.NeedsSettings);

    /// <summary>Takes the records for the next lookup or request.</summary>
    public void TakeFrom(RecordInbox inbox)
    {
        int before = _unassigned.Count;
        while (_newcomers.TryDequeue(out PendingRecord? record)) _unassigned.Enqueue(record);
        inbox.MoveTo(_unassigned);
        health.OnRecordsArrived(_unassigned.Count - before);
    }

    /// <summary>Takes records only to fail or drop them. All else waits for <see cref="TakeFrom"/>.</summary>
    public void WatchOver(RecordInbox inbox) => inbox.MoveTo(_newcomers);

    public bool Fit(TopicInfo known) => _unassigned.All(record => record.WhyUnfit(known) is null);

    /// <summary>Gives each record its partition, and moves the oldest ones into the producer's batches.</summary>
    public void FillBatches(IdempotentProducer producer)
    {
        TopicInfo known = producer.Topic;
        int keyless = (int)(_roundRobin % (uint)known.PartitionCount);
        while (_unassigned.TryDequeue(out PendingRecord? next))
        {
            if (next.WhyUnfit(known) is { } problem) next.Fail(new(WriteFailureKind.Refused, problem));
            else QueueOf(next.ChoosePartition(options, known) ?? keyless).Add(next);
        }

        ChangeEach(partition => partition.FillBatch(producer));
    }

    /// <summary>Lets the next records without a key go to another partition.</summary>
    public void OnRequestSent() => _roundRobin++;

    /// <returns>The queue of the result's partition.</returns>
    public PartitionQueue Settle(BatchResult result)
    {
        PartitionQueue partition = _partitions[result.Partition];
        partition.OnBatchResult(result);
        if (partition.IsEmpty) _partitions.Remove(result.Partition);
        return partition;
    }

    /// <inheritdoc cref="PartitionQueue.FailOverdue"/>
    public void FailOverdue(WriteFailure? outage, IdempotentProducer? idleProducer)
    {
        ChangeEach(partition => partition.FailOverdue(outage, idleProducer));
        if (outage is null) return;
        foreach (Queue<PendingRecord> queue in (ReadOnlySpan<Queue<PendingRecord>>)[_unassigned, _newcomers])
        {
            if (queue.TryPeek(out PendingRecord? oldest) && oldest.IsOlderThan(ClientHealth.RetryGracePeriod))
                health.OnUnusable(partition: null, outage);
            while (queue.TryPeek(out oldest) && oldest.IsOlderThan(options.DeliveryTimeout)) queue.Dequeue().Fail(outage);
        }
    }

    public void DropCancelled()
    {
        _newcomers.DropCancelled(topic);
        _unassigned.DropCancelled(topic);
        ChangeEach(partition => partition.DropCancelled());
    }

    /// <summary>Takes all records out of their partitions. Those that may be written fail.</summary>
    public void Unassign(IdempotentProducer? producer, WriteFailure failure)
    {
        if (producer is null) return;
        _unassigned = new([.. _partitions.Values.SelectMany(partition => partition.TakeUnwritten(producer, failure)), .. _unassigned]);
        _partitions.Clear();
    }

    public void FailAll(IdempotentProducer? producer, WriteFailure failure)
    {
        Unassign(producer, failure);
        while (_unassigned.TryDequeue(out PendingRecord? record)) record.Fail(failure);
    }

    private void ChangeEach(Action<PartitionQueue> change)
    {
        foreach ((int number, PartitionQueue partition) in _partitions)
        {
            change(partition);
            if (partition.IsEmpty) _partitions.Remove(number);
        }
    }

    private PartitionQueue QueueOf(int partition)
    {
        if (_partitions.TryGetValue(partition, out PartitionQueue? queue)) return queue;
        queue = new(topic, partition, options.DeliveryTimeout, health);
        _partitions[partition] = queue;
        return queue;
    }
}

internal static class RecordQueues
{
    /// <summary>Fails and removes the cancelled records. The remaining records keep their order.</summary>
    public static void DropCancelled(this Queue<PendingRecord> records, string topic)
    {
        for (int left = records.Count; left > 0; left--)
        {
            PendingRecord record = records.Dequeue();
            if (record.IsCancelled) record.Fail(WriteFailure.Cancelled(topic));
            else records.Enqueue(record);
        }
    }
}
