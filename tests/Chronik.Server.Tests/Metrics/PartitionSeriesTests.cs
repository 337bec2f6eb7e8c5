using System.Buffers;
using System.Text;
using Chronik.Broker.Operations;
using Chronik.Model;
using Chronik.Replication;

namespace Chronik.Server.Tests.Metrics;

/// <summary>The number of series for single partitions is limited, and they belong to partitions with problems.</summary>
public sealed class PartitionSeriesTests
{
    private const int Partitions = 10_000;
    private static readonly NodeId[] Replicas = [new(1), new(2), new(3)];
    private readonly TopicId _topic = new(Guid.NewGuid());
    private readonly PartitionSeries _series = new();

    [Fact]
    public void The_number_of_partition_series_is_limited()
    {
        List<string> lines = Scrape(_ => 0, _ => 3);
        Assert.Equal(PartitionSeries.PartitionsMax, lines.Count(l => l.StartsWith("chronik_raft_isr_size{", StringComparison.Ordinal)));
        int lags = lines.Count(l => l.StartsWith("chronik_raft_follower_lag{", StringComparison.Ordinal));
        Assert.Equal(2 * PartitionSeries.PartitionsMax, lags);
        Assert.Equal(2, lines.Count(l => l.StartsWith("# HELP ", StringComparison.Ordinal)));
    }

    [Fact]
    public void Partitions_out_of_sync_come_first_then_those_with_a_large_lag()
    {
        List<string> lines = Scrape(n => n == 7_777 ? 1_000_000 : 0, n => n is 5_000 or 5_001 ? 2 : 3);
        Assert.Contains("chronik_raft_isr_size{partition=\"t-5000\"} 2", lines);
        Assert.Contains("chronik_raft_isr_size{partition=\"t-5001\"} 2", lines);
        Assert.Contains("chronik_raft_follower_lag{partition=\"t-7777\",follower_id=\"3\"} 1000000", lines);
    }

    [Fact]
    public void The_choice_of_partitions_is_stable_until_others_have_problems()
    {
        HashSet<string> first = Chosen(Scrape(_ => 0, _ => 3));
        Assert.Equal(first, Chosen(Scrape(n => n * 7919 % 900, _ => 3)));
        HashSet<string> second = Chosen(Scrape(_ => 0, n => n == 9_999 ? 1 : 3));
        Assert.Contains("t-9999", second);
        Assert.Single(first.Except(second));
    }

    private static HashSet<string> Chosen(IEnumerable<string> lines) =>
        [.. lines.Where(l => l.StartsWith("chronik_raft_isr_size{", StringComparison.Ordinal)).Select(l => l.Split('"')[1])];

    private List<string> Scrape(Func<int, long> lag, Func<int, int> isr)
    {
        IEnumerable<RankedPartition> all = Enumerable.Range(0, Partitions).Select(n => new RankedPartition(
            new PartitionId(_topic, n), new TopicPartition("t", n), Replicas.Length - isr(n), lag(n), 0));
        ArrayBufferWriter<byte> text = new();
        _series.Write(text, (most, shown) =>
        [
            .. PartitionRanking.Pick(all, most, PartitionOrder.Trouble, shown).Select(one => new LedPartition(
                one.Name, one.Group, Replicas, Replicas[..(Replicas.Length - one.OutOfSync)],
                [new FollowerLag(new NodeId(2), 0), new FollowerLag(new NodeId(3), one.LagMax)], KafkaOffset.Zero, KafkaOffset.Zero, 0)),
        ], (_, _) => true);
        return [.. Encoding.UTF8.GetString(text.WrittenSpan).Split('\n', StringSplitOptions.RemoveEmptyEntries)];
    }
}
