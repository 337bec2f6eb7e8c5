using System.Text.RegularExpressions;
using Chronik.Server.Hosting;
using Chronik.Server.Tests.Metrics;
using Chronik.Storage;
using Chronik.Storage.Testing;
using Chronik.Storage.Tests;
using Confluent.Kafka;

namespace Chronik.Server.Tests;

/// <summary>A real client writes while the checkpoints hang.</summary>
[Trait("Tier", "2")]
public sealed class WalBoundTests
{
    private const int BoundBytes = 1 << 20;
    private const int ValueBytes = 50_000;

    [Fact]
    public async Task A_client_is_refused_at_the_bound_and_its_retries_write_each_record_once()
    {
        using ManualResetEventSlim mayCheckpoint = new(initialState: true);
        HookedDisk disk = new(new MemoryDisk()) { Opening = HoldCheckpoint };
        await using TestCluster cluster = new()
        {
            Adjust = options => options with { Storage = options.Storage with { WalFileBytes = 128 << 10, WalMaxBytes = BoundBytes / 2 } },
        };
        ChronikHost host = await cluster.StartAloneAsync([], parts: new HostParts { Disk = disk });
        await TestCluster.CreateTopicAsync(host.Node!, "t", partitions: 1, replicas: 1);
        ProducerConfig config = new() { BootstrapServers = $"{host.KafkaEndpoints[0]}", EnableIdempotence = true };
        using IProducer<Null, byte[]> producer = new ProducerBuilder<Null, byte[]>(config).SetLogHandler((_, _) => { }).Build();

        mayCheckpoint.Reset();
        Task writing = WriteAsync();
        try
        {
            string metrics = await Eventually.GetAsync(
                async () => (await Scrape.OfAsync(host)).Text,
                text => Regex.IsMatch(text, @"refused_batches_total\S*NotEnoughReplicas""\} [1-9]"));
            Assert.Matches($@"\nchronik_wal_bound_bytes\S* {BoundBytes}\b", metrics);
            Assert.False(writing.IsCompleted);
        }
        finally
        {
            mayCheckpoint.Set();
        }

        await writing.WaitAsync(Eventually.Timeout);

        void HoldCheckpoint(string path)
        {
            if (path.EndsWith(CheckpointFile.TemporarySuffix, StringComparison.Ordinal)) mayCheckpoint.Wait(Eventually.Timeout);
        }

        async Task WriteAsync()
        {
            Message<Null, byte[]> message = new() { Value = new byte[ValueBytes] };
            for (int i = 0; i < 2 * BoundBytes / ValueBytes; i++) Assert.Equal(i, (await producer.ProduceAsync("t", message)).Offset.Value);
        }
    }
}
