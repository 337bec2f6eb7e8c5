using Chronik.Broker.Partitions;

namespace Chronik.WebConsole;

/// <param name="Replicas">The replicas of the first partition.</param>
/// <param name="Records">The offsets between the starts and the ends of the partitions; null if a leader did not answer.</param>
/// <param name="Bytes">The size of one replica of each partition; null if unknown, or without Describe on the cluster.</param>
/// <param name="Trouble">The worst problem of a partition.</param>
/// <param name="Troubled">How many partitions have that problem.</param>
internal sealed record TopicSummary(
    string Name, int Partitions, int Replicas, long? Records, long? Bytes, PartitionProblem Trouble, int Troubled, bool IsInternal)
{
    /// <summary>True if the partitions have their trouble only because they are new.</summary>
    public bool IsStarting { get; init; }

    /// <summary>True if the topic has the setting schedule.target.</summary>
    public bool IsSchedule { get; init; }

    /// <summary>Null if no failure is known.</summary>
    public FailureMarks? Failures { get; init; }

    /// <summary>The offsets added each second since an earlier request; null for the first one, and if a leader did not answer.</summary>
    public double? RecordsPerSecond { get; init; }

    /// <summary>Null if a leader did not answer, and without Describe on the cluster.</summary>
    public TrafficRates? PerSecond { get; init; }
}

/// <param name="Total">How many topics there are on all pages.</param>
/// <param name="Hidden">How many internal topics were left out.</param>
/// <param name="Defaults">Null unless the caller may create topics.</param>
internal sealed record TopicPage(int Total, int Offset, IReadOnlyList<TopicSummary> Rows, int Hidden, TopicDefaults? Defaults);

/// <summary>What a topic gets that is created without these numbers.</summary>
/// <param name="RetentionMs">-1 for no limit; null without DescribeConfigs on the cluster.</param>
/// <param name="RetentionBytes">-1 for no limit; null without DescribeConfigs on the cluster.</param>
internal sealed record TopicDefaults(int Partitions, int Replicas, long? RetentionMs, long? RetentionBytes);

/// <param name="May">The caller's permissions on the topic.</param>
internal sealed record TopicAnswer(TopicSummary Topic, IReadOnlyList<string> May)
{
    /// <summary>The setting key.index: off, on or versions.</summary>
    public required string KeyIndex { get; init; }

    /// <summary>The setting schedule.target; null for none.</summary>
    public string? ScheduleTarget { get; init; }

    /// <summary>The setting errors.deadletterqueue.group.enable.</summary>
    public bool TakesDeadLetters { get; init; }
}

/// <param name="Partitions">Null for the broker's default, or for the number of a schedule's target.</param>
/// <param name="Replicas">Null for the broker's default.</param>
internal sealed record TopicCreation(
    string Name, int? Partitions = null, short? Replicas = null, Dictionary<string, string?>? Settings = null);

/// <param name="Count">The new number of partitions.</param>
internal sealed record TopicGrowth(int Count);
