using Chronik.WebConsole;
using Microsoft.Extensions.Time.Testing;

namespace Chronik.Server.Tests.Page;

/// <summary>The history in the charts does not depend on the nodes that run now.</summary>
public sealed class ClusterSamplesTests
{
    private readonly FakeTimeProvider _time = new(DateTimeOffset.FromUnixTimeSeconds(1_800_000_000));
    private readonly ClusterSamples _heard;

    public ClusterSamplesTests() => _heard = new ClusterSamples(_time);

    private long NowSeconds => _time.GetUtcNow().ToUnixTimeSeconds();

    [Fact]
    public void The_history_of_a_lost_node_stays_in_the_charts()
    {
        Run(steps: 10, (1, 100), (2, 50));
        Run(steps: 5, (1, 100));
        Assert.Equal([.. Enumerable.Repeat(150.0, 10), .. Enumerable.Repeat(100.0, 5)], Requests(15));
        Assert.Equal(NowSeconds - 25, _heard.HeardAt(2));
        Assert.Null(_heard.HeardAt(3));
    }

    [Fact]
    public void The_history_of_a_restarted_node_stays_in_the_charts()
    {
        Run(steps: 10, (1, 100), (2, 50));
        _time.Advance(TimeSpan.FromSeconds(5));
        _heard.AddSamples(1, NowSeconds, Series(NowSeconds, Enumerable.Repeat(100.0, 11)));
        _heard.AddSamples(2, NowSeconds, Series(NowSeconds, [7]));
        Assert.Equal([.. Enumerable.Repeat(150.0, 10), 107], Requests(11));
    }

    [Fact]
    public void A_starting_node_gets_the_history_from_another_one()
    {
        Run(steps: 10, (1, 100), (2, 50));
        Run(steps: 2, (1, 100));
        ClusterSamples late = new(_time);
        late.AddSamples(1, _heard.ExportSamples());
        Assert.Equal(_heard.CombinedSeries().Requests, late.CombinedSeries().Requests);
        Assert.Equal(_heard.HeardAt(2), late.HeardAt(2));
    }

    [Fact]
    public void Different_clocks_do_not_shift_the_history()
    {
        for (int i = 0; i < 10; i++)
        {
            _time.Advance(TimeSpan.FromSeconds(5));
            _heard.AddSamples(1, NowSeconds, Series(NowSeconds, [1]));
            _heard.AddSamples(2, NowSeconds + 3_600, Series(NowSeconds + 3_600, [1]));
        }

        Assert.Equal(Enumerable.Repeat(2.0, 10), Requests(10));
    }

    [Fact]
    public void For_durations_the_slowest_node_counts()
    {
        _time.Advance(TimeSpan.FromSeconds(5));
        _heard.AddSamples(1, NowSeconds, Series(NowSeconds, [1]));
        _heard.AddSamples(2, NowSeconds, Series(NowSeconds, [30]));
        Assert.Equal((31, 30), (_heard.CombinedSeries().Requests[^1], _heard.CombinedSeries().SyncHigh[^1]));
    }

    [Fact]
    public void Old_samples_are_deleted()
    {
        Run(steps: 1, (1, 1));
        Run(steps: Samples.Count, (2, 1));
        Assert.Equal(Enumerable.Repeat(1.0, Samples.Count), Requests(Samples.Count));
    }

    [Fact]
    public void Busy_and_unknown_nodes_are_always_asked_and_idle_ones_in_turn()
    {
        Run(steps: 1, (1, 0), (2, 7), (3, 0), (4, 0), (5, 0), (6, 0));
        List<int>[] steps = [.. Enumerable.Range(0, 5).Select(_ => _heard.ChoosePeersToAsk(Enumerable.Range(1, 7)))];
        Assert.All(steps, due => Assert.Equal(4, due.Distinct().Count()));
        Assert.Equal([2, 5, 2, 2, 2, 2, 5], steps.SelectMany(due => due).Order().CountBy(node => node).Select(count => count.Value));
        Assert.Equal([1, 3], _heard.ChoosePeersToAsk([1, 3]).Order());
        Assert.Empty(_heard.ChoosePeersToAsk([]));
    }

    private void Run(int steps, params (int Node, double Value)[] nodes)
    {
        for (int i = 0; i < steps; i++)
        {
            _time.Advance(TimeSpan.FromSeconds(5));
            foreach ((int node, double value) in nodes) _heard.AddSamples(node, NowSeconds, Series(NowSeconds, [value]));
        }
    }

    private IEnumerable<double> Requests(int newest) => _heard.CombinedSeries().Requests[^newest..].Select(value => value ?? -1);

    private static SampleSeries Series(long end, IEnumerable<double> values)
    {
        double?[] ring = [.. values];
        return SampleSeries.Of(end, Samples.StepSeconds, [.. Enumerable.Repeat(ring, SampleSeries.Rings)]);
    }
}
