using Chronik.Model;

namespace Chronik.Groups.Tests;

public class AssignorTests
{
    [Fact]
    public void Range_gives_each_member_a_range_and_static_members_come_first()
    {
        CataloguedTopic[] topics = [Topic("a", 5), Topic("b", 2)];
        PartitionSet[] assigned = RangeAssignor.Assign(
            [new Subscriber("1", null, topics, PartitionSet.Empty), new Subscriber("2", "i", topics, PartitionSet.Empty)]);
        Assert.Equal(["a-3", "a-4", "b-1"], Names(assigned[0], topics));
        Assert.Equal(["a-0", "a-1", "a-2", "b-0"], Names(assigned[1], topics));
    }

    [Fact]
    public void Uniform_moves_no_more_than_it_must()
    {
        CataloguedTopic[] topics = [Topic("a", 6)];
        PartitionSet[] two = UniformAssignor.Assign(Members(topics, PartitionSet.Empty, PartitionSet.Empty));
        PartitionSet[] three = UniformAssignor.Assign(Members(topics, two[0], two[1], PartitionSet.Empty));
        Assert.All(three, partitions => Assert.Equal(2, partitions.Count));
        Assert.True(three[0].IsSubsetOf(two[0]) && three[1].IsSubsetOf(two[1]));
        PartitionSet[] again = UniformAssignor.Assign(Members(topics, three));
        Assert.Equal(three, again);
    }

    [Fact]
    public void Every_partition_has_one_subscriber_and_loads_are_even()
    {
        Random random = new(7);
        for (int round = 0; round < 2_000; round++)
        {
            CataloguedTopic[] topics = [.. Enumerable.Range(0, random.Next(1, 6)).Select(i => Topic($"t{i}", random.Next(1, 9)))];
            bool isSame = random.Next(2) == 0;
            List<Subscriber> members = [];
            for (int i = 0; i < random.Next(1, 8); i++)
            {
                CataloguedTopic[] mine = isSame ? topics : [.. topics.Where(_ => random.Next(3) > 0)];
                PartitionSet had = PartitionSet.From(topics.Concat([Topic("gone", 3)])
                    .SelectMany(topic => Enumerable.Range(0, topic.PartitionCount + 1).Select(number => new PartitionId(topic.Id, number)))
                    .Where(_ => random.Next(4) == 0));
                members.Add(new Subscriber($"m{i}", null, mine, had));
            }

            foreach (PartitionSet[] assigned in (PartitionSet[][])[UniformAssignor.Assign(members), RangeAssignor.Assign(members)])
                CheckOwners(members, topics, assigned);
            int[] loads = [.. UniformAssignor.Assign(members).Select(partitions => partitions.Count)];
            if (isSame) Assert.InRange(loads.Max() - loads.Min(), 0, 1);
            else CheckBalance(members, UniformAssignor.Assign(members));
        }
    }

    private static void CheckOwners(List<Subscriber> members, CataloguedTopic[] topics, PartitionSet[] assigned)
    {
        List<PartitionId> all = [.. assigned.SelectMany(partitions => partitions.Select(partition => partition.Id))];
        Assert.Equal(all.Count, all.Distinct().Count());
        int expected = topics.Where(topic => members.Exists(member => member.Topics.Contains(topic))).Sum(topic => topic.PartitionCount);
        Assert.Equal(expected, all.Count);
        for (int i = 0; i < members.Count; i++)
            Assert.All(assigned[i], partition => Assert.Contains(members[i].Topics, topic => topic.Id == partition.Id.Topic));
    }

    /// <summary>No single move of a partition to another subscriber makes the loads more even.</summary>
    private static void CheckBalance(List<Subscriber> members, PartitionSet[] assigned)
    {
        for (int from = 0; from < members.Count; from++)
            foreach (GrantedPartition partition in assigned[from])
                for (int to = 0; to < members.Count; to++)
                    if (members[to].Topics.Any(topic => topic.Id == partition.Id.Topic))
                        Assert.InRange(assigned[from].Count - assigned[to].Count, -100, 1);
    }

    private static Subscriber[] Members(CataloguedTopic[] topics, params PartitionSet[] targets) =>
        [.. targets.Select((target, i) => new Subscriber($"m{i}", null, topics, target))];

    private static CataloguedTopic Topic(string name, int partitions) => new(name, Catalogue.IdOf(name), partitions);

    private static IEnumerable<string> Names(PartitionSet partitions, CataloguedTopic[] topics) => partitions
        .Select(partition => $"{topics.Single(topic => topic.Id == partition.Id.Topic).Name}-{partition.Id.Partition}").Order();
}
