using System.Diagnostics;
using System.Text;
using Chronik.Client;
using Chronik.EndToEnd.Tests.Standalone;
using Confluent.Kafka;

namespace Chronik.EndToEnd.Tests.Clients;

/// <summary>
/// A running producer goes on with a sequence above 0 in a partition that does not know it. The leader refuses its first batch once, and
/// no application may notice that. Each producer has its own topic, and several batches in flight.
/// </summary>
[Trait("Tier", "2")]
public sealed class ForgottenProducerTests : IAsyncLifetime
{
    private const int Burst = 40;

    private readonly BrokerProcess _broker = new()
    {
        Arguments =
        {
            "--set", "chronik.producer-expiration=2s", "--set", "chronik.retention-check-interval=200ms",
            "--set", "chronik.broker.transaction.state.log.num.partitions=1", "--set", "chronik.broker.auto.create.topics.enable=false",
        },
    };

    public async Task InitializeAsync()
    {
        _broker.Arguments.AddRange(["--set", $"chronik.remote.store={Directory.CreateDirectory(ReleasedFolder.StoreOf(_broker))}"]);
        await _broker.StartAsync();
    }

    public async Task DisposeAsync() => await _broker.DisposeAsync();

    [ClientTheory(Client.Java)]
    [InlineData("idempotent")]
    [InlineData("transactional")]
    public async Task Java_goes_on(string topic)
    {
        string script = Path.Combine(AppContext.BaseDirectory, "Scripts", "BurstProducer.java");
        string[] arguments = [.. Installed.JavaOptions, "-Dlog4j2.level=OFF", script, _broker.Bootstrap, $"{Burst}"];
        using Process java =
            Process.Start(new ProcessStartInfo("java", arguments) { RedirectStandardInput = true, RedirectStandardOutput = true })!;
        try
        {
            await ForgetInEveryWayAsync(topic, async _ =>
            {
                await java.StandardInput.WriteLineAsync(topic);
                Assert.Equal("ok", await java.StandardOutput.ReadLineAsync());
            });
        }
        finally
        {
            java.Kill();
        }
    }

    [Theory]
    [InlineData("idempotent")]
    [InlineData("transactional")]
    public async Task Librdkafka_goes_on(string topic)
    {
        bool isTransactional = topic == "transactional";
        ProducerConfig config = new() { BootstrapServers = _broker.Bootstrap, EnableIdempotence = true, BatchNumMessages = 2 };
        if (isTransactional) config.TransactionalId = topic;
        using IProducer<Null, string> producer = new ProducerBuilder<Null, string>(config).SetLogHandler((_, _) => { }).Build();
        if (isTransactional) producer.InitTransactions(Eventually.Timeout);
        await ForgetInEveryWayAsync(topic, async values =>
        {
            if (isTransactional) producer.BeginTransaction();
            await Task.WhenAll(values.Select(value => producer.ProduceAsync(topic, new() { Value = value })));
            if (isTransactional) producer.CommitTransaction(Eventually.Timeout);
        });
    }

    [Fact]
    public async Task Our_client_goes_on()
    {
        await using ChronikClient client = new(_broker.Bootstrap);
        await ForgetInEveryWayAsync("idempotent", async values =>
        {
            foreach (string value in values) await client.SendAsync("idempotent", Encoding.UTF8.GetBytes(value));
        });
    }

    private static string[] Bursts(int first, int count) => [.. Enumerable.Range(first * Burst, count * Burst).Select(value => $"{value}")];

    private async Task ForgetInEveryWayAsync(string topic, Func<string[], Task> send)
    {
        await ChronikAsync($"topic create {topic} -p 1");
        await SendAsync(burst: 0, firstInTopic: 0);
        await Eventually.TrueAsync(HasNoProducersAsync, "the producer expires");
        await SendAsync(burst: 1, firstInTopic: 0);

        await ChronikAsync($"topic delete {topic}");
        await ChronikAsync($"topic create {topic} -p 1 -c remote.storage.enable=true");
        await SendAsync(burst: 2, firstInTopic: 2);
        if (topic == "transactional") return; // After a restore, such a producer must start again.

        await ChronikAsync("cluster backup");
        _broker.Kill();
        Directory.Delete(_broker.Data, recursive: true);
        await _broker.StartAsync();
        await ChronikAsync("cluster restore --force");
        await Eventually.TrueAsync(HasNoProducersAsync, "the restored producer expires");
        await SendAsync(burst: 3, firstInTopic: 2);

        async Task SendAsync(int burst, int firstInTopic)
        {
            await send(Bursts(burst, 1)).WaitAsync(Eventually.Timeout);
            string[] expected = Bursts(firstInTopic, burst + 1 - firstInTopic);
            await Eventually.GetAsync(
                () => ChronikAsync($"consume {topic}"), read => read == $"{string.Join('\n', expected)}\n", "each record once, in order");
        }
    }

    private async Task<bool> HasNoProducersAsync()
    {
        using HttpClient http = new();
        string[] metrics = (await http.GetStringAsync(new Uri($"http://127.0.0.1:{_broker.HttpPort}/metrics"))).Split('\n');
        return metrics.Where(line => line.StartsWith("chronik_partition_producers", StringComparison.Ordinal))
            .All(line => line.Split(' ')[1] == "0");
    }

    private Task<string> ChronikAsync(string command) => Shell.RunAsync(Shell.Chronik, [.. command.Split(' '), "-b", _broker.Bootstrap]);
}
