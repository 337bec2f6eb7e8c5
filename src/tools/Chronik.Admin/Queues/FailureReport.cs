namespace Chronik.Admin;

/// <summary>
/// The deliveries that are blocked, and the open dead letters: those that nobody has resent or dismissed. The largest counts come first.
/// </summary>
/// <param name="More">How many rows are left out of the lists.</param>
/// <param name="IsIncomplete">True if a node did not answer, or if some letters are not counted yet.</param>
internal sealed record FailureReport(
    IReadOnlyList<BlockedDelivery> Blocked, IReadOnlyList<FailedRecords> Letters, int More, bool IsIncomplete)
{
    /// <summary>The groups that have recently dropped records.</summary>
    public IReadOnlyList<DropWarning>? Dropped { get; init; }

    /// <summary>The groups for which topics keep records beyond their retention.</summary>
    public IReadOnlyList<HeldRecords>? Held { get; init; }

    /// <summary>All that the caller may see, also those of nodes and groups; the serious ones first.</summary>
    public IReadOnlyList<Problem>? Problems { get; init; }

    /// <summary>Adds problems. A report without a list gets those of its queues, too.</summary>
    public FailureReport With(IEnumerable<Problem> further) =>
        this with { Problems = [.. further.Concat(Problems ?? QueueProblems.Of(this)).OrderBy(problem => problem.Level != Problem.Bad)] };
}

/// <param name="Topic">The topic in which the records wait.</param>
/// <param name="Group">The group whose dead letters cannot be written; null for a schedule.</param>
/// <param name="Waiting">The records that wait in the blocked partitions, also those that are not due.</param>
/// <param name="Cause">Why one of the partitions is blocked; null if the caller lacks the permission Read on the topic.</param>
internal sealed record BlockedDelivery(string Topic, string? Group = null, long Waiting = 0, string? Cause = null);

/// <summary>The records of a topic that have outlasted its default retention, because a group has not finished them.</summary>
/// <param name="Group">A share group, or chronik.letters.TOPIC for the open letters of that topic.</param>
/// <param name="Bytes">Their size on the leaders.</param>
internal sealed record HeldRecords(string Topic, string Group, long Bytes);

/// <summary>The open letters of one group in one topic for dead letters.</summary>
/// <param name="Group">Null for letters that name no group.</param>
/// <param name="IsPartial">True if there may be more.</param>
/// <param name="Doubt">Null if the count has only open letters. Otherwise, the reason why it may include handled ones.</param>
internal sealed record FailedRecords(string Topic, string? Group, long Count, bool IsPartial, string? Doubt)
{
    public string InWords() => $"{(IsPartial ? "at least " : "")}{Words.Count(Count, "open dead letter")} in {Topic}";
}
