using Chronik.Admin;

namespace Chronik.WebConsole;

/// <param name="To">A position, as <c>chronik group reset --to</c> takes it.</param>
/// <param name="Topic">Null for all topics in which the group has offsets.</param>
/// <param name="Partition">Null for all partitions.</param>
/// <param name="Kind">consumer or share. A group that does not exist yet needs it, unless its settings tell.</param>
internal sealed record OffsetReset(string To, string? Topic = null, int? Partition = null, string? Kind = null);

/// <param name="Lag">Null if unknown, or if the group reads nothing.</param>
/// <param name="Topics">The topics that the group reads.</param>
/// <param name="MemberCount">How many members there are. The list may have fewer.</param>
/// <param name="Members">Those that wait or have no partition come first.</param>
/// <param name="Total">How many partitions there are on all pages.</param>
/// <param name="Rows">The partitions of this page.</param>
/// <param name="History">The lag since this user first asked this node about the group.</param>
/// <param name="May">The caller's permissions on the group.</param>
internal sealed record GroupAnswer(
    string Id, string Kind, string State, long? Lag, IReadOnlyList<string> Topics, IReadOnlyList<Finding> Findings, int MemberCount,
    IReadOnlyList<MemberSummary> Members, int Total, int Offset, IReadOnlyList<PartitionLag> Rows, IReadOnlyList<LagSample> History,
    IReadOnlyList<string> May)
{
    /// <summary>The same as in the list of groups; null if unknown.</summary>
    public LagCondition? Condition { get; init; }

    /// <summary>Null if no failure is known.</summary>
    public FailureMarks? Failures { get; init; }

    /// <summary>The age of the oldest unread record; null if unknown.</summary>
    public long? BehindSeconds { get; init; }

    /// <summary>Only for a share group; null if unknown.</summary>
    public JobCounts? Jobs { get; init; }

    /// <summary>The last rebalances; the newest comes first.</summary>
    public IReadOnlyList<RebalanceRow> Rebalances { get; init; } = [];
}

/// <summary>A group in one partition. Figures are null if unknown.</summary>
/// <param name="Client">The client that reads the partition now.</param>
/// <param name="BehindSeconds">The age of the oldest unread record; 0 if there is none.</param>
/// <param name="Jobs">Only for a share group.</param>
internal sealed record PartitionLag(
    string Topic, int Partition, long? Committed, long? End, long? Lag, string? Client, long? BehindSeconds, JobCounts? Jobs)
{
    /// <summary>Only for a share group with order; null if no record waits for another.</summary>
    public BlockingJob? Blocking { get; init; }
}

/// <param name="Reads">Its partitions in short, such as "orders 0–2, 5"; empty if it has none.</param>
/// <param name="Lag">The lag of these partitions; null if unknown.</param>
/// <param name="WaitsFor">During a rebalance: the members that it waits for.</param>
internal sealed record MemberSummary(string Id, string Client, string Host, string Reads, long? Lag, IReadOnlyList<string> WaitsFor);

/// <summary>A fact about a group that explains its lag.</summary>
/// <param name="Level">good, note, warn or bad.</param>
/// <param name="Advice">What to do; null if nothing.</param>
internal sealed record Finding(string Level, string Text, string? Advice = null)
{
    /// <summary>The topic whose dead letters show the cause; null for other findings.</summary>
    public string? LetterTopic { get; init; }
}

/// <param name="Time">In milliseconds since 1970.</param>
/// <param name="Lag">Null if it was unknown.</param>
/// <param name="End">The sum of the ends of the group's partitions; null if it was unknown.</param>
internal sealed record LagSample(long Time, long? Lag, long? End);
