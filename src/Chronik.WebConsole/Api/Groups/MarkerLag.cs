using Chronik.Clients;
using Chronik.Http;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol.Messages;

namespace Chronik.WebConsole;

/// <summary>
/// Finds the partitions whose lag is only markers and aborted records. A lag counts offsets, and many consumers commit the offset after
/// their last record, so their lag never becomes 0.
/// </summary>
internal static class MarkerLag
{
    private const int PartitionBytes = 8 << 10; // Holds LagRules.MarkersMax markers.

    /// <summary>Reads what follows each small lag. Leaves out the topics that the caller may not read, or that do not answer.</summary>
    public static async Task<IReadOnlySet<TopicPartition>> FindAsync(KafkaCluster cluster, HttpCaller caller, GroupDetails group)
    {
        HashSet<TopicPartition> found = [];
        foreach (IGrouping<string, LagRow> topic in group.Partitions.Where(IsSmall).GroupBy(row => row.Topic))
        {
            if (!caller.May(AclOperation.Read, AclResourceType.Topic, topic.Key)) continue;
            try
            {
                found.UnionWith(await FindAsync(cluster, topic.Key, topic.ToDictionary(row => row.Partition)));
            }
            catch (Exception e) when (e is ClientException or ConnectionLostException)
            {
                // Then the lag counts as records.
            }
        }

        return found;

        // A share group may have finished records between its open ones.
        bool IsSmall(LagRow row) => row is { Lag: > 0 and <= LagRules.MarkersMax, End: not null }
            && (group.Kind != GroupRoster.Share || row.Committed + row.Lag == row.End);
    }

    private static async Task<List<TopicPartition>> FindAsync(KafkaCluster cluster, string topic, Dictionary<int, LagRow> rows)
    {
        List<TopicPartition> found = [];
        foreach (IGrouping<int, int> led in (await cluster.TopicAsync(topic, rows.Keys)).ByLeader(rows.Keys))
        {
            Dictionary<int, long> offsets = led.ToDictionary(one => one, one => rows[one].End!.Value - rows[one].Lag!.Value);
            IEnumerable<FetchResponse.PartitionData> answers =
                await FetchedBatches.FetchAsync(cluster, led.Key, topic, offsets, isStable: true, PartitionBytes);
            found.AddRange(answers.Where(answer => IsHiddenUpTo(answer, rows[answer.PartitionIndex].End!.Value))
                .Select(answer => new TopicPartition(topic, answer.PartitionIndex)));
        }

        return found;
    }

    private static bool IsHiddenUpTo(FetchResponse.PartitionData answer, long end)
    {
        for (BatchEnumerator batches = new(answer); batches.MoveNext();)
        {
            if (!batches.IsHidden && batches.Batch.RecordCount > 0) return false;
            if (batches.Batch.NextOffset.Value >= end) return true;
        }

        return false;
    }
}
