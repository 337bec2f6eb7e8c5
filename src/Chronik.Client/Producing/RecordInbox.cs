namespace Chronik.Client;

/// <summary>Hands records from many senders to the loop of one <see cref="TopicWriter"/>. Thread-safe.</summary>
internal sealed class RecordInbox
{
    private readonly Lock _lock = new();
    private readonly Queue<PendingRecord> _records = new();
    private readonly Signal _arrived = new();
    private readonly Signal _answered = new();
    private bool _hasUnanswered;
    private bool _isClosed;

    /// <summary>Returns false after <see cref="Close"/>.</summary>
    public bool TryAdd(PendingRecord record)
    {
        lock (_lock)
        {
            if (_isClosed) return false;
            _records.Enqueue(record);
            _hasUnanswered = true;
            _arrived.Set();
            return true;
        }
    }

    public void MoveTo(Queue<PendingRecord> target)
    {
        lock (_lock)
        {
            while (_records.TryDequeue(out PendingRecord? record)) target.Enqueue(record);
        }
    }

    /// <summary>Completes when there is a record, or the inbox is closed.</summary>
    /// <param name="isWriterIdle">Whether all records that have left the inbox have their answers.</param>
    public Task WaitAsync(bool isWriterIdle)
    {
        lock (_lock)
        {
            if (_records.Count > 0 || _isClosed) return Task.CompletedTask;
            _hasUnanswered = !isWriterIdle;
            if (isWriterIdle) _answered.Set();
            return _arrived.Next;
        }
    }

    /// <summary>Completes when all records have their answers, or the inbox is closed.</summary>
    public Task WaitForAnswersAsync()
    {
        lock (_lock) return _hasUnanswered && !_isClosed ? _answered.Next : Task.CompletedTask;
    }

    public void Close()
    {
        lock (_lock)
        {
            _isClosed = true;
            _arrived.Set();
            _answered.Set();
        }
    }
}
