using System.Collections;
using Chronik.Model;

namespace Chronik.Groups.Tests;

public class SimpleAssignorTests
{
    [Theory]
    [InlineData(1, 4, 1)]
    [InlineData(3, 4, 3)]
    [InlineData(9, 2, 9)]
    [InlineData(200, 200, 200)]
    [InlineData(251, 200, 250)] // Just beyond the bound.
    [InlineData(100, 1_100, 45)]
    [InlineData(10, 20_000, 3)]
    [InlineData(2, 12_000, 1)] // More would not fit into a session.
    public void Each_partition_has_as_many_members_as_the_bounds_allow(int members, int partitions, int each)
    {
        PartitionSet[] targets = Assign(members, partitions, [.. Assign(members - 1, partitions, previous: null), PartitionSet.Empty]);
        Assert.InRange(targets.Max(target => target.Count) - targets.Min(target => target.Count), 0, 1);
        IEnumerable<int> readers = targets.SelectMany(target => target).CountBy(one => one.Id.Partition).Select(count => count.Value);
        Assert.Equal(Enumerable.Repeat(each, partitions), readers);
        Assert.Equal(targets, Assign(members, partitions, targets)); // Without changes, nothing moves.
    }

    [Fact]
    public void Members_keep_what_they_had()
    {
        PartitionSet[] before = Assign(60, 1_000, previous: null);
        Assert.All(Assign(61, 1_000, [.. before, PartitionSet.Empty]).Take(60), (target, i) => Assert.True(target.IsSubsetOf(before[i])));
        Assert.All(Assign(59, 1_000, before), (target, i) => Assert.InRange(before[i].Except(target).Count, 0, before[i].Count / 10));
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
