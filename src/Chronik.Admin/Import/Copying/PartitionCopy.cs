using Chronik.Client;
using Chronik.Model;

namespace Chronik.Admin;

/// <summary>A partition's offsets in both clusters, and its last failure. One task changes them; others may read them.</summary>
internal sealed class PartitionCopy(ImportRoute route)
{
    private static readonly TimeSpan FirstBackoff = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan LongestBackoff = 16 * FirstBackoff;

    public ImportRoute Route => route;

    public TopicPartition Name => route.Name;

    public long SourceStart { get; set; }

    /// <summary>Where the source's first open transaction begins, or else its end.</summary>
    public long SourceStableEnd { get; set; }

    public long SourceEnd { get; set; }

    public long Start { get; set; }

    public long End { get; set; }

    /// <summary>The next offset to fetch. It is beyond <see cref="End"/> while the offsets in between have nothing to copy.</summary>
    public long Position { get; set; }

    /// <summary>The offsets that can be copied now.</summary>
    public long Lag => Math.Max(0, SourceStableEnd - Math.Max(Position, SourceStart));

    /// <summary>True from a successful <see cref="CopyCheck"/> until the next failure.</summary>
    public bool IsChecked { get; set; }

    /// <summary>Why the current attempt has failed; null if it has not. A later attempt may succeed.</summary>
    public string? Problem { get; private set; }

    /// <summary>The pause after a failure. It grows, because each refused attempt fetches a whole batch from the source again.</summary>
    public TimeSpan Backoff { get; private set; } = FirstBackoff;

    public Deadline RetryAt { get; private set; }

    /// <summary>Why the copy cannot go on; null if it can.</summary>
    public string? StopReason { get; private set; }

    public bool IsHealthy => Problem is null && StopReason is null;

    /// <summary>The round of its lane in which the partition last got records.</summary>
    public long ServedInRound { get; set; }

    public void Fail(string problem)
    {
        Problem = problem;
        IsChecked = false;
        RetryAt = Deadline.In(Backoff);
    }

    public void BeginAttempt()
    {
        if (Problem is null) Backoff = FirstBackoff;
        else if (Backoff < LongestBackoff) Backoff *= 2;
        Problem = null;
    }

    public void Stop(string reason) => StopReason = $"partition {Name.Partition}: {reason}";
}
