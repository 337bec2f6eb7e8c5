using Chronik.Protocol.Messages;

namespace Chronik.Client;

/// <summary>Chooses partitions from a topic's metadata.</summary>
internal static class TopicPartitions
{
    /// <summary>The named partitions; all if none is named.</summary>
    /// <exception cref="ClientException">The topic does not have such a partition.</exception>
    public static int[] ChoosePartitions(this MetadataResponse.MetadataResponseTopic topic, int[]? named)
    {
        int[] all = [.. topic.Partitions.Select(one => one.PartitionIndex).Order()];
        if (named is not { Length: > 0 }) return all;
        return named.Except(all).ToList() is [int missing, ..]
            ? throw new ClientException($"{topic.Name} has the partitions 0 to {all.Length - 1}, and no partition {missing}.")
            : [.. named.Distinct().Order()];
    }

    /// <summary>The partitions that have a leader.</summary>
    public static int[] PartitionsWithLeader(this MetadataResponse.MetadataResponseTopic topic) =>
        [.. topic.Partitions.Where(one => one.LeaderId >= 0).Select(one => one.PartitionIndex)];

    /// <summary>Some partitions by their leaders.</summary>
    public static ILookup<int, int> ByLeader(this MetadataResponse.MetadataResponseTopic topic, IEnumerable<int> partitions)
    {
        HashSet<int> wanted = [.. partitions];
        return topic.Partitions.Where(one => wanted.Contains(one.PartitionIndex)).ToLookup(one => one.LeaderId, one => one.PartitionIndex);
    }
}
