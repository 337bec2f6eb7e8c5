using Chronik.Admin;

namespace Chronik.WebConsole;

/// <summary>Some of a node's groups, and the number of all of them.</summary>
internal sealed record GroupList(int Total, IReadOnlyList<GroupReport> Groups)
{
    /// <summary>The last id, if more groups follow.</summary>
    public string? Next { get; init; }

    /// <summary>How many coordinators have listed their groups.</summary>
    public int Coordinators { get; init; }
}

/// <param name="State">The state, such as Stable.</param>
/// <param name="Members">How many members the group has; null if unknown.</param>
/// <param name="Coordinator">The node that coordinates the group.</param>
/// <param name="Lag">Records after the group's committed offsets, in all partitions; null if unknown.</param>
/// <param name="Worst">The partition with the largest lag.</param>
/// <param name="WorstLag">The lag in that partition.</param>
/// <param name="Partitions">How many partitions have a committed offset.</param>
internal sealed record GroupReport(
    string Id, string State, int? Members, int Coordinator, long? Lag, string? Worst, long WorstLag, int Partitions)
{
    /// <summary>classic, consumer, share or streams.</summary>
    public string? Kind { get; init; }

    /// <summary>The topics that the group reads.</summary>
    public IReadOnlyList<TopicLag> Topics { get; init; } = [];

    /// <summary>Null if unknown.</summary>
    public LagCondition? Condition { get; init; }

    /// <summary>Why the group is in this condition; null if it is fine.</summary>
    public string? Reason { get; init; }

    /// <summary>What to do; null if nothing.</summary>
    public string? Advice { get; init; }

    /// <summary>The next command; null if there is none but <c>chronik group describe</c>.</summary>
    public string? Command { get; init; }

    /// <summary>How many rebalances the last 6 minutes had; null for none.</summary>
    public int? RecentRebalances { get; init; }

    /// <summary>While the group rebalances again and again: the last change of the client that causes most of it.</summary>
    public RebalanceRow? Storm { get; init; }

    /// <summary>The age of the oldest unread record, among the partitions that lag most or stand still; null if unknown.</summary>
    public long? BehindSeconds { get; init; }

    /// <summary>Null if no failure is known.</summary>
    public FailureMarks? Failures { get; init; }

    public IEnumerable<DropWarning> DropWarnings(DateTimeOffset now) =>
        Topics.Select(topic => DropWarning.Of(Id, topic.Topic, topic.Jobs, now)).OfType<DropWarning>();

    /// <summary>The same group with these topics, and with the sums of their figures.</summary>
    public GroupReport With(IReadOnlyList<TopicLag> topics)
    {
        TopicLag? worst = topics.MaxBy(topic => topic.WorstLag);
        return this with
        {
            Topics = topics,
            Lag = worst is null || topics.Any(topic => topic.Lag is null) ? null : topics.Sum(topic => topic.Lag),
            Worst = worst is null ? null : $"{worst.Topic}-{worst.Worst}",
            WorstLag = worst?.WorstLag ?? 0,
            Partitions = topics.Sum(topic => topic.Partitions),
        };
    }
}

/// <summary>A group's lag in one topic. The figures mean the same as those of the whole group.</summary>
internal sealed record TopicLag(string Topic, long? Lag, int Worst, long WorstLag, int Partitions)
{
    /// <summary>Only between nodes: the few partitions by which the group is judged; null without lag.</summary>
    public IReadOnlyList<LagPlace>? Places { get; init; }

    /// <summary>Only between nodes: a partition that the members cannot read; null for none.</summary>
    public OfflinePartition? Offline { get; init; }

    /// <summary>Only for a share group; null if unknown.</summary>
    public JobCounts? Jobs { get; init; }
}

/// <summary>The groups that are stuck, rebalancing, behind or stopped.</summary>
/// <param name="Worst">The first few; the worst comes first.</param>
internal sealed record GroupAttention(int Total, IReadOnlyList<GroupReport> Worst);

/// <summary>One page of the groups, and the nodes whose groups are missing because they did not answer.</summary>
internal sealed record GroupPage(int Total, int Offset, IReadOnlyList<GroupReport> Rows, IReadOnlyList<int> Silent)
{
    /// <summary>True if groups may be missing, because a coordinator has no node, is loading, or did not answer.</summary>
    public bool IsIncomplete { get; init; }

    /// <summary>About the groups of all pages; null if none needs attention.</summary>
    public GroupAttention? Attention { get; init; }
}
