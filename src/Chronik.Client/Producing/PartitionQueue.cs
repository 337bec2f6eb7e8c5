using System.Diagnostics;

namespace Chronik.Client;

/// <summary>
/// A producer's records for one partition, in order. A broker refuses a whole batch for one bad record. The others are then sent again,
/// in smaller batches until the bad one is found.
/// </summary>
/// <remarks>From oldest to newest, the records are in the batch in flight, requeued after a refusal, or waiting.</remarks>
/// <param name="timeout">The time of each record, from its arrival or the last progress. So a backlog that shrinks fails no record.</param>
internal sealed class PartitionQueue(string topic, int partition, TimeSpan timeout, TopicHealth health)
{
    private const int RecordsMax = 1 << 20;
    private const int BatchesPerTimeout = 10;

    private readonly List<PendingRecord> _batch = [];
    private readonly Stack<PendingRecord> _requeued = new(); // These come before the waiting ones.
    private readonly Queue<PendingRecord> _waiting = new();
    private int _batchRecordsMax = RecordsMax;
    private bool _requeuedMayBeWritten; // True if an attempt before the refusal may have written the requeued records.
    private long _progressAt;
    private long? _failingSince;
    private WriteFailure? _lastFailure; // Null unless the last attempt has met a temporary problem.

    public bool IsEmpty => _batch.Count + _requeued.Count + _waiting.Count == 0;

    /// <summary>How long the batch has been retried.</summary>
    public TimeSpan FailingFor => _failingSince is { } since ? Stopwatch.GetElapsedTime(since) : TimeSpan.Zero;

    /// <summary>True if retries have lasted for longer than a slow election.</summary>
    public bool IsStuck => FailingFor > ClientHealth.RetryGracePeriod;

    public void Add(PendingRecord record) => _waiting.Enqueue(record);

    /// <summary>Moves records into the producer's batch.</summary>
    public void FillBatch(IdempotentProducer producer)
    {
        while (_batch.Count < _batchRecordsMax && (_requeued.TryPeek(out PendingRecord? next) || _waiting.TryPeek(out next)))
        {
            if (next.IsCancelled) TakeNext().Fail(WriteFailure.Cancelled(topic));
            else if (!IsTooYoungForBatch(next) && producer.TryAdd(partition, next.Record, next.ArrivedAt)) _batch.Add(TakeNext());
            else return;
        }
    }

    /// <summary>Takes the result of sending the batch. Unless the producer retries, confirms, requeues or fails each record.</summary>
    public void OnBatchResult(BatchResult result)
    {
        if (result.Outcome == BatchOutcome.Retrying)
        {
            _lastFailure = new(WriteFailureKind.TimedOut, ProblemOf(result)) { Error = result.Error };
            _failingSince ??= Stopwatch.GetTimestamp();
            if (IsStuck) health.OnStuck(partition, _lastFailure.Problem);
            return;
        }

        (_failingSince, _lastFailure, _progressAt) = (null, null, Stopwatch.GetTimestamp());
        if (result.Outcome == BatchOutcome.Written) Confirm(result.Offset);
        else if (result is { IsAboutRecords: true, MayResend: true, Count: > 1 }) RequeueGoodRecords(result);
        else FailBatch(result);
        _batch.Clear();
    }

    /// <summary>If writes fail, fails the records whose time is over.</summary>
    /// <param name="outage">Why the whole topic cannot be written; null if it can.</param>
    /// <param name="idleProducer">Null while it sends. The batch then gets the result of that attempt.</param>
    public void FailOverdue(WriteFailure? outage, IdempotentProducer? idleProducer)
    {
        if ((outage ?? _lastFailure) is not { } failure) return;
        if (idleProducer is not null && _batch is [var oldest, ..] && IsOverdue(oldest))
        {
            health.OnStuck(partition, failure.Problem);
            AbandonBatch(idleProducer, failure);
        }

        while (_requeued.TryPeek(out PendingRecord? next) && IsOverdue(next)) FailRequeued(failure);
        while (_waiting.TryPeek(out PendingRecord? next) && IsOverdue(next)) _waiting.Dequeue().Fail(failure);
    }

    public void DropCancelled() => _waiting.DropCancelled(topic);

    /// <summary>Empties the queue. Fails the records that may be written, and returns the others, oldest first.</summary>
    public List<PendingRecord> TakeUnwritten(IdempotentProducer producer, WriteFailure failure)
    {
        bool isInDoubt = producer.Abandon(partition) || _requeuedMayBeWritten;
        List<PendingRecord> begun = [.. _batch, .. _requeued];
        if (isInDoubt) begun.ForEach(record => record.Fail(failure with { MayBeWritten = true }));
        List<PendingRecord> unwritten = isInDoubt ? [.. _waiting] : [.. begun, .. _waiting];
        _batch.Clear();
        _requeued.Clear();
        _waiting.Clear();
        return unwritten;
    }

    private long StartOf(PendingRecord record) => Math.Max(record.ArrivedAt, _progressAt);

    private bool IsOverdue(PendingRecord record) => Stopwatch.GetElapsedTime(StartOf(record)) > timeout;

    // A batch fails with its oldest record, and would take much of a young record's time.
    private bool IsTooYoungForBatch(PendingRecord record) => _lastFailure is not null && _batch is [var oldest, ..]
        && Stopwatch.GetElapsedTime(StartOf(oldest), StartOf(record)) > timeout / BatchesPerTimeout;

    private void AbandonBatch(IdempotentProducer producer, WriteFailure failure)
    {
        WriteFailure ofBatch = failure with { MayBeWritten = producer.Abandon(partition) };
        _batch.ForEach(record => record.Fail(ofBatch));
        _batch.Clear();
        while (_requeuedMayBeWritten && _requeued.Count > 0) FailRequeued(failure); // The next epoch could write them twice.
    }

    private void FailRequeued(WriteFailure failure) => _requeued.Pop().Fail(failure with { MayBeWritten = _requeuedMayBeWritten });

    private PendingRecord TakeNext() => _requeued.Count > 0 ? _requeued.Pop() : _waiting.Dequeue();

    /// <summary>Confirms the batch's records, and lets batches grow again. A negative offset means that the offset is unknown.</summary>
    private void Confirm(long offset)
    {
        _requeuedMayBeWritten = false;
        health.OnWritten(partition);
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
        while (_requeued.Count > 0) FailRequeued(FailureOf(result));
    }

    private void Fail(List<PendingRecord> records, BatchResult result)
    {
        WriteFailure failure = FailureOf(result) with { Conflict = records.Count == 1 ? result.Conflict : null };
        if (!result.IsAboutRecords) health.OnUnusable(partition, failure);
        foreach (PendingRecord record in records) record.Fail(failure);
    }

    private WriteFailure FailureOf(BatchResult result) =>
        new(WriteFailureKind.Refused, ProblemOf(result)) { Error = result.Error, MayBeWritten = result.WasSentBefore };

    private string ProblemOf(BatchResult result)
    {
        string? cause = result.IsConnectionLost ? result.Message : $"{result.Error}. {result.Message}".TrimEnd();
        return $"{topic}-{partition}: {cause}";
    }
}
