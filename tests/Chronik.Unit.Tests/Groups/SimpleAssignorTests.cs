using System.Collections;
using Chronik.Model;

namespace Chronik.Groups.Tests;

public class SimpleAssignorTests
{
    [Theory]
    [InlineData(1, 4)]
    [InlineData(3, 4)]
    [InlineData(4, 4)]
    [InlineData(7, 4)]
    [InlineData(9, 2)]
    [InlineData(200, 7)]
    public void Every_partition_has_members_and_every_member_has_partitions(int members, int partitions)
    {
        PartitionSet[] targets = Assign(members, partitions, previous: null);
        int each = (members + partitions - 1) / partitions;
        Assert.All(targets, target => Assert.InRange(target.Count, 1, (each * partitions / members) + 1));
        ILookup<int, PartitionId> readers = targets.SelectMany(target => target).ToLookup(one => one.Id.Partition, one => one.Id);
        Assert.All(Enumerable.Range(0, partitions), partition => Assert.InRange(readers[partition].Count(), 1, each));
        Assert.Equal(targets, Assign(members, partitions, targets)); // Without changes, nothing moves.
    }

    [Fact]
    public void Members_keep_what_they_had()
    {
        PartitionSet[] before = Assign(2, 6, previous: null);
        PartitionSet[] after = Assign(3, 6, [.. before, PartitionSet.Empty]);
        Assert.All(after.Take(2), (target, i) => Assert.True(target.IsSubsetOf(before[i])));
        Assert.Equal([2, 2, 2], after.Select(target => target.Count));
    }

    [Fact]
    public void Members_with_other_subscriptions_share_each_topic()
    {
        CataloguedTopic one = new("one", new TopicId(new Guid(1, 0, 0, new byte[8])), 2);
        CataloguedTopic two = new("two", new TopicId(new Guid(2, 0, 0, new byte[8])), 2);
        Subscriber[] members = [new("a", null, [one], PartitionSet.Empty), new("b", null, [one, two], PartitionSet.Empty)];
        PartitionSet[] targets = SimpleAssignor.Assign(members, partition => partition.Partition == 0 || partition.Topic == two.Id);
        Assert.Equal([one.Id], targets[0].Select(partition => partition.Id.Topic)); // The only one that may be read: both have it.
        Assert.Equal([one.Id, two.Id, two.Id], targets[1].Select(partition => partition.Id.Topic).OrderBy(topic => topic.Value));
    }

    [Fact]
    public void The_work_grows_with_the_subscriptions()
    {
        CataloguedTopic[] topics = [.. Enumerable.Range(1, 300).Select(i => new CataloguedTopic($"t{i}", Catalogue.IdOf($"t{i}"), 1))];
        CountedTopics[] lists = [.. Enumerable.Range(0, 20).Select(i => new CountedTopics(topics[i..]))];
        SimpleAssignor.Assign([.. lists.Select((list, i) => new Subscriber($"m{i:D2}", null, list, PartitionSet.Empty))], _ => true);
        Assert.InRange(lists.Sum(list => list.Reads), 1, 3 * lists.Sum(list => list.Count));
    }

    private static PartitionSet[] Assign(int members, int partitions, PartitionSet[]? previous)
    {
        CataloguedTopic[] topics = [new("t", new TopicId(new Guid(1, 0, 0, new byte[8])), partitions)];
        return SimpleAssignor.Assign(
            [.. Enumerable.Range(0, members).Select(i => new Subscriber($"m{i:D3}", null, topics, previous?[i] ?? PartitionSet.Empty))],
            _ => true);
    }

    private sealed class CountedTopics(CataloguedTopic[] topics) : IReadOnlyList<CataloguedTopic>
    {
        public int Reads { get; private set; }

        public int Count => topics.Length;

        public CataloguedTopic this[int index]
        {
            get
            {
                Reads++;
                return topics[index];
            }
        }

        public IEnumerator<CataloguedTopic> GetEnumerator() => Enumerable.Range(0, Count).Select(i => this[i]).GetEnumerator();

        IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();
    }
}
