using System.Diagnostics;

namespace Chronik.Client;

/// <summary>
/// A producer's records for one partition, in order. A broker refuses a whole batch for one bad record. The others are then sent again,
/// in smaller batches until the bad one is found.
/// </summary>
/// <remarks>From oldest to newest, the records are in the batch in flight, requeued after a refusal, or waiting.</remarks>
internal sealed class PartitionQueue(string topic, int partition, ClientHealth health)
{
    private const int RecordsMax = 1 << 20;

    private readonly List<PendingRecord> _batch = [];
    private readonly Stack<PendingRecord> _requeued = new(); // These come before the waiting ones.
    private readonly Queue<PendingRecord> _waiting = new();
    private int _batchRecordsMax = RecordsMax;
    private bool _requeuedMayBeWritten; // True if an attempt before the refusal may have written the requeued records.
    private long? _failingSince;

    public bool IsEmpty => _batch.Count + _requeued.Count + _waiting.Count == 0;

    /// <summary>How long the batch has been retried.</summary>
    public TimeSpan FailingFor => _failingSince is { } since ? Stopwatch.GetElapsedTime(since) : TimeSpan.Zero;

    /// <summary>True if retries have lasted for longer than a slow election.</summary>
    public bool IsStuck => FailingFor > ClientHealth.RetryGracePeriod;

    public IEnumerable<PendingRecord> All => _batch.Concat(_requeued).Concat(_waiting);

    public void Add(PendingRecord record) => _waiting.Enqueue(record);

    /// <summary>Moves records into the producer's batch.</summary>
    public void FillBatch(IdempotentProducer producer)
    {
        while (_batch.Count < _batchRecordsMax && (_requeued.TryPeek(out PendingRecord? next) || _waiting.TryPeek(out next)))
        {
            if (next.IsCancelled) TakeNext().Fail(new(WriteFailureKind.Refused, $"{topic}: the sender has cancelled the record"));
            else if (producer.TryAdd(partition, next.Record, next.ArrivedAt)) _batch.Add(TakeNext());
            else return;
        }
    }

    /// <summary>Takes the result of sending the batch. Unless the producer retries, confirms, requeues or fails each record.</summary>
    public void OnBatchResult(BatchResult result)
    {
        if (result.Outcome == BatchOutcome.Retrying)
        {
            _failingSince ??= Stopwatch.GetTimestamp();
            if (IsStuck) health.OnWriteFailed(topic, partition, ProblemOf(result));
            return;
        }

        _failingSince = null;
        if (result.Outcome == BatchOutcome.Written) Confirm(result.Offset);
        else if (result is { IsAboutRecords: true, MayResend: true, Count: > 1 }) RequeueGoodRecords(result);
        else FailBatch(result);
        _batch.Clear();
    }

    /// <summary>Fails all records. The queue must not be used again.</summary>
    public void FailAll(WriteFailure failure)
    {
        WriteFailure inDoubt = failure with { MayBeWritten = true };
        foreach (PendingRecord record in _batch.Concat(_requeued)) record.Fail(inDoubt);
        foreach (PendingRecord record in _waiting) record.Fail(failure);
    }

    private PendingRecord TakeNext() => _requeued.Count > 0 ? _requeued.Pop() : _waiting.Dequeue();

    /// <summary>Confirms the batch's records, and lets batches grow again. A negative offset means that the offset is unknown.</summary>
    private void Confirm(long offset)
    {
        _requeuedMayBeWritten = false;
        health.OnWritten(topic, partition);
        for (int i = 0; i < _batch.Count; i++) _batch[i].Confirm(partition, offset < 0 ? -1 : offset + i);
        _batchRecordsMax = Math.Min(RecordsMax, 2 * _batchRecordsMax);
    }

    /// <summary>
    /// Fails the bad record if the broker has named it, and requeues the others. Halves the batch size to narrow down a bad record that is
    /// still among them.
    /// </summary>
    private void RequeueGoodRecords(BatchResult result)
    {
        _requeuedMayBeWritten = result.WasSentBefore;
        _batchRecordsMax = _batch.Count / 2;
        for (int i = _batch.Count - 1; i >= 0; i--)
        {
            if (i == result.BadRecord && !ConflictsWithinBatch(i, result)) Fail([_batch[i]], result);
            else _requeued.Push(_batch[i]);
        }
    }

    /// <summary>The version that has caused such a conflict is not written yet, and may never be. So the record is sent again.</summary>
    private bool ConflictsWithinBatch(int index, BatchResult result) =>
        result.Conflict is not null && _batch.Take(index).Any(_batch[index].HasSameKey);

    private void FailBatch(BatchResult result)
    {
        Fail(_batch, result);

        // Requeued records that may be in the log already fail, too, if sending them again could duplicate them.
        if (!_requeuedMayBeWritten || result.MayResend) return;
        WriteFailure inDoubt = FailureOf(result) with { MayBeWritten = true };
        while (_requeued.TryPop(out PendingRecord? record)) record.Fail(inDoubt);
    }

    private void Fail(List<PendingRecord> records, BatchResult result)
    {
        WriteFailure failure = FailureOf(result) with { Conflict = records.Count == 1 ? result.Conflict : null };
        if (!result.IsAboutRecords) health.OnWriteFailed(topic, partition, failure.Problem);
        foreach (PendingRecord record in records) record.Fail(failure);
    }

    private WriteFailure FailureOf(BatchResult result) =>
        new(result.Outcome == BatchOutcome.Refused ? WriteFailureKind.Refused : WriteFailureKind.TimedOut, ProblemOf(result))
        {
            Error = result.Error,
            MayBeWritten = result.MayBeWritten || result.WasSentBefore,
        };

    private string ProblemOf(BatchResult result)
    {
        string? cause = result.IsConnectionLost ? result.Message : $"{result.Error}. {result.Message}".TrimEnd();
        return $"{topic}-{partition}: {cause}";
    }
}
