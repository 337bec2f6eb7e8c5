using Chronik.Broker;
using Chronik.Broker.Operations;
using Chronik.Model;
using Chronik.Protocol.Messages;

namespace Chronik.Gateway.Lookups;

/// <summary>
/// Shows a committed offset inside a hidden jump as the end of its partition. No record lies between the two. Otherwise tools would show a
/// negative lag, and sarama would reset the group.
/// </summary>
internal static class ShownCommits
{
    public static async Task MoveOutOfJumpsAsync(OffsetFetchResponse response, IBrokerNode node)
    {
        List<Commit> commits = [.. CommitsOf(response).Where(commit => commit.Offset > 0)];
        Dictionary<TopicPartition, HiddenJump> jumps =
            await node.FindHiddenJumpsAsync(commits.Select(commit => commit.Partition)).ConfigureAwait(false);
        foreach (Commit commit in commits)
            if (jumps.TryGetValue(commit.Partition, out HiddenJump jump) && jump.Contains(commit.Offset)) commit.MoveTo(jump.ShownEnd);
    }

    // A response has topics below version 8, and groups from then on.
    private static IEnumerable<Commit> CommitsOf(OffsetFetchResponse response) => Enumerable.Concat(
        response.Topics.SelectMany(topic => topic.Partitions, (topic, one) => CommitOf(topic.Name, one)),
        response.Groups.SelectMany(group => group.Topics).SelectMany(topic => topic.Partitions, (topic, one) => CommitOf(topic.Name, one)));

    private static Commit CommitOf(string topic, OffsetFetchResponse.OffsetFetchResponsePartition one) =>
        new(new TopicPartition(topic, one.PartitionIndex), one.CommittedOffset, offset =>
        {
            one.CommittedOffset = offset;
            one.CommittedLeaderEpoch = LeaderEpoch.Unknown.Value;
        });

    private static Commit CommitOf(string topic, OffsetFetchResponse.OffsetFetchResponsePartitions one) =>
        new(new TopicPartition(topic, one.PartitionIndex), one.CommittedOffset, offset =>
        {
            one.CommittedOffset = offset;
            one.CommittedLeaderEpoch = LeaderEpoch.Unknown.Value;
        });

    private readonly record struct Commit(TopicPartition Partition, long Offset, Action<long> MoveTo);
}
