using System.Collections.Immutable;

namespace Chronik.Metadata;

/// <summary>The commands that create or change a topic.</summary>
[Flags]
internal enum TopicChangeKind
{
    Create = 1,
    Restore = 2,
    Configure = 4,
    AddPartitions = 8,

    /// <summary>The restore of one topic into a running cluster, under a name that the operator chooses.</summary>
    Undo = 16,
}

/// <summary>A topic as a command wants it, for <see cref="TopicRules"/> to judge. The draft does not have the change yet.</summary>
/// <param name="Configs">The topic's own configs after the change. Each value is valid by itself.</param>
internal sealed record TopicChange(Draft Draft, TopicChangeKind Kind, string Name, ImmutableSortedDictionary<string, string> Configs)
{
    /// <summary>For a new topic, the partitions that it asks for; 0 for the brokers' default.</summary>
    public int AddedPartitions { get; init; }

    /// <summary>Only for a topic that exists.</summary>
    public TopicImage Before => Draft.Image.Topics[Name];

    /// <summary>The value after the change: the topic's own, or else the broker's.</summary>
    public string Value(string key) => Configs.GetValueOrDefault(key) ?? ConfigCommands.DefaultOf(Draft, key);
}
