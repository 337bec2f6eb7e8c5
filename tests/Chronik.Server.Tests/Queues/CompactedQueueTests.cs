using System.Text;
using Chronik.Client;
using Chronik.Gateway.Tests;
using Chronik.Protocol.Compression;
using Chronik.Protocol.RecordBatches;
using static Chronik.Server.Tests.Queues.TestWorker;

namespace Chronik.Server.Tests.Queues;

/// <summary>The gateway keeps a batch of which a member has taken a part, and compaction then changes that batch.</summary>
public sealed class CompactedQueueTests
{
    [Theory]
    [InlineData(CompressionType.None)]
    [InlineData(CompressionType.Zstd)]
    internal async Task A_removed_record_is_not_delivered_from_a_cached_batch(CompressionType codec)
    {
        await using TestCluster rig = new()
        {
            Adjust = options => options with
            {
                Partitions = options.Partitions with { CompactionInterval = TimeSpan.FromMilliseconds(20) },
            },
        };
        ChronikHost host = await rig.StartAloneAsync([("chronik.broker.offsets.topic.num.partitions", "1")]);
        string server = $"{host.KafkaEndpoints[0]}";
        await RunAsync(server, $"topic create {Jobs} -p 1");
        await RunAsync(server, $"topic config {Jobs} segment.ms=1 retention.ms=-1");

        // A new segment also ends the use of cached batches, so all records are written first.
        using KafkaClient producer = await KafkaClient.ConnectAsync(host.KafkaEndpoints[0]);
        await ProduceAsync(timestamp: 1_000, "a1", "b1", "c1", "b2");
        await ProduceAsync(timestamp: 2_000, "d1");
        await using TestWorker worker = await JoinAsync(server);
        Job job = await worker.NextAsync();
        Assert.Equal(0, job.Record.Offset);

        await RunAsync(server, $"topic config {Jobs} cleanup.policy=compact");
        await Eventually.GetAsync(() => RunAsync(server, $"consume {Jobs}"), values => values == "a1\nc1\nb2\nd1\n");

        foreach (string value in (string[])["c1", "b2", "d1"])
        {
            worker.Queue.FinishJob(job, JobAnswer.Accept);
            job = await worker.NextAsync();
            Assert.Equal((value, 1), (Encoding.UTF8.GetString(job.Record.Value!), job.DeliveryCount));
        }

        await worker.FinishAsync(job);

        // The first letter of a value is its key.
        async Task ProduceAsync(long timestamp, params string[] values)
        {
            RecordBatchBuilder batch = new() { Compression = codec };
            foreach (string value in values) batch.Add(timestamp, Encoding.UTF8.GetBytes(value[..1]), Encoding.UTF8.GetBytes(value));
            await producer.CallAsync(KafkaClient.Produce(Jobs, batch.Build()), 9);
        }
    }
}
