using Chronik.Admin;
using Chronik.Client;
using Chronik.Http;
using Chronik.Metadata;
using Chronik.Model;

namespace Chronik.WebConsole;

/// <summary>
/// Finds the partitions whose lag is only markers and aborted records. A lag counts offsets, and many consumers commit the offset after
/// their last record, so their lag never becomes 0.
/// </summary>
internal static class MarkerLag
{
    private const int PartitionBytes = 8 << 10; // Holds LagRules.MarkersMax markers.

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(5); // A quota must not hold up the page of a group.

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

        // The unread offsets must be the last ones of the log. A share group finishes records in any order, so that needs a check.
        bool IsSmall(LagRow row) => row is { Lag: > 0 and <= LagRules.MarkersMax, End: not null }
            && (group.Kind != GroupRoster.Share || row.Committed + row.Lag == row.End);
    }

    private static async Task<List<TopicPartition>> FindAsync(KafkaCluster cluster, string topic, Dictionary<int, LagRow> rows)
    {
        List<TopicPartition> found = [];
        Fetcher fetcher = new(cluster, topic) { PartitionBytes = PartitionBytes, AnswerBytes = 2 << 20, MaxWaitMs = 0 };
        Dictionary<int, long> unanswered = rows.ToDictionary(row => row.Key, row => row.Value.End!.Value - row.Value.Lag!.Value);
        Deadline end = Deadline.In(Patience);
        while (unanswered.Count > 0 && !end.HasPassed)
        {
            foreach (FetchedPartition answer in await fetcher.FetchAsync(unanswered))
            {
                unanswered.Remove(answer.Partition);
                if (HasNoRecordUpTo(answer, rows[answer.Partition].End!.Value)) found.Add(new TopicPartition(topic, answer.Partition));
            }
        }

        return found;
    }

    private static bool HasNoRecordUpTo(FetchedPartition answer, long end)
    {
        for (BatchEnumerator batches = answer.Batches; batches.MoveNext();)
        {
            if (!batches.IsHidden && batches.Batch.RecordCount > 0) return false;
            if (batches.Batch.NextOffset.Value >= end) return true;
        }

        return false;
    }
}
