using System.Collections.Immutable;
using Chronik.Protocol.Messages;

namespace Chronik.Groups;

/// <summary>Tasks and topologies in the form of messages and records.</summary>
internal static class TaskMessages
{
    /// <summary>Makes an item for each subtopology, with the partitions of its tasks.</summary>
    public static List<T> BySubtopology<T>(IEnumerable<StreamsTask> tasks, Func<string, List<int>, T> item) =>
        [.. tasks.GroupBy(task => task.Subtopology).Select(part => item(part.Key, [.. part.Select(task => task.Partition)]))];

    public static ImmutableSortedSet<StreamsTask> Read<T>(List<T> parts, Func<T, string> subtopology, Func<T, List<int>> partitions) =>
        [.. parts.SelectMany(part => partitions(part).Select(partition => new StreamsTask(subtopology(part), partition)))];

    /// <summary>What the client has; null when it did not say, because nothing has changed.</summary>
    public static TaskSets? OwnedBy(StreamsGroupHeartbeatRequest heartbeat)
    {
        return heartbeat is { ActiveTasks: { } active, StandbyTasks: { } standby } ? new TaskSets(Read(active), Read(standby)) : null;

        static ImmutableSortedSet<StreamsTask> Read(List<StreamsGroupHeartbeatRequest.TaskIds> tasks) =>
            TaskMessages.Read(tasks, part => part.SubtopologyId, part => part.Partitions);
    }

    public static ImmutableSortedDictionary<string, string> ReadTags(List<StreamsGroupHeartbeatRequest.KeyValue> tags)
    {
        ImmutableSortedDictionary<string, string> read = ImmutableSortedDictionary.Create<string, string>(StringComparer.Ordinal);
        foreach (StreamsGroupHeartbeatRequest.KeyValue tag in tags) read = read.SetItem(tag.Key, tag.Value);
        return read;
    }

    public static List<StreamsGroupHeartbeatResponse.TaskIds> ToTaskIds(IEnumerable<StreamsTask> tasks) =>
        BySubtopology(tasks, (part, numbers) => new StreamsGroupHeartbeatResponse.TaskIds { SubtopologyId = part, Partitions = numbers });

    /// <summary>The topology as the log keeps it, ordered by subtopology.</summary>
    public static StreamsGroupTopologyValue ReadTopology(StreamsGroupHeartbeatRequest.GroupTopology topology) => new()
    {
        Epoch = topology.Epoch,
        Subtopologies =
        [
            .. topology.Subtopologies.OrderBy(part => part.SubtopologyId, StringComparer.Ordinal).Select(
                part => new StreamsGroupTopologyValue.Subtopology
                {
                    SubtopologyId = part.SubtopologyId,
                    SourceTopics = part.SourceTopics,
                    StateChangelogTopics = part.StateChangelogTopics.ConvertAll(Read),
                    RepartitionSinkTopics = part.RepartitionSinkTopics,
                    RepartitionSourceTopics = part.RepartitionSourceTopics.ConvertAll(Read),
                    CopartitionGroups = part.CopartitionGroups.ConvertAll(group => new StreamsGroupTopologyValue.CopartitionGroup
                    {
                        SourceTopics = group.SourceTopics,
                        RepartitionSourceTopics = group.RepartitionSourceTopics,
                    }),
                }),
        ],
    };

    private static StreamsGroupTopologyValue.TopicInfo Read(StreamsGroupHeartbeatRequest.TopicInfo topic) => new()
    {
        Name = topic.Name,
        Partitions = topic.Partitions,
        ReplicationFactor = topic.ReplicationFactor,
        TopicConfigs = topic.TopicConfigs.ConvertAll(
            config => new StreamsGroupTopologyValue.TopicConfig { Key = config.Key, Value = config.Value }),
    };
}
