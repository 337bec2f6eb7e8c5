using Akka.Actor;
using Chronik.Broker.Partitions;
using Chronik.Model;
using Chronik.Protocol.RecordBatches;
using Chronik.Replication;
using Chronik.Storage;
using Xunit;

namespace Chronik.Broker.Tests;

/// <summary>What a node continues after a crash.</summary>
public sealed class RestartTests
{
    [Theory]
    [InlineData(4)]
    [InlineData(10_000)]
    public async Task A_replay_gives_the_same_segments_as_the_first_run(int metadataLogRecords)
    {
        NodeFixture first = await NodeFixture.StartAsync(metadataLogRecords: metadataLogRecords);
        Partition visits = await first.CreateAsync("visits", 1, new("segment.ms", "1000"), new("retention.ms", "-1"));
        for (int i = 0; i < 10; i++) await first.CreateAsync($"other-{i}");
        for (int i = 0; i < 12; i++) await first.AppendAsync(visits, new RecordBatchBuilder().Add(i * 600, null, [1]));
        long[] segments = SegmentsOf(visits);

        await using NodeFixture second = await first.CrashAsync();

        await Eventually.TrueAsync(() => second.Node.Find(visits.Name)?.View.HighWatermark.Value == 12);
        Assert.Equal([0, 2, 4, 6, 8, 10], segments);
        Assert.Equal(segments, SegmentsOf(second.Node.Find(visits.Name)!));
    }

    [Fact]
    public async Task The_check_for_damage_goes_on_after_its_actor_has_failed()
    {
        PartitionLimits quick = new() { ScrubInterval = TimeSpan.FromMilliseconds(100) };
        await using NodeFixture node = await NodeFixture.StartAsync(limits: quick);
        await Eventually.TrueAsync(() => node.Storage.Scrub.Read() is not null);
        IActorRef scan = await node.Actors.ActorSelection("/user/chronik/partitions/scrubber/scan").ResolveOne(Eventually.Timeout);

        await scan.GracefulStop(Eventually.Timeout, Kill.Instance);

        long lastPass = node.Storage.Scrub.Read()!.BeganMs;
        await Eventually.TrueAsync(() => node.Storage.Scrub.Read()?.BeganMs > lastPass);
    }

    [Fact]
    public async Task The_check_for_damage_saves_its_progress_and_ends_the_same_pass_after_a_crash()
    {
        PartitionLimits slow = new() { ScrubInterval = TimeSpan.FromSeconds(60), ScrubRate = 1 };
        NodeFixture first = await NodeFixture.StartAsync();
        Partition orders = await first.CreateAsync("orders");
        for (int i = 0; i < 4; i++) await first.AppendAsync(orders, new string('x', 300_000));
        NodeFixture second = await first.CrashAsync(limits: slow);
        await Eventually.TrueAsync(() => second.Storage.Scrub.Read() is not null);
        ScrubProgress saved = second.Storage.Scrub.Read()!;
        Assert.Equal((orders.Id, true), (saved.Partition, saved.Offset > KafkaOffset.Zero));

        await using NodeFixture third = await second.CrashAsync(limits: slow with { ScrubRate = 0 });

        await Eventually.TrueAsync(() => third.Storage.Scrub.Read() is { Partition: null });
        Assert.Equal(saved.BeganMs, third.Storage.Scrub.Read()!.BeganMs);
    }

    private static long[] SegmentsOf(Partition partition) => [.. partition.View.Log.Segments.Select(segment => segment.BaseOffset)];
}
