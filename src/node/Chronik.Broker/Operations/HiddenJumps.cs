using Chronik.Broker.Partitions;
using Chronik.Broker.Transport;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Replication;

namespace Chronik.Broker.Operations;

/// <summary>The offsets between the end that consumers see and the high watermark. They have no records.</summary>
/// <param name="LostLogEnd">See <see cref="ShownOffsets.LostLogEnd"/>. 0 if another node has answered.</param>
internal readonly record struct HiddenJump(long ShownEnd, long HighWatermark, long LostLogEnd = 0)
{
    /// <summary>The position that consumers see for a committed offset. No record lies between the two.</summary>
    public long Show(long offset) => offset > ShownEnd && offset <= HighWatermark ? ShownEnd : Math.Max(offset, LostLogEnd);
}

/// <summary>Finds the hidden jumps of partitions on any node (docs/decisions/shown-batches.md). Thread-safe.</summary>
internal sealed class HiddenJumps(NodeContext node, PartitionLocator locator, LocalPartitions partitions, NodeRpcClient rpc)
{
    private static readonly TimeSpan LongestWait = TimeSpan.FromSeconds(1); // One slow leader must not hold up a whole group.

    /// <summary>Omits a partition that has had no recovery (a restore or a take-over), or whose leader does not answer.</summary>
    public async Task<Dictionary<TopicPartition, HiddenJump>> FindAsync(IEnumerable<TopicPartition> names)
    {
        MetadataImage image = node.Metadata.Image;
        Dictionary<TopicPartition, HiddenJump> jumps = [];
        HashSet<PartitionId> elsewhere = [];
        foreach (TopicPartition name in names)
        {
            if (!image.Topics.TryGetValue(name.Topic, out TopicImage? topic)) continue;
            // Only a recovery makes offsets jump, and it also skips many epochs. So a partition with a low epoch needs no request.
            if (locator.Locate(image, topic.Id, name.Partition) is not { Epoch.Value: >= RecoveryGaps.Epochs } location) continue;
            PartitionId id = new(topic.Id, name.Partition);
            if (location.Isr.Contains(node.Self) && partitions.Find(id)?.View is { Failure: null, IsRestoring: false } view)
                jumps[name] = new HiddenJump(view.ShownEnd().Value, view.HighWatermark.Value, view.LostLogEnd().Value);
            else elsewhere.Add(id);
        }

        LeaderEndOffsets?[] answers = await Task.WhenAll(elsewhere.GroupBy(locator.LeaderOf, AskAsync)).ConfigureAwait(false);
        foreach (TopicEndOffsets topic in answers.SelectMany(answer => answer?.Topics ?? []))
        {
            foreach ((int partition, long shownEnd, long end) in topic.Partitions.Zip(topic.ShownEnds ?? [], topic.Ends))
                jumps[new TopicPartition(image.TopicsById[topic.Topic].Name, partition)] = new HiddenJump(shownEnd, end);
        }

        return jumps;
    }

    private async Task<LeaderEndOffsets?> AskAsync(NodeId leader, IEnumerable<PartitionId> led)
    {
        try
        {
            Task<object?> answer = rpc.AskAsync(leader, new DescribeEndOffsets { Partitions = [.. led] });
            return await answer.WaitAsync(LongestWait).ConfigureAwait(false) as LeaderEndOffsets;
        }
        catch (TimeoutException)
        {
            return null;
        }
    }
}
