using Chronik.Broker.Backup;
using Chronik.Broker.Partitions;
using Chronik.Model;
using Chronik.ObjectStore;
using Chronik.Replication;
using Xunit;
using Xunit.Abstractions;

namespace Chronik.Broker.Tests;

/// <summary>The default settings, and one object every ten minutes. docs/reference/benchmarks.md has figures from the output.</summary>
public sealed class JoinPlannerTests(ITestOutputHelper output)
{
    private const int Day = 144;
    private const int Year = 365 * Day;
    private const long IntervalMs = 600_000;

    private readonly List<RemoteRange> _ranges = [];
    private long _joinedBytes;
    private int _joins;
    private int _partsRead;

    [Theory]
    [InlineData(100, 100)]
    [InlineData(100, 3_000)]
    public void A_quiet_year_needs_few_objects_and_uploads_each_byte_only_a_few_times(int leastBytes, int mostBytes)
    {
        Random random = new(1);
        int most = 0;
        for (int i = 0; i < Year; i++)
        {
            Upload(random.Next(leastBytes, mostBytes + 1));
            JoinAll(Retaining(days: -1));
            most = Math.Max(most, _ranges.Count);
        }

        double again = (double)_joinedBytes / _ranges.Sum(range => range.Bytes);
        output.WriteLine($"{_ranges.Count} ranges at the end, {most} at most; {_joins} joins of {_partsRead} parts; again: {again:F1}");
        Assert.InRange(most, 1, 100);
        Assert.InRange(again, 1, 3.5);
    }

    [Fact]
    public void A_year_without_joins_is_caught_up_with_few_uploads()
    {
        for (int i = 0; i < Year; i++) Upload(bytes: 100);
        JoinAll(Retaining(days: -1));
        Assert.InRange(_ranges.Count, 1, 40);
        Assert.InRange(_joinedBytes, 0, 3 * 100 * Year);
    }

    [Fact]
    public void The_number_of_objects_follows_the_bytes()
    {
        for (int i = 0; i < 1_600; i++)
        {
            Upload(bytes: 1 << 20);
            JoinAll(Retaining(days: -1));
        }

        Assert.InRange(_ranges.Count, 100, 116);
        Assert.All(_ranges, range => Assert.InRange(range.Bytes, 0, 16 << 20));
    }

    [Theory]
    [InlineData(7)]
    [InlineData(365)]
    public void No_joined_object_keeps_records_much_longer_than_their_retention(int days)
    {
        for (int i = 0; i < days * Day; i++)
        {
            Upload(bytes: 100);
            JoinAll(Retaining(days));
        }

        Assert.InRange(_ranges.Count, 32, 150);
        Assert.All(_ranges, range => Assert.InRange(range.Next - range.First - 1, 0, days * Day / 32));
    }

    [Fact]
    public void No_join_spans_a_gap_or_the_jump_of_a_recovery()
    {
        for (int i = 0; i < 30; i++) Upload(bytes: 100);
        _ranges.RemoveAt(10);
        _ranges[^1] = _ranges[^1] with { Next = _ranges[^1].Next + (int)BackupSteps.Gap };
        Upload(bytes: 100);

        JoinAll(Retaining(days: -1));

        Assert.Equal([0, 11, 29, 30 + BackupSteps.Gap], _ranges.Select(range => range.First.Value));
    }

    private static TopicConfig Retaining(int days) =>
        GroupContext.UntilConfigured with { IsDeleted = true, RetentionBytes = -1, RetentionMs = days < 0 ? -1 : days * Day * IntervalMs };

    private void Upload(long bytes)
    {
        RemoteRange last = _ranges.LastOrDefault();
        _ranges.Add(new(last.Next, last.Next + 1, new LeaderEpoch(1), KafkaOffset.Zero, bytes, last.MaxTimestamp + IntervalMs));
    }

    private void JoinAll(TopicConfig config)
    {
        while (new JoinPlanner(new ObjectStoreOptions(null!), config).Find(_ranges, _ => true) is { } parts)
        {
            long bytes = parts.Sum(part => part.Bytes);
            int index = _ranges.IndexOf(parts[0]);
            _ranges.RemoveRange(index, parts.Count);
            _ranges.Insert(index, StoreKeys.Parse($"{parts[0].First}-{parts[^1].Next}-1-0-{bytes}-{parts[^1].MaxTimestamp}-1-0-1")!.Value);
            _joins++;
            _partsRead += parts.Count;
            _joinedBytes += bytes;
        }
    }
}
