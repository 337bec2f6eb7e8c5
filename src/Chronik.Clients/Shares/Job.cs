namespace Chronik.Clients;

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
    public ReadRecord Record => record;

    public int DeliveryCount => deliveryCount;

    public JobKey Key => new(topicId, record.Partition, record.Offset);

    public JobState State { get; set; }

    /// <summary>Null until the job has ended, or has used up its time.</summary>
    public JobAnswer? Answer { get; set; }

    /// <summary>The reader whose session has the lock; null if the lock is lost.</summary>
    public ShareLeaderReader? Holder { get; set; }

    public Deadline RenewAt { get; set; }

    public Deadline LockEnd { get; set; }

    /// <summary>When the member gives the job back, or forgets an answer that it could not send.</summary>
    public Deadline GiveUpAt { get; set; }

    /// <summary>The sum of the job's pauses.</summary>
    public TimeSpan PostponedFor { get; set; }
}
