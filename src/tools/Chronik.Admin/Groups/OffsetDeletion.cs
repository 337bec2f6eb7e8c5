using Chronik.Client;
using Chronik.Model;
using Chronik.Protocol.Messages;

namespace Chronik.Admin;

/// <summary>Deletes a group's offsets of one topic, and keeps its others.</summary>
internal static class OffsetDeletion
{
    private const short Version = 0;

    /// <exception cref="ClientException">The group has no offsets of the topic, or its members prevent the deletion.</exception>
    public static async Task DeleteAsync(KafkaCluster cluster, string group, string topic)
    {
        GroupRoster roster = await GroupDescription.RosterAsync(cluster, group) ?? throw Refusal.Of(group, KafkaError.GroupIdNotFound);
        GroupProgress progress = await GroupDescription.ProgressAsync(cluster, group, roster);
        if (!progress.Topics.Contains(topic))
        {
            throw new ClientException(
                TerminalText.Escape($"{group} has no offsets of {topic}. `chronik group describe` shows its topics."));
        }

        if (roster.Kind == GroupRoster.Share) await DeleteSharedAsync(cluster, group, topic);
        else await DeleteCommittedAsync(cluster, group, topic, progress.Committed.Keys.Where(partition => partition.Topic == topic));
    }

    private static Task DeleteCommittedAsync(KafkaCluster cluster, string group, string topic, IEnumerable<TopicPartition> partitions)
    {
        OffsetDeleteRequest request = new() { GroupId = group, Topics = [new() { Name = topic }] };
        foreach (TopicPartition one in partitions) request.Topics[0].Partitions.Add(new() { PartitionIndex = one.Partition });
        return cluster.AskCoordinatorAsync(group, request, Version, answer => answer.Topics
            .SelectMany(one => one.Partitions).Select(one => one.ErrorCode).Prepend(answer.ErrorCode).FirstOrDefault(code => code != 0));
    }

    // The group had the topic a moment ago. If it is unknown now, an earlier request has deleted it, but its answer was lost.
    private static Task DeleteSharedAsync(KafkaCluster cluster, string group, string topic) => cluster.AskCoordinatorAsync(
        group, new DeleteShareGroupOffsetsRequest { GroupId = group, Topics = [new() { TopicName = topic }] }, Version, answer =>
            answer.Responses.Select(one => one.ErrorCode).Prepend(answer.ErrorCode)
                .FirstOrDefault(code => (KafkaError)code is not (KafkaError.None or KafkaError.UnknownTopicOrPartition)));
}
