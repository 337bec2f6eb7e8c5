using Chronik.Broker.Partitions;

namespace Chronik.Broker.Backup;

internal enum LaneState
{
    /// <summary>The lane has no job. The next scan asks it again.</summary>
    Idle,

    /// <summary>The lane has a job, and waits for a free transfer or for memory.</summary>
    Queued,

    Running,

    /// <summary>The last job has failed, and the lane waits before it tries again.</summary>
    BackingOff,
}

/// <summary>Jobs that run one after the other, such as those of one partition. Only the scheduler's thread uses a lane.</summary>
/// <param name="next">Returns the job that is due; null if none is. It does not block, and the job may never run.</param>
internal sealed class JobLane(Func<Job?> next)
{
    /// <summary>Null for work of the whole node.</summary>
    public Partition? Partition { get; init; }

    public LaneState State { get; set; }

    /// <summary>The timestamp at which the last job began or failed.</summary>
    public long Since { get; set; }

    public TimeSpan Backoff { get; set; }

    /// <summary>The failures since the last success.</summary>
    public int Failures { get; set; }

    public Job? NextJob() => next();
}
