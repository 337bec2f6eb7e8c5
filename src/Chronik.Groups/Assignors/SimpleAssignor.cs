using Chronik.Model;

namespace Chronik.Groups;

/// <summary>
/// The assignor of share groups. Each partition gets the same number of members, as few as give each member something. Members keep what
/// they had, as far as that is possible.
/// </summary>
internal static class SimpleAssignor
{
    public const string Name = "simple";

    /// <param name="members">In the order of their ids.</param>
    /// <param name="mayAssign">Whether the group can read a partition already.</param>
    /// <returns>The new target of each member.</returns>
    public static PartitionSet[] Assign(IReadOnlyList<Subscriber> members, Func<PartitionId, bool> mayAssign)
    {
        List<PartitionId>[] assigned = [.. members.Select(_ => new List<PartitionId>())];
        if (members.All(member => member.Topics == members[0].Topics || member.Topics.SequenceEqual(members[0].Topics)))
        {
            if (members.Count > 0)
                Share(members[0].Topics, [.. members.Select((member, i) => new ShareSubscriber(member.Target, assigned[i]))]);
        }
        else
        {
            ILookup<TopicId, GrantedPartition>[] had = [.. members.Select(member => member.Target.ToLookup(one => one.Id.Topic))];
            ILookup<CataloguedTopic, int> subscribers =
                members.SelectMany((member, i) => member.Topics.Select(topic => (topic, i))).ToLookup(one => one.topic, one => one.i);
            foreach (IGrouping<CataloguedTopic, int> topic in subscribers)
                Share([topic.Key], [.. topic.Select(i => new ShareSubscriber(had[i][topic.Key.Id], assigned[i]))]);
        }

        return [.. assigned.Select(partitions => PartitionSet.From(partitions))];

        void Share(IReadOnlyList<CataloguedTopic> topics, ShareSubscriber[] subscribers)
        {
            PartitionId[] partitions = [.. topics.SelectMany(topic =>
                Enumerable.Range(0, topic.PartitionCount).Select(i => new PartitionId(topic.Id, i)).Where(mayAssign))];
            if (partitions.Length > 0) SimpleAssignor.Share(partitions, subscribers);
        }
    }

    private static void Share(PartitionId[] partitions, ShareSubscriber[] subscribers)
    {
        int each = (subscribers.Length + partitions.Length - 1) / partitions.Length; // Members of a partition.
        Dictionary<PartitionId, int> places = partitions.ToDictionary(partition => partition, _ => each);
        int[] missing = new int[subscribers.Length];
        HashSet<PartitionId>[] kept = new HashSet<PartitionId>[subscribers.Length];
        for (int i = 0; i < subscribers.Length; i++)
        {
            missing[i] = Portion(i + 1) - Portion(i);
            kept[i] = [];
            foreach (GrantedPartition had in subscribers[i].PreviousTarget)
            {
                if (missing[i] == 0) break;
                if (!places.TryGetValue(had.Id, out int free) || free == 0) continue;
                places[had.Id]--;
                missing[i]--;
                kept[i].Add(had.Id);
            }
        }

        // Partitions with the most free places first, so that none stays without a member.
        LinkedList<PartitionId> rest =
            new(Enumerable.Range(0, each).SelectMany(round => partitions.Where(one => places[one] >= each - round)));
        for (int i = 0; i < subscribers.Length; i++)
        {
            for (LinkedListNode<PartitionId>? node = rest.First; node is not null && missing[i] > 0;)
            {
                LinkedListNode<PartitionId> place = node;
                node = node.Next;
                if (!kept[i].Add(place.Value)) continue;
                rest.Remove(place);
                missing[i]--;
            }

            subscribers[i].Assigned.AddRange(kept[i]);
        }

        // All places together, spread evenly over the members.
        int Portion(int i) => (int)((((long)each * partitions.Length * i) + subscribers.Length - 1) / subscribers.Length);
    }

    /// <summary>A member that gets a part of some topics.</summary>
    /// <param name="PreviousTarget">Its last target in these topics.</param>
    /// <param name="Assigned">Receives its partitions.</param>
    private readonly record struct ShareSubscriber(IEnumerable<GrantedPartition> PreviousTarget, List<PartitionId> Assigned);
}
