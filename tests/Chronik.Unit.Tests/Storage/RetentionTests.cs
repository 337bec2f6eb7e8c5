using System.Globalization;
using Chronik.Model;
using Chronik.Storage.Testing;
using Microsoft.Extensions.Time.Testing;

namespace Chronik.Storage.Tests;

/// <summary>When records are deleted, and where segments end so that old records do not wait for new ones.</summary>
public sealed class RetentionTests : IDisposable
{
    private static readonly LogOptions Tiny = new() { SegmentBytes = 1000, IndexIntervalBytes = 200 };

    private readonly BufferPool _pool = new();
    private readonly MemoryDisk _disk = new();
    private readonly FakeTimeProvider _clock = new(DateTimeOffset.UnixEpoch);
    private readonly NodeStorage _storage;

    public RetentionTests() => _storage = Make.Open(_disk, pool: _pool, time: _clock);

    public void Dispose() => _storage.Dispose();

    [Fact]
    public void Retention_by_size_keeps_enough_and_never_the_last_segment()
    {
        PartitionLog log = _storage.OpenLog(Make.GroupA, Tiny);
        Make.Fill(log, _pool, 60);
        Assert.False(log.ApplyRetention(0, null, 1 << 30, log.NextOffset));
        Assert.False(log.ApplyRetention(0, null, 0, KafkaOffset.Zero));
        Assert.True(log.ApplyRetention(0, null, 3000, log.NextOffset));
        Assert.InRange(log.SizeBytes, 3000, 4000);
        Assert.True(log.LogStartOffset > KafkaOffset.Zero);
        Assert.Null(log.Read(KafkaOffset.Zero, log.NextOffset, 1000, true));
        log.ApplyRetention(0, null, 0, log.NextOffset);
        Assert.True(log.SizeBytes > 0);
    }

