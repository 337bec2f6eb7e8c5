using Chronik.Broker;
using Chronik.Broker.Operations;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol.Messages;

namespace Chronik.Gateway.Lookups;

/// <summary>Adjusts the committed offsets in a response to what consumers see of their partitions.</summary>
internal static class ShownCommits
{
    /// <summary>
    /// Removes each leader epoch that an imported partition has not reached. It is from the source, or from before the copy began again,
    /// and Java's consumer would wait for a leader with that epoch.
    /// </summary>
    public static void DropForeignEpochs(OffsetFetchResponse response, IBrokerNode node)
    {
        foreach (Commit commit in CommitsOf(response).Where(commit => commit.Epoch >= 0))
        {
            if (node.Metadata.Topics.GetValueOrDefault(commit.Partition.Topic) is not { } topic) continue;
            if (!ImportConfigs.IsImported(topic.Configs)) continue;
            int reached = node.Locate(topic.Id, commit.Partition.Partition)?.Epoch.Value ?? -1;
            if (commit.Epoch > reached) commit.SetOffset(commit.Offset);
        }
    }

    /// <summary>
    /// Lowers committed offsets to the end of the partition that consumers see, if they lie in a <see cref="HiddenJump"/>: offsets without
    /// records after that end. Otherwise tools would show a negative lag, and sarama would reset the group. For the same client,
    /// this raises an offset in a lost log to the new log's start.
    /// </summary>
    public static async Task ClampToShownEndsAsync(OffsetFetchResponse response, IBrokerNode node)
    {
        List<Commit> commits = [.. CommitsOf(response).Where(commit => commit.Offset >= 0)];
        Dictionary<TopicPartition, HiddenJump> jumps =
            await node.FindHiddenJumpsAsync(commits.Select(commit => commit.Partition)).ConfigureAwait(false);
        foreach (Commit commit in commits)
        {
            long shown = jumps.TryGetValue(commit.Partition, out HiddenJump jump) ? jump.Show(commit.Offset) : commit.Offset;
            if (shown != commit.Offset) commit.SetOffset(shown);
        }
    }

    // A response has topics below version 8, and groups from then on.
    private static IEnumerable<Commit> CommitsOf(OffsetFetchResponse response)
    {
        foreach (OffsetFetchResponse.OffsetFetchResponseTopic topic in response.Topics)
            foreach (OffsetFetchResponse.OffsetFetchResponsePartition partition in topic.Partitions)
                yield return CommitOf(topic.Name, partition);

        foreach (OffsetFetchResponse.OffsetFetchResponseTopics topic in response.Groups.SelectMany(group => group.Topics))
            foreach (OffsetFetchResponse.OffsetFetchResponsePartitions partition in topic.Partitions)
                yield return CommitOf(topic.Name, partition);
    }

    private static Commit CommitOf(string topic, OffsetFetchResponse.OffsetFetchResponsePartition partition) =>
        new(new TopicPartition(topic, partition.PartitionIndex), partition.CommittedOffset, partition.CommittedLeaderEpoch, offset =>
        {
            partition.CommittedOffset = offset;
            partition.CommittedLeaderEpoch = LeaderEpoch.Unknown.Value;
        });

    private static Commit CommitOf(string topic, OffsetFetchResponse.OffsetFetchResponsePartitions partition) =>
        new(new TopicPartition(topic, partition.PartitionIndex), partition.CommittedOffset, partition.CommittedLeaderEpoch, offset =>
        {
            partition.CommittedOffset = offset;
            partition.CommittedLeaderEpoch = LeaderEpoch.Unknown.Value;
        });

    /// <param name="SetOffset">Also removes the epoch.</param>
    private readonly record struct Commit(TopicPartition Partition, long Offset, int Epoch, Action<long> SetOffset);
}
