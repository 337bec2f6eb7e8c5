namespace Chronik.Replication.Tests;

public sealed class AbortedListTests
{
    [Fact]
    public void Each_version_keeps_its_transactions_while_later_ones_add_and_drop_some()
    {
        Random random = new(1);
        List<(AbortedList List, AbortedTransaction[] Expected)> versions = [(AbortedList.Empty, [])];
        for (int producer = 0; producer < 1_000; producer++)
        {
            (AbortedList list, AbortedTransaction[] expected) = versions[^1];
            AbortedTransaction added = new(producer, default, default, default);
            int dropped = Math.Min(random.Next(100), expected.Length);
            versions.Add(random.Next(60) switch
            {
                0 => (list.WithoutFirst(dropped), expected[dropped..]),
                1 => (AbortedList.Of(expected), expected),
                _ => (list.Add(added), [.. expected, added]),
            });
        }

        foreach ((AbortedList list, AbortedTransaction[] expected) in versions)
        {
            Assert.Equal(expected, list);
            Assert.Equal(expected, Enumerable.Range(0, list.Count).Select(at => list[at]));
        }
    }
}
