using Chronik.Broker.Fitness;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Chronik.Broker.Tests.Fitness;

/// <summary>Nodes in virtual time. Each looks every 2 s, one after the other, and sees the latest reports of the others.</summary>
public sealed class SlowDiskDetectorTests
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(2);

    private readonly FakeTimeProvider _clock = new();
    private readonly List<SlowDiskDetector> _nodes = [];
    private int _changes;

    private string Slow => string.Join(',', Enumerable.Range(1, _nodes.Count).Where(id => _nodes[id - 1].Report.IsSlow));

    [Fact]
    public void A_disk_is_slow_after_a_while_and_well_after_a_longer_one()
    {
        Sync(60, 2, 2, 2);
        Sync(6, 1_000, 2, 3);
        Assert.Equal("", Slow);
        Sync(2, 1_000, 2, 3);
        Assert.Equal("1", Slow);
        Sync(10, 2, 2, 2);
        Assert.Equal("the disk is slow: a sync took about 1000 ms, and 3 ms on the other nodes", _nodes[0].Report.Problem);
        Sync(2, 2, 2, 2);
        Assert.Equal(("", null), (Slow, _nodes[0].Report.Problem));
    }

    [Theory]
    [InlineData("", 99, 1, 1)]
    [InlineData("1", 100, 10, 10)]
    [InlineData("", 100, 11, 11)]
    [InlineData("", 1_000, 1_000, 1_000)]
    [InlineData("", 1_000, 1_000, 2)]
    [InlineData("1,2", 1_000, 1_000, 2, 2, 2)]
    [InlineData("", 1_000, 1_000, 1_000, 2, 2)]
    [InlineData("", 1_000)]
    public void Only_a_minority_that_is_far_slower_is_slow(string expected, params int[] milliseconds)
    {
        Sync(600, [.. milliseconds.Cast<int?>()]);
        Assert.Equal(expected, Slow);
    }

    [Fact]
    public void Disks_that_slow_down_and_recover_at_nearly_the_same_time_are_never_slow()
    {
        Sync(60, 2, 2, 2);
        Sync(2, 1_000, 2, 2);
        Sync(60, 1_000, 1_000, 1_000);
        Sync(2, 1_000, 2, 2);
        Sync(60, 2, 2, 2);
        for (int seconds = 1; seconds < 60; seconds += 2)
            Check(_ => (null, TimeSpan.FromSeconds(seconds)));
        Assert.Equal(0, _changes);
    }

    [Fact]
    public void A_write_that_hangs_counts_although_the_other_nodes_have_nothing_more_to_write()
    {
        Sync(2, 2, 2, 2);
        for (int seconds = 1; seconds < 600; seconds += 2)
        {
            Check(node => (null, TimeSpan.FromSeconds(node == 0 ? seconds : 0)));
            Assert.Equal(seconds < 7 ? "" : "1", Slow);
        }
    }

    [Fact]
    public void Single_long_syncs_do_not_count()
    {
        for (int i = 0; i < 20; i++)
        {
            Sync(2, 30_000, 2, 2);
            Sync(2, 2, 2, 2);
        }

        for (int i = 0; i < 20; i++)
        {
            Sync(2, 500, 2, 2); // A disk that has to wake up.
            Sync(60, null, null, null);
        }

        Assert.Equal(0, _changes);
    }

    [Theory]
    [InlineData(6)]
    [InlineData(14)]
    public void Two_long_syncs_of_a_quiet_node_do_not_count(int secondsApart)
    {
        Sync(2, 2, 2, 2);
        Sync(2, 150, 2, 2);
        Sync(secondsApart - 2, null, 2, 2);
        Sync(2, 150, 2, 2);
        Assert.Equal(0, _changes);
    }

    [Fact]
    public void A_disk_is_probed_from_the_first_suspicion_until_it_is_well()
    {
        Sync(2, 2, 2, 2);
        Assert.False(_nodes[0].NeedsProbe);
        Sync(2, 150, 2, 2);
        Assert.True(_nodes[0].NeedsProbe);
        Sync(2, 2, 2, 2);
        Assert.False(_nodes[0].NeedsProbe);
        Sync(8, 150, 2, 2);
        Assert.Equal(("1", true), (Slow, _nodes[0].NeedsProbe));
        Sync(12, 2, 2, 2);
        Assert.False(_nodes[0].NeedsProbe);
    }

    [Theory]
    [InlineData("", 999)]
    [InlineData("1", 1_000)]
    public void A_running_write_counts_instead_of_fast_syncs_only_when_it_is_stuck(string expected, int milliseconds)
    {
        Sync(2, 2, 2, 2);
        for (int i = 0; i < 10; i++) Check(node => (TimeSpan.FromMilliseconds(2), TimeSpan.FromMilliseconds(node == 0 ? milliseconds : 0)));
        Assert.Equal(expected, Slow);
    }

    [Fact]
    public void A_disk_near_the_limit_stays_slow()
    {
        for (int i = 0; i < 20; i++)
        {
            Sync(30, 110, 2, 2);
            Sync(30, 60, 2, 2);
        }

        Assert.Equal(("1", 1), (Slow, _changes));
    }

    [Fact]
    public void Old_times_of_idle_nodes_make_no_disk_slow_and_none_well()
    {
        Sync(2, 2, 2, 2);
        Sync(60, null, null, null);
        Sync(60, 1_000, null, null);
        Assert.Equal(0, _changes);
        Sync(10, 1_000, 2, 2);
        Sync(600, 1_000, null, null);
        Assert.Equal(("1", 1), (Slow, _changes));
        Sync(12, 2, null, null);
        Assert.Equal("", Slow);
    }

    /// <summary>Lets each node's syncs take so many milliseconds; null for a node without syncs.</summary>
    private void Sync(int seconds, params int?[] milliseconds)
    {
        while (_nodes.Count < milliseconds.Length) _nodes.Add(new SlowDiskDetector(new SlowDiskLimits(), _clock));
        for (int i = 0; i < seconds / Interval.TotalSeconds; i++)
            Check(node => (milliseconds[node] is { } time ? TimeSpan.FromMilliseconds(time) : null, TimeSpan.Zero));
    }

    private void Check(Func<int, (TimeSpan? Synced, TimeSpan Running)> measure)
    {
        _clock.Advance(Interval);
        for (int i = 0; i < _nodes.Count; i++)
        {
            SlowDiskDetector node = _nodes[i];
            List<DiskReport?> peers = [.. _nodes.Where(other => other != node).Select(other => (DiskReport?)other.Report)];
            bool wasSlow = node.Report.IsSlow;
            (TimeSpan? synced, TimeSpan running) = measure(i);
            node.Check(synced, running, peers);
            if (node.Report.IsSlow != wasSlow) _changes++;
        }
    }
}
