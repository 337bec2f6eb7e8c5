using Chronik.Model;

namespace Chronik.Groups;

/// <summary>
/// Divides each topic into ranges, one for each subscriber. The same member gets the same range of all topics of the same size, which joins
/// of topics need.
/// </summary>
internal static class RangeAssignor
{
    public const string Name = "range";

    /// <returns>One set for each member.</returns>
    public static PartitionSet[] Assign(IReadOnlyList<Subscriber> members)
    {
        List<PartitionId>[] assigned = [.. members.Select(_ => new List<PartitionId>())];
        foreach ((CataloguedTopic topic, List<int> subscribers) in SubscribersOf(members))
        {
            int quota = topic.PartitionCount / subscribers.Count;
            int extra = topic.PartitionCount % subscribers.Count; // So many subscribers get one partition more.
            int partition = 0;
            for (int i = 0; i < subscribers.Count; i++)
            {
                for (int room = quota + (i < extra ? 1 : 0); room > 0; room--)
                    assigned[subscribers[i]].Add(new PartitionId(topic.Id, partition++));
            }
        }

        return [.. assigned.Select(partitions => PartitionSet.From(partitions))];
    }

    /// <summary>Static members first, by their instance ids: they keep their ranges when they return with other member ids.</summary>
    private static Dictionary<CataloguedTopic, List<int>> SubscribersOf(IReadOnlyList<Subscriber> members)
    {
        Dictionary<CataloguedTopic, List<int>> subscribers = [];
        IEnumerable<int> order = Enumerable.Range(0, members.Count)
            .OrderBy(i => members[i].InstanceId is null)
            .ThenBy(i => members[i].InstanceId ?? members[i].Id, StringComparer.Ordinal);
        foreach (int member in order)
        {
            foreach (CataloguedTopic topic in members[member].Topics)
            {
                if (!subscribers.TryGetValue(topic, out List<int>? list))
                {
                    list = [];
                    subscribers.Add(topic, list);
                }

                list.Add(member);
            }
        }

        return subscribers;
    }
}
