using Chronik.Protocol.Messages;

namespace Chronik.Admin;

/// <summary>The records of a share group by their state, in one partition or in several. The first four add up to the lag.</summary>
/// <param name="Running">A member holds them.</param>
/// <param name="Retrying">A delivery has failed, and the next one has not begun.</param>
/// <param name="AwaitingLetter">They have failed for good, and their dead letters are not written yet.</param>
/// <param name="Dropped">Given up without a dead letter or deleted unfinished, since the group began or was reset.</param>
/// <param name="LastDropMs">In milliseconds since 1970; null if no record was dropped.</param>
internal sealed record JobCounts(long Waiting, long Running, long Retrying, long AwaitingLetter, long Dropped, long? LastDropMs)
{
    /// <summary>True if some partitions are not counted. Each number then means "at least".</summary>
    public bool IsPartial { get; init; }

    /// <summary>Null without a leader, and from Apache Kafka, which does not count.</summary>
    public static JobCounts? Of(DescribeShareGroupOffsetsResponse.DescribeShareGroupOffsetsResponsePartition answer)
    {
        if (answer is not { ErrorCode: 0, Lag: >= 0, Running: >= 0 }) return null;

        // The leader reads the lag a moment after the counts. Running records may finish in between.
        long waiting = Math.Max(0, answer.Lag - answer.Running - answer.Retrying - answer.AwaitingLetter);
        long? lastDropMs = answer.Dropped > 0 ? answer.LastDropMs : null;
        return new(waiting, answer.Running, answer.Retrying, answer.AwaitingLetter, answer.Dropped, lastDropMs);
    }

    /// <summary>Null if no part is known. An unknown part does not hide the drops of the others.</summary>
    public static JobCounts? Sum(IEnumerable<JobCounts?> parts)
    {
        JobCounts?[] all = [.. parts];
        JobCounts[] known = [.. all.OfType<JobCounts>()];
        if (known.Length == 0) return null;
        return new(
            known.Sum(one => one.Waiting), known.Sum(one => one.Running), known.Sum(one => one.Retrying),
            known.Sum(one => one.AwaitingLetter), known.Sum(one => one.Dropped), known.Max(one => one.LastDropMs))
        {
            IsPartial = all.Any(one => one is null || one.IsPartial),
        };
    }
}
