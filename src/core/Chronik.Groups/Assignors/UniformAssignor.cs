using Chronik.Model;

namespace Chronik.Groups;

/// <summary>
/// Gives all members about the same number of partitions, and reassigns as few as possible. When all subscribe to the same topics, the
/// numbers differ by 1 at most.
/// </summary>
internal static class UniformAssignor
{
    public const string Name = "uniform";

    private const int BalancingRounds = 16;

    /// <returns>One set for each member.</returns>
    public static PartitionSet[] Assign(IReadOnlyList<Subscriber> members)
    {
        if (members.Count == 0) return [];
        IReadOnlyList<CataloguedTopic> first = members[0].Topics;
        bool haveSameTopics = members.All(member => ReferenceEquals(member.Topics, first) || member.Topics.SequenceEqual(first));
        return haveSameTopics ? AssignSame(members, first) : AssignDifferent(members);
    }

    private static PartitionSet[] AssignSame(IReadOnlyList<Subscriber> members, IReadOnlyList<CataloguedTopic> topics)
    {
        HashSet<PartitionId> free = [.. topics.SelectMany(PartitionsOf)];
        int quota = free.Count / members.Count;
        int extra = free.Count % members.Count; // So many members get one partition more.
        List<PartitionId>[] assigned = new List<PartitionId>[members.Count];
        int[] room = new int[members.Count];
        for (int i = 0; i < members.Count; i++)
        {
            bool hasExtra = extra > 0;
            int maxCount = quota + (hasExtra ? 1 : 0);
            assigned[i] = new List<PartitionId>(maxCount);
            foreach (GrantedPartition previous in members[i].Target)
                if (assigned[i].Count < maxCount && free.Remove(previous.Id))
                    assigned[i].Add(previous.Id);

            // If the member has not kept enough partitions to use the extra one, a later member gets the chance: that may save a
            // reassignment. Enough members must follow to take all extra partitions.
            bool othersCanTakeExtra = members.Count - i > extra;
            if (hasExtra && assigned[i].Count < maxCount && othersCanTakeExtra) hasExtra = false;
            if (hasExtra) extra--;
            room[i] = quota + (hasExtra ? 1 : 0) - assigned[i].Count;
        }

        using IEnumerator<PartitionId> rest = topics.SelectMany(PartitionsOf).Where(free.Contains).GetEnumerator();
        for (int i = 0; i < members.Count; i++)
            for (; room[i] > 0 && rest.MoveNext(); room[i]--)
                assigned[i].Add(rest.Current);
        return [.. assigned.Select(partitions => PartitionSet.From(partitions))];
    }

    private static IEnumerable<PartitionId> PartitionsOf(CataloguedTopic topic) =>
        Enumerable.Range(0, topic.PartitionCount).Select(partition => new PartitionId(topic.Id, partition));

    private static PartitionSet[] AssignDifferent(IReadOnlyList<Subscriber> members)
    {
        int[] load = new int[members.Count];
        List<TopicOwnership> topics = TopicOwnership.Of(members, load);

        // Topics that leave the least choice come first.
        topics.Sort((one, other) => one.CompareTo(other));
        foreach (TopicOwnership topic in topics) topic.AssignFree(load);
        for (int round = 0; round < BalancingRounds; round++)
        {
            bool hasChanged = false;
            foreach (TopicOwnership topic in topics) hasChanged |= topic.Balance(load);
            if (!hasChanged) break;
        }

        List<PartitionId>[] assigned = [.. load.Select(count => new List<PartitionId>(count))];
        foreach (TopicOwnership topic in topics) topic.AddTo(assigned);
        return [.. assigned.Select(partitions => PartitionSet.From(partitions))];
    }
}
