using Chronik.Model;

namespace Chronik.Groups;

/// <summary>
/// Finds partitions that nobody will read after a <see cref="Downgrade"/>. A classic leader joins again only when the partitions that it
/// knows change. If it had learnt of a new one before the coordinator, it takes the coordinator's older assignment for complete.
/// </summary>
internal static class UnreadPartitions
{
    /// <summary>Looks once for each state of the topics, until the group's next rebalance.</summary>
    public static bool AreIn(ClassicMembership group, ITopicCatalogue? topics)
    {
        // The log does not say who made an assignment, so a loaded one may be a coordinator's, too.
        if (!group.IsAsRestored || topics is null || group.HasCompared(topics)) return false;
        if (group.SubscribedTopics is not { } subscribed) return false;
        long assigned = 0;
        foreach (GroupMember member in group.Members.Values)
        {
            if (member.Assignment.Length == 0) return false; // A coordinator writes even an empty assignment out.
            if (ClassicMessages.ReadAssignment(member.Assignment, epoch: 0, topics) is not { } partitions) return false;
            assigned += partitions.Count;
        }

        return assigned < subscribed.Sum(topic => (long)(topics.FindTopic(topic)?.PartitionCount ?? 0));
    }
}
