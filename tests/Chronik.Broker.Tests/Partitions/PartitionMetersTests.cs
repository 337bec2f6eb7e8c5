using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using Chronik.Broker.Partitions;
using Chronik.Model;
using Chronik.Protocol.RecordBatches;
using Chronik.Replication;
using Xunit;

namespace Chronik.Broker.Tests;

public sealed class PartitionMetersTests
{
    [Fact]
    public async Task Batches_records_duplicates_refusals_and_producers_are_counted()
    {
        await using NodeFixture node = await NodeFixture.StartAsync();
        Partition partition = await node.CreateAsync("t");
        ConcurrentDictionary<string, double> seen = new();
        using MeterListener listener = Listen(node, seen);
        await node.AppendAsync(partition, Batch(0, 3));
        await node.AppendAsync(partition, Batch(3, 2));
        await node.AppendAsync(partition, Batch(3, 2));
        await node.AppendAsync(partition, Batch(99, 1));
        listener.RecordObservableInstruments();

        // The metadata's batches count, too.
        Assert.True(seen["chronik.partition.appended.batches"] >= 2);
        Assert.True(seen["chronik.partition.appended.records"] >= 5);
        Assert.True(seen["chronik.partition.appended.bytes"] > 2 * RecordBatchView.HeaderSize);
        Assert.True(seen["chronik.raft.commit.latency.ms"] >= 2);
        Assert.Equal(1, seen["chronik.partition.duplicates"]);
        Assert.Equal(1, seen["chronik.partition.refused.batches"]);
        Assert.Equal(1, seen["chronik.partition.producers"]);
        Assert.True(seen["chronik.partition.log.end"] >= 5);
    }

    [Theory]
    [InlineData(600_000, "chronik.readindex.rounds", "chronik.readindex.latency")]
    [InlineData(0, "chronik.readindex.timeouts")]
    public async Task Linearizable_reads_are_counted_whether_they_are_confirmed_or_wait_too_long(int timeoutMs, params string[] counted)
    {
        PartitionLimits limits = new() { ReadIndexTimeout = TimeSpan.FromMilliseconds(timeoutMs) };
        await using NodeFixture node = await NodeFixture.StartAsync(limits: limits);
        Partition partition = await node.CreateAsync("t");
        ConcurrentDictionary<string, double> seen = new();
        using MeterListener listener = Listen(node, seen);
        Assert.Equal(timeoutMs > 0, await partition.ConfirmReadAsync().WaitAsync(Eventually.Timeout));
        listener.RecordObservableInstruments();
        Assert.All(counted, name => Assert.True(seen[name] >= 1));
    }

    [Fact]
    public async Task A_node_that_starts_again_does_not_count_old_records_again()
    {
        NodeFixture node = await NodeFixture.StartAsync();
        await node.AppendAsync(await node.CreateAsync("t"), Batch(0, 1_000));
        Assert.True(node.Node.Committed.Records >= 1_000);
        await using NodeFixture again = await node.CrashAsync();
        Partition? partition = null;
        await Eventually.TrueAsync(() => (partition = again.Node.Find(new TopicPartition("t", 0))) is { View.IsLeader: true });
        await again.AppendAsync(partition!, Batch(1_000, 1));
        Assert.InRange(again.Node.Committed.Records, 1, 999);
    }

    /// <summary>Adds up a node's metrics, and counts durations.</summary>
    private static MeterListener Listen(NodeFixture node, ConcurrentDictionary<string, double> seen)
    {
        MeterListener listener = new();
        listener.InstrumentPublished = (instrument, self) =>
        {
            if (node.Storage.Meters.Owns(instrument)) self.EnableMeasurementEvents(instrument);
        };
        listener.SetMeasurementEventCallback<long>((instrument, value, _, _) =>
            seen.AddOrUpdate(instrument.Name, value, (_, sum) => sum + value));
        listener.SetMeasurementEventCallback<double>((instrument, _, _, _) => seen.AddOrUpdate(instrument.Name, 1, (_, sum) => sum + 1));
        listener.Start();
        return listener;
    }

    private static RecordBatchBuilder Batch(int sequence, int records)
    {
        RecordBatchBuilder batch = new() { ProducerId = 1, ProducerEpoch = 0, BaseSequence = sequence };
        for (int i = 0; i < records; i++) batch.Add(1_000, null, "x"u8.ToArray());
        return batch;
    }
}
