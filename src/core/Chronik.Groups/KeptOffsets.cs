using Chronik.Model;
using Chronik.Protocol;

namespace Chronik.Groups;

/// <summary>A topic that 'topic restore' has made from the records of another one.</summary>
/// <param name="Source">The id of the other topic.</param>
/// <param name="EndOf">Returns the offset after a partition's last restored record.</param>
internal sealed record UndoneTopic(string Name, TopicId Id, TopicId Source, Func<int, KafkaOffset> EndOf);

/// <summary>Keeps the offsets of a deleted topic while the deletion can be undone, and gives them to the topic that comes back.</summary>
/// <remarks>
/// A kept offset is an ordinary one under the name "TOPIC#ID", which no topic can have, and which clients do not see. So it survives a
/// change of the coordinator, and ends with its group. It outlasts an undo, because the operator may repeat that. Its topic id names the
/// restored topic that has got it, so that no topic gets it twice.
/// </remarks>
internal sealed class KeptOffsets(GroupTable table)
{
    private const char Separator = '#';
    private const int OffsetsInWrite = 200; // Each may have 4 KiB of the client's metadata.

    public static bool IsKept(string topic) => topic.Contains(Separator, StringComparison.Ordinal);

    /// <summary>Call it before the offsets are deleted. An offset that is still on its way to the log is not kept.</summary>
    /// <param name="topicId">None if only the offsets themselves may know the deleted topic's id.</param>
    public void Keep(Group group, IEnumerable<TopicPartition> partitions, TopicId topicId)
    {
        if (table.Limits.DeletedOffsetsRetentionMs == 0) return;
        List<(TopicPartition, CommittedOffset)> kept = [];
        foreach (TopicPartition partition in partitions)
        {
            if (!group.Offsets.TryGet(partition, out CommittedOffset offset) || offset.IsOfOtherTopic(topicId)) continue;
            string name = NameOf(partition.Topic, topicId == TopicId.None ? offset.TopicId : topicId);
            kept.Add((new(name, partition.Partition), offset with { CommittedAtMs = table.Now, ExpiresAtMs = -1, TopicId = TopicId.None }));
        }

        Write(group, kept);
    }

    /// <summary>A group that has committed for the restored topic keeps that offset.</summary>
    public void GiveBack(IReadOnlyList<UndoneTopic> topics)
    {
        foreach (Group group in table.Groups.Values)
        {
            // The writes that keep the offsets may still be on their way.
            if (group.WritesInFlight == 0) GiveBack(group, topics);
            else table.After(group.LastWrite, _ => GiveBack(group, topics));
        }
    }

    private static string NameOf(string topic, TopicId id) => $"{topic}{Separator}{id}";

    private void GiveBack(Group group, IReadOnlyList<UndoneTopic> topics)
    {
        if (group.IsDead || !group.Offsets.ByTopic.Keys.Any(IsKept)) return;
        List<(TopicPartition, CommittedOffset)> changes = [];
        foreach (UndoneTopic topic in topics)
        {
            string name = NameOf(topic.Name, topic.Source);
            if (!group.Offsets.ByTopic.ContainsKey(name)) name = NameOf(topic.Name, TopicId.None);
            foreach ((int number, CommittedOffset kept) in group.Offsets.ByTopic.GetValueOrDefault(name) ?? [])
            {
                TopicPartition key = new(name, number);
                if (kept.TopicId == topic.Id || group.Offsets.IsInFlight(key)) continue;
                TopicPartition partition = new(topic.Name, number);
                if (!HasOffset(group, partition)) changes.Add((partition, Restored(kept, topic, number)));
                changes.Add((key, kept with { TopicId = topic.Id }));
            }
        }

        Write(group, changes);
        if (changes.Count > 0) table.LastUndoWrite = group.LastWrite;
    }

    private static bool HasOffset(Group group, TopicPartition partition) =>
        group.Offsets.TryGet(partition, out _) || group.Offsets.IsInFlight(partition) || group.PendingOffsets.Holds(partition);

    /// <summary>A group that had read beyond the restored records continues at their end.</summary>
    private CommittedOffset Restored(CommittedOffset kept, UndoneTopic topic, int partition)
    {
        KafkaOffset end = topic.EndOf(partition);
        CommittedOffset offset = kept with { CommittedAtMs = table.Now, TopicId = topic.Id };
        return offset.Offset <= end ? offset : offset with { Offset = end, LeaderEpoch = LeaderEpoch.Unknown };
    }

    private void Write(Group group, List<(TopicPartition Partition, CommittedOffset Offset)> offsets)
    {
        foreach ((TopicPartition Partition, CommittedOffset Offset)[] chunk in offsets.Chunk(OffsetsInWrite))
        {
            foreach ((TopicPartition partition, _) in chunk) group.Offsets.AddInFlight(partition);
            List<CoordinatorRecord> records = [.. chunk.Select(one => GroupRecords.Offset(group.Id, one.Partition, one.Offset))];
            table.Append(group, records, error =>
            {
                foreach ((TopicPartition partition, CommittedOffset offset) in chunk)
                {
                    group.Offsets.RemoveInFlight(partition);
                    if (error == KafkaError.None) group.Offsets.Put(partition, offset);
                }
            });
        }
    }
}