    [Fact]
    public void Retention_by_time_also_deletes_the_last_segment_and_offsets_continue()
    {
        PartitionLog log = _storage.OpenLog(Make.GroupA, Tiny);
        Make.Fill(log, _pool, 20);
        KafkaOffset next = log.NextOffset;
        Assert.False(log.ApplyRetention(5000, 4000, null, next));
        Assert.True(log.ApplyRetention(6000, 4000, null, next));
        Assert.Equal(next, log.LogStartOffset);
        Assert.Equal(0, log.SizeBytes);
        Make.AppendTo(log, _pool, Make.Batch(next.Value, 3));
        Assert.Equal(next + 3, log.NextOffset);
        Assert.Equal(Make.Batch(next.Value, 3), Make.ReadAll(log, next));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_segment_is_rolled_by_the_time_of_its_records(bool atOnce)
    {
        PartitionLog log = _storage.OpenLog(Make.GroupA, LogOptions.Default with { SegmentMs = 100 });
        long[] timestamps = [1000, 1100, 900, 1101, 1150, 5000, 2000, -1];
        byte[][] batches = [.. timestamps.Select((timestamp, i) => Make.Batch(i, 1, timestamp))];
        foreach (byte[][] together in atOnce ? [batches] : batches.Chunk(1)) Make.AppendTo(log, _pool, together);
        Assert.Equal([0, 3, 5], SegmentStarts(_disk));
    }

    [Fact]
    public void After_a_restart_a_segment_is_still_rolled_by_the_time_of_its_first_record()
    {
        LogOptions options = LogOptions.Default with { SegmentMs = 100 };
        PartitionLog log = _storage.OpenLog(Make.GroupA, options);
        Make.AppendTo(log, _pool, Make.Batch(0, 1, 1000), Make.Batch(1, 1, 1050));
        Make.Checkpoint(_storage, log, index: 2);
        MemoryDisk disk = _disk.Kill();
        using NodeStorage again = Make.Open(disk, pool: _pool);
        log = again.OpenLog(Make.GroupA, options);
        Make.AppendTo(log, _pool, Make.Batch(2, 1, 1100));
        Make.AppendTo(log, _pool, Make.Batch(3, 1, 1101));
        Assert.Equal([0, 3], SegmentStarts(disk));
    }

    [Fact]
    public void A_segment_of_records_without_timestamps_is_rolled_by_its_age()
    {
        PartitionLog log = _storage.OpenLog(Make.GroupA, LogOptions.Default with { SegmentMs = 3_600_000 });
        Make.AppendTo(log, _pool, Make.Batch(0, 1, -1));
        _clock.Advance(TimeSpan.FromMinutes(59));
        Make.AppendTo(log, _pool, Make.Batch(1, 1, -1));
        Assert.Equal([0], SegmentStarts(_disk));
        _clock.Advance(TimeSpan.FromMinutes(2));
        Make.AppendTo(log, _pool, Make.Batch(2, 1, -1));
        Assert.Equal([0, 2], SegmentStarts(_disk));
    }

    [Fact]
    public void Years_of_imported_records_share_a_segment_that_is_rolled_by_the_clock()
    {
        PartitionLog log = _storage.OpenLog(Make.GroupA, LogOptions.Default with { SegmentMs = 60_000, RollsByClock = true });
        Make.AppendTo(log, _pool, Make.Batch(0, 1, 1), Make.Batch(1, 1, 100_000_000_000));
        _clock.Advance(TimeSpan.FromMinutes(2));
        Make.AppendTo(log, _pool, Make.Batch(2, 1, 1));
        Assert.Equal([0, 2], SegmentStarts(_disk));
    }

    [Fact]
    public void Old_records_are_deleted_in_time_although_new_ones_follow()
    {
        PartitionLog log = _storage.OpenLog(Make.GroupA, LogOptions.Default with { SegmentMs = 700 });
        long[] timestamps = [7_000, 8_000, 9_000, 9_900, 10_000];
        for (int i = 0; i < timestamps.Length; i++) Make.AppendTo(log, _pool, Make.Batch(i, 1, timestamps[i]));
        Assert.True(log.ApplyRetention(10_000, 700, null, log.NextOffset));
        Assert.Equal(new KafkaOffset(3), log.LogStartOffset);
        Assert.False(log.ApplyRetention(10_700, 700, null, log.NextOffset));
        Assert.True(log.ApplyRetention(10_701, 700, null, log.NextOffset));
        Assert.Equal(log.NextOffset, log.LogStartOffset);
    }

    [Fact]
    public void A_future_timestamp_keeps_its_segment_and_later_ones()
    {
        PartitionLog log = _storage.OpenLog(Make.GroupA, LogOptions.Default with { SegmentMs = 100 });
        long[] timestamps = [1_000, 9_000, 1_000];
        for (int i = 0; i < timestamps.Length; i++) Make.AppendTo(log, _pool, Make.Batch(i, 1, timestamps[i]));
        Assert.True(log.ApplyRetention(5_000, 100, null, log.NextOffset));
        Assert.Equal(new KafkaOffset(1), log.LogStartOffset);
        Assert.False(log.ApplyRetention(9_100, 100, null, log.NextOffset));
        Assert.True(log.ApplyRetention(9_101, 100, null, log.NextOffset));
        Assert.Equal(new KafkaOffset(3), log.LogStartOffset);
    }

    [Fact]
    public void Records_without_timestamps_are_kept_from_the_time_when_they_were_appended()
    {
        PartitionLog log = _storage.OpenLog(Make.GroupA, LogOptions.Default);
        Make.AppendTo(log, _pool, Make.Batch(0, 1, -1));
        _clock.Advance(TimeSpan.FromHours(1));
        Make.AppendTo(log, _pool, Make.Batch(1, 1, -1));
        long appended = _clock.GetUtcNow().ToUnixTimeMilliseconds();
        Assert.False(log.ApplyRetention(appended + 1000, 1000, null, log.NextOffset));
        Assert.True(log.ApplyRetention(appended + 1001, 1000, null, log.NextOffset));
    }

    private static IEnumerable<long> SegmentStarts(IDisk disk) =>
        from file in disk.List($"/data/logs/{Make.GroupA}")
        where file.Name.EndsWith(".log", StringComparison.Ordinal)
        orderby file.Name
        select long.Parse(Path.GetFileNameWithoutExtension(file.Name), CultureInfo.InvariantCulture);
}
