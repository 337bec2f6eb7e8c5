using Chronik.Model;

namespace Chronik.Groups;

/// <summary>
/// The assignor of share groups, in which several members may read one partition. Each partition gets the same number of members: the
/// smallest number that leaves no member without a partition. Members keep their previous partitions where possible.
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
        bool haveSameTopics = members.All(member => member.Topics == members[0].Topics || member.Topics.SequenceEqual(members[0].Topics));
        if (!haveSameTopics)
        {
            AssignEachTopic(members, assigned, mayAssign);
        }
        else if (members.Count > 0)
        {
            ShareSubscriber[] subscribers = [.. members.Select((member, i) => new ShareSubscriber(member.Target, assigned[i]))];
            Distribute([.. members[0].Topics.SelectMany(PartitionsOf).Where(mayAssign)], subscribers);
        }

        return [.. assigned.Select(partitions => PartitionSet.From(partitions))];
    }

    /// <summary>With different subscriptions, each topic is distributed among its own subscribers.</summary>
    private static void AssignEachTopic(IReadOnlyList<Subscriber> members, List<PartitionId>[] assigned, Func<PartitionId, bool> mayAssign)
    {
        ILookup<TopicId, GrantedPartition>[] previousTargets =
            [.. members.Select(member => member.Target.ToLookup(partition => partition.Id.Topic))];
        ILookup<CataloguedTopic, int> membersByTopic = members
            .SelectMany((member, i) => member.Topics.Select(topic => (Topic: topic, Member: i)))
            .ToLookup(subscription => subscription.Topic, subscription => subscription.Member);
        foreach (IGrouping<CataloguedTopic, int> membersOfTopic in membersByTopic)
        {
            CataloguedTopic topic = membersOfTopic.Key;
            ShareSubscriber[] subscribers = [.. membersOfTopic.Select(i => new ShareSubscriber(previousTargets[i][topic.Id], assigned[i]))];
            Distribute([.. PartitionsOf(topic).Where(mayAssign)], subscribers);
        }
    }

    private static IEnumerable<PartitionId> PartitionsOf(CataloguedTopic topic) =>
        Enumerable.Range(0, topic.PartitionCount).Select(partition => new PartitionId(topic.Id, partition));

    /// <summary>A partition has one slot for each member that is to read it. Members keep their old slots, then take free ones.</summary>
    private static void Distribute(PartitionId[] partitions, ShareSubscriber[] subscribers)
    {
        if (partitions.Length == 0) return;

        // Members per partition, rounded up. For example, 5 members and 2 partitions give 3 slots per partition, 6 in all.
        int slotsPerPartition = (subscribers.Length + partitions.Length - 1) / partitions.Length;
        Dictionary<PartitionId, int> freeSlots = partitions.ToDictionary(partition => partition, _ => slotsPerPartition);
        int[] slotsToFill = new int[subscribers.Length];
        HashSet<PartitionId>[] partitionsOfMember = new HashSet<PartitionId>[subscribers.Length];
        for (int i = 0; i < subscribers.Length; i++)
        {
            slotsToFill[i] = SlotsBeforeMember(i + 1) - SlotsBeforeMember(i);
            partitionsOfMember[i] = [];
            foreach (GrantedPartition previous in subscribers[i].PreviousTarget)
            {
                if (slotsToFill[i] == 0) break;
                if (!freeSlots.TryGetValue(previous.Id, out int free) || free == 0) continue;
                freeSlots[previous.Id]--;
                slotsToFill[i]--;
                partitionsOfMember[i].Add(previous.Id);
            }
        }

        // List each partition once for each free slot. Those with the most come first, so that none stays without a member.
        LinkedList<PartitionId> unassigned = [];
        for (int minFree = slotsPerPartition; minFree > 0; minFree--)
        {
            foreach (PartitionId partition in partitions)
                if (freeSlots[partition] >= minFree) unassigned.AddLast(partition);
        }

        for (int i = 0; i < subscribers.Length; i++)
        {
            for (LinkedListNode<PartitionId>? node = unassigned.First; node is not null && slotsToFill[i] > 0;)
            {
                LinkedListNode<PartitionId> slot = node;
                node = node.Next;
                if (!partitionsOfMember[i].Add(slot.Value)) continue;
                unassigned.Remove(slot);
                slotsToFill[i]--;
            }

            subscribers[i].Assigned.AddRange(partitionsOfMember[i]);
        }

        // The slots of members 0 to i - 1 together, when all slots are spread evenly: all slots * i / members, rounded up.
        int SlotsBeforeMember(int i) =>
            (int)((((long)slotsPerPartition * partitions.Length * i) + subscribers.Length - 1) / subscribers.Length);
    }

    /// <summary>A member that gets a part of some topics.</summary>
    /// <param name="PreviousTarget">Its last target in these topics.</param>
    /// <param name="Assigned">Receives its partitions.</param>
    private readonly record struct ShareSubscriber(IEnumerable<GrantedPartition> PreviousTarget, List<PartitionId> Assigned);
}
