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
    private const int RenewalsPerLock = 3;

    private CancellationTokenSource? _lockLost; // Without a timer, it needs no disposal.

    public ReadRecord Record => record;

    public int DeliveryCount => deliveryCount;

    public JobKey Key => new(topicId, record.Partition, record.Offset);

    public JobState State { get; set; }

    /// <summary>Null until the job has ended, or has used up its time.</summary>
    public JobAnswer? Answer { get; set; }

    /// <summary>Why the job has failed, for its dead letter.</summary>
    public string? Exception { get; set; }

    /// <summary>True once the answer was sent. A leader may have taken it, even if no response came.</summary>
    public bool IsAnswerSent { get; set; }

    /// <summary>Cancelled when another member may get the record.</summary>
    public CancellationToken LockLost => LockLostSource.Token;

    /// <summary>False once the member knows that no leader will take an answer.</summary>
    public bool HasLock { get; set; }

    /// <summary>True if the lock can go on with another connection or leader.</summary>
    public bool IsLockMovable { get; set; }

    /// <summary>The number of the delivery that gave the lock. It rises if the record comes again while the job runs.</summary>
    public int LockDelivery { get; set; }

    /// <summary>The reader that renews the lock and sends the answer; null if the lock is lost, or waits for the next reader.</summary>
    public ShareLeaderReader? Holder { get; set; }

    /// <summary>The reader whose leader last gave or renewed the lock. Closing its session would release the record.</summary>
    public ShareLeaderReader? ConfirmedBy { get; set; }

    /// <summary>True if the record was delivered again while the job ran.</summary>
    public bool HasComeAgain { get; set; }

    public Deadline RenewAt { get; set; }

    public Deadline LockEnd { get; set; }

    /// <summary>When the member gives the job back, or forgets an answer that it could not send.</summary>
    public Deadline GiveUpAt { get; set; }

    /// <summary>The sum of the job's pauses.</summary>
    public TimeSpan PostponedFor { get; set; }

    private CancellationTokenSource LockLostSource => LazyInitializer.EnsureInitialized(ref _lockLost, () => new());

    /// <summary>A job for the delivery that came while this one ran, with its lock.</summary>
    public Job ForNewDelivery() => new(topicId, record, LockDelivery)
    {
        HasLock = HasLock,
        IsLockMovable = IsLockMovable,
        LockDelivery = LockDelivery,
        Holder = Holder,
        ConfirmedBy = ConfirmedBy,
        RenewAt = RenewAt,
        LockEnd = LockEnd,
    };

    /// <summary>A leader has given or renewed the lock.</summary>
    public void ExtendLock(ShareLeaderReader reader, TimeSpan lockTime)
    {
        ConfirmedBy = reader;
        RenewAt = Deadline.In(lockTime / RenewalsPerLock);
        LockEnd = Deadline.In(lockTime);
    }

    /// <summary>The application's callbacks run on another thread, outside the queue's lock.</summary>
    public void Cancel() => _ = LockLostSource.CancelAsync();
}
