using Chronik.Model;

namespace Chronik.Replication;

/// <summary>Neighbouring records of a partition.</summary>
internal interface IOffsetRange
{
    KafkaOffset First { get; }

    /// <summary>The offset after the last one.</summary>
    KafkaOffset Next { get; }
}

internal static class OffsetRanges
{
    /// <summary>How many ranges lie wholly before an offset. That is the index of its range, or else of the next one.</summary>
    /// <param name="ranges">In order, without overlaps.</param>
    public static int CountBefore<T>(this ReadOnlySpan<T> ranges, KafkaOffset offset) where T : IOffsetRange
    {
        int low = 0;
        int high = ranges.Length;
        while (low < high)
        {
            int middle = (low + high) / 2;
            if (ranges[middle].Next <= offset) low = middle + 1;
            else high = middle;
        }

        return low;
    }
}

/// <summary>Neighbouring records that are in the same state for a share group.</summary>
/// <param name="First">The first offset.</param>
/// <param name="Next">The offset after the last one.</param>
/// <param name="Deliveries">How often members got them; 0 for finished records, where it no longer matters.</param>
/// <param name="IsFinished">True if they were accepted or archived, and are never delivered again.</param>
internal readonly record struct ShareRange(KafkaOffset First, KafkaOffset Next, short Deliveries, bool IsFinished) : IOffsetRange
{
    /// <summary>Dead records are never delivered again, but are not finished until their letters are on their way.</summary>
    internal ShareDeath Death { get; init; }

    /// <summary>What the member said about the failure of dead records; null if it said nothing.</summary>
    internal string? Exception { get; init; }

    /// <summary>True if a member holds the records, and will go on with the next leader.</summary>
    internal bool IsLocked { get; init; }

    /// <summary>True if the range needs the extended format.</summary>
    internal bool IsExtended => IsLocked || Exception is not null;
}

/// <summary>Why records get a dead letter. The log has it in the byte that is 1 for finished records.</summary>
internal enum ShareDeath : byte
{
    None = 0,
    Rejected = 2,
    Exhausted = 3,
}
