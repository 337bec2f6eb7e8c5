namespace Chronik.Client;

internal enum JobState
{
    Waiting,

    /// <summary>The application has asked to get the job again after a pause.</summary>
    Postponed,

    Running,

    Ended,
}

/// <summary>Identifies the record of a job.</summary>
internal readonly record struct JobKey(Guid Topic, int Partition, long Offset);

/// <summary>A record that a member of a share group has acquired. Only its <see cref="JobQueue"/> changes it.</summary>
internal sealed class Job(Guid topicId, ReadRecord record, int deliveryCount)
{
    private CancellationTokenSource? _lockLost; // Without a timer, it needs no disposal.

    public ReadRecord Record => record;

    public int DeliveryCount => deliveryCount;

    public JobKey Key => new(topicId, record.Partition, record.Offset);

    public JobState State { get; set; }

    /// <summary>Null until the job has ended, or has used up its time.</summary>
    public JobAnswer? Answer { get; set; }

    public bool IsGivenBack => Answer is JobAnswer.Release or JobAnswer.Return;

    /// <summary>Why the job has failed, for its dead letter.</summary>
    public string? Exception { get; set; }

    /// <summary>True once the answer was sent. A leader may have taken it, even if no response came.</summary>
    public bool IsAnswerSent { get; set; }

    /// <summary>Cancelled when another member may get the record.</summary>
    public CancellationToken LockLost => LockLostSource.Token;

    public JobLock Lock { get; private init; } = new();

    /// <summary>True if the record was delivered again while the job ran.</summary>
    public bool HasComeAgain { get; set; }

    /// <summary>True if the job must run alone. See <see cref="Suspects"/>.</summary>
    public bool IsSuspect { get; set; }

    /// <summary>When the member gives the job back, or forgets an answer that it could not send.</summary>
    public Deadline GiveUpAt { get; set; }

    /// <summary>The sum of the job's pauses.</summary>
    public TimeSpan PostponedFor { get; set; }

    private CancellationTokenSource LockLostSource => LazyInitializer.EnsureInitialized(ref _lockLost, () => new());

    /// <summary>A job for the delivery that came while this one ran, with a copy of its lock.</summary>
    public Job ForNewDelivery() => new(topicId, record, Lock.Delivery) { Lock = Lock with { } };

    /// <summary>The application's callbacks run on another thread, outside the queue's lock.</summary>
    public void Cancel() => _ = LockLostSource.CancelAsync();
}
