using Chronik.Client;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol.Messages;

namespace Chronik.Admin;

/// <summary>The next offset that a group reads in a partition.</summary>
internal sealed record GroupPosition(GroupEntry Group, TopicPartition Partition, long Offset, string Metadata)
{
    public string CommandToMove(long offset) => ShellCommand.LineWithName(
        ["group", "reset"], Group.Group, "--topic", Partition.Topic, "-p", $"{Partition.Partition}", "--to", $"{offset}", "--execute");

    /// <summary>Call it before a list that must be complete: no broker lists the groups of a partition that has no leader.</summary>
    /// <exception cref="ClientException">A partition of the offsets' topic still has no leader.</exception>
    public static async Task AwaitCoordinatorsAsync(KafkaCluster cluster)
    {
        MetadataResponse.MetadataResponseTopic offsets = (await cluster.MetadataAsync([TopicNames.ConsumerOffsets])).Topics[0];
        if (offsets.ErrorCode == 0) await cluster.TopicAsync(TopicNames.ConsumerOffsets, offsets.ChoosePartitions(named: null));
    }

    /// <summary>The positions of all groups of a cluster in some topics, sorted by group.</summary>
    /// <param name="refused">Is told of each group whose offsets are refused, or are not all known at the moment.</param>
    public static async Task<IReadOnlyList<GroupPosition>> ListAsync(
        KafkaCluster cluster, IEnumerable<string> topics, Action<string, KafkaError> refused) =>
        await ListAsync(cluster, await GroupListing.ListAsync(cluster), topics, refused);

    /// <summary>The positions of groups that the caller has listed already.</summary>
    public static async Task<IReadOnlyList<GroupPosition>> ListAsync(
        KafkaCluster cluster, IEnumerable<GroupEntry> listed, IEnumerable<string> topics, Action<string, KafkaError> refused)
    {
        HashSet<string> wanted = [.. topics];
        GroupEntry[] groups = [.. listed.DistinctBy(entry => entry.Group)];
        Dictionary<string, GroupProgress> progress = await GroupListing.ProgressAsync(cluster, groups, refused);
        foreach ((string group, GroupProgress own) in progress)
        {
            KafkaError error = own.Failures.FirstOrDefault(one => wanted.Contains(one.Key.Topic)).Value;
            if (error != KafkaError.None) refused(group, error);
        }

        return
        [
            .. from entry in groups
               from offset in progress.GetValueOrDefault(entry.Group)?.Committed ?? []
               where wanted.Contains(offset.Key.Topic)
               select new GroupPosition(entry, offset.Key, offset.Value, progress[entry.Group].Metadata.GetValueOrDefault(offset.Key, "")),
        ];
    }
}
