using System.Collections.Concurrent;
using Chronik.EndToEnd.Tests.Clusters.Processes;
using Chronik.EndToEnd.Tests.Recovery;
using Confluent.Kafka;

namespace Chronik.EndToEnd.Tests.Import;

/// <summary>Programs keep an offset with the source's leader epoch. They move while the copy lags, or after it is finished.</summary>
[Trait("Tier", "2")]
public sealed class StoredOffsetTests : IAsyncLifetime
{
    private const string Topic = "orders";
    private const int Stored = 3;

    private readonly TestCluster _source = new(1, null, ImportedTopic.Settings);
    private readonly TestCluster _copy = new(1, null, ImportedTopic.Settings);

    public Task InitializeAsync() => Task.WhenAll(_source.StartAllAsync(), _copy.StartAllAsync());

    public async Task DisposeAsync()
    {
        await _source.DisposeAsync();
        await _copy.DisposeAsync();
    }

    [ClientFact(Client.Java)]
    public Task Java_and_librdkafka_continue_with_epoch_0() => MoveAsync(epoch: 0);

    [ClientFact(Client.Java)]
    public Task Java_and_librdkafka_continue_with_epoch_7() => MoveAsync(epoch: 7);

    private static string NextValue(IConsumer<Ignore, string> consumer) => consumer.Consume(Eventually.Timeout).Message.Value;

    private static async Task AssertContinuesAsync(Background java, IConsumer<Ignore, string> librdkafka)
    {
        await java.PrintsAsync("value-next");
        Assert.DoesNotContain("value-done", java.Output, StringComparison.Ordinal);
        Assert.Equal("value-next", NextValue(librdkafka));
    }

    private async Task MoveAsync(int epoch)
    {
        await CreateSourceAsync(epoch);
        await WriteAsync("value-done");
        using (Background first = StartImporter()) await first.PrintsAsync("caught up");
        await WriteAsync("value-done", "value-done", "value-next");

        ConcurrentQueue<string> log = new();
        using (Background java = StartJava(epoch))
        using (IConsumer<Ignore, string> librdkafka = StartLibrdkafka(epoch, log))
        {
            await java.PrintsAsync("has fetched");
            await Eventually.TrueAsync(() =>
                librdkafka.Consume(10) is not null || log.Any(line => line.Contains("Received FetchResponse", StringComparison.Ordinal)));
            using Background importer = StartImporter();
            await AssertContinuesAsync(java, librdkafka);
            await _copy.Nodes[0].RunAsync($"import finish {Topic} --quiet-for 0s --from {_source.Brokers}");
        }

        using Background lateJava = StartJava(epoch);
        using IConsumer<Ignore, string> lateLibrdkafka = StartLibrdkafka(epoch, log);
        await AssertContinuesAsync(lateJava, lateLibrdkafka);
    }

    /// <summary>Each restart of the source begins a leader epoch.</summary>
    private async Task CreateSourceAsync(int epoch)
    {
        NodeProcess node = _source.Nodes[0];
        await node.RunAsync($"topic create {Topic} -p 1");
        while (true)
        {
            await _source.Client.LeaderAsync(Topic, 0);
            if ((await _source.Client.MetadataAsync(Topic)).Topics[0].Partitions[0].LeaderEpoch >= epoch) return;
            await node.StopAsync();
            node.Start();
            await node.ReadyAsync();
        }
    }

    private async Task WriteAsync(params string[] values)
    {
        using IProducer<Null, string> producer =
            new ProducerBuilder<Null, string>(new ProducerConfig { BootstrapServers = _source.Brokers }).Build();
        foreach (string value in values) await producer.ProduceAsync(Topic, new() { Value = value });
    }

    private Background StartImporter() => new(Shell.Chronik, "import", "run", "--from", _source.Brokers, "-b", _copy.Brokers);

    private Background StartJava(int epoch)
    {
        string script = Path.Combine(AppContext.BaseDirectory, "Scripts", "SeekingConsumer.java");
        return new("java", [.. Installed.JavaOptions, "-Dlog4j2.level=OFF", script, _copy.Brokers, Topic, $"{Stored}", $"{epoch}"]);
    }

    private IConsumer<Ignore, string> StartLibrdkafka(int epoch, ConcurrentQueue<string> log)
    {
        ConsumerConfig config = new()
        {
            BootstrapServers = _copy.Brokers,
            GroupId = "unused",
            EnableAutoCommit = false,
            AutoOffsetReset = AutoOffsetReset.Error,
            Debug = "protocol",
        };
        IConsumer<Ignore, string> consumer =
            new ConsumerBuilder<Ignore, string>(config).SetLogHandler((_, line) => log.Enqueue(line.Message)).Build();
        consumer.Assign(new TopicPartitionOffset(Topic, 0, Stored, epoch));
        return consumer;
    }
}
