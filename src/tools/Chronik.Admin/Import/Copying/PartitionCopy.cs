using Chronik.Client;
using Chronik.Model;

namespace Chronik.Admin;

/// <summary>Offsets that the source has deleted before they were copied.</summary>
/// <param name="Next">The offset after the last one.</param>
internal sealed record MissedOffsets(long First, long Next)
{
    public override string ToString() => $"the source has deleted the offsets {First} to {Next - 1} before they were copied";
}

/// <summary>A partition's offsets in both clusters, and its last failure. One task changes them; others may read them.</summary>
internal sealed class PartitionCopy(ImportRoute route)
{
    private static readonly TimeSpan FirstBackoff = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan LongestBackoff = 16 * FirstBackoff;
    private static readonly TimeSpan LongTransaction = TimeSpan.FromSeconds(10);

    private int _failures; // In a row, before the current attempt.
    public ImportRoute Route => route;

    public TopicPartition Name => route.Name;

    public long SourceStart { get; set; }

    /// <summary>Where the source's first open transaction begins, or else its end.</summary>
    public long SourceStableEnd { get; set; }

    public long SourceEnd { get; set; }

    public long Start { get; set; }

    public long End { get; set; }

    /// <summary>The copy follows the source's deletions only up to this offset. The importer raises it, and the lane reads it.</summary>
    public long DeletableTo { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    /// <summary>The next offset to fetch. It is beyond <see cref="End"/> while the offsets in between have nothing to copy.</summary>
    public long Position { get; set; }

    /// <summary>The offsets that can be copied now.</summary>
    public long Lag => Math.Max(0, SourceStableEnd - Math.Max(Position, SourceStart));

    /// <summary>The offsets behind the source's first open transaction, which cannot be copied yet.</summary>
    public long HeldOffsets => SourceEnd - SourceStableEnd;

    /// <summary>When <see cref="SourceStableEnd"/> will have stood still for longer than an ordinary transaction lasts.</summary>
    public Deadline LongTransactionAt { get; private set; } = Deadline.Never;

    /// <summary>While it is set, the lane leaves the partition alone, and <see cref="MissedRecords"/> decides.</summary>
    public MissedOffsets? Missed { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    /// <summary>True if a check could not compare the copy's last record, because the source's compaction has removed it.</summary>
    public bool IsLastRecordGone { get; set; }

    /// <summary>True if a check has left out the partition's records, because a quota has paused it for too long.</summary>
    public bool IsCheckCutShort { get; set; }

    /// <summary>When the copy was seen to be empty, in milliseconds since 1970; 0 if it never was.</summary>
    public long EmptyAtMs { get; set; }

    /// <summary>The copy has all that could be copied at this time, in milliseconds since 1970; 0 if it has never caught up.</summary>
    public long CaughtUpAtMs { get; set; }

    /// <summary>True if the leader here has told a check that it misses an importer.</summary>
    public bool IsAbandoned { get; set; }

    /// <summary>When the leader here must hear again that the partition has an importer.</summary>
    public Deadline ReportAt { get; set; }

    /// <summary>True from a successful <see cref="CopyCheck"/> until the next failure.</summary>
    public bool IsChecked { get; set; }

    /// <summary>Why the current attempt has failed; null if it has not. A later attempt may succeed.</summary>
    public string? Problem { get; private set; }

    /// <summary>The pause after a failure. It grows, because each refused attempt fetches a whole batch from the source again.</summary>
    public TimeSpan Backoff => ExponentialBackoff.After(_failures + 1, FirstBackoff, LongestBackoff);

    public Deadline RetryAt { get; private set; }

    /// <summary>Why the copy cannot go on; null if it can.</summary>
    public string? StopReason { get; private set; }

    public bool IsHealthy => Problem is null && StopReason is null;

    /// <summary>The round of its lane in which the partition last got records.</summary>
    public long ServedInRound { get; set; }

    public void SetSourceEnds(long stableEnd, long end)
    {
        if (stableEnd == end) LongTransactionAt = Deadline.Never;
        else if (stableEnd != SourceStableEnd || LongTransactionAt == Deadline.Never) LongTransactionAt = Deadline.In(LongTransaction);
        (SourceStableEnd, SourceEnd) = (stableEnd, end);
    }

    public void Fail(string problem)
    {
        Problem = problem;
        IsChecked = false;
        RetryAt = Deadline.In(Backoff);
    }

    public void BeginAttempt()
    {
        _failures = Problem is null ? 0 : _failures + 1;
        Problem = null;
    }

    public void Stop(string reason) => StopReason = $"partition {Name.Partition}: {reason}";
}
