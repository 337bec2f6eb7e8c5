using System.Collections.Concurrent;
using System.Diagnostics;
using System.Globalization;
using System.Text.RegularExpressions;
using Chronik.EndToEnd.Tests.Clusters.Processes;
using Confluent.Kafka;
using Xunit.Abstractions;

namespace Chronik.EndToEnd.Tests.Import;

/// <summary>Each client reads an imported topic to its end. Then it waits without spinning, and lags no more than at the source.</summary>
[Trait("Tier", "2")]
public sealed class ImportedReadersTests(ImportedTopic topic, ITestOutputHelper output) : IClassFixture<ImportedTopic>
{
    private const int WaitMs = 200;
    private const int FetchesToWatch = 6;

    private readonly string _group = $"group-{Guid.NewGuid():N}";

    [Fact]
    public Task The_command_consume() =>
        FollowAsync(Shell.Chronik, brokers => ["consume", ImportedTopic.Name, "-g", _group, "-o", "start", "-f", "-b", brokers]);

    [ClientFact(Client.Kcat)]
    public Task Kcat() => FollowAsync("kcat", brokers =>
    [
        "-b", brokers, "-u", "-q", "-X", "auto.offset.reset=earliest", "-X", $"fetch.wait.max.ms={WaitMs}",
        "-X", "auto.commit.interval.ms=100", "-G", _group, ImportedTopic.Name,
    ]);

    [ClientFact(Client.KafkaJs)]
    public Task Kafkajs() => FollowWithScriptAsync("node", "kafkajs_follow.js");

    [ClientFact(Client.KafkaPython)]
    public Task Kafka_python() => FollowWithScriptAsync(Installed.Python, "kafka_python_follow.py");

    [ClientFact(Client.Java)]
    public Task Java() => FollowAsync("java", brokers =>
    [
        .. Installed.JavaOptions, "org.apache.kafka.tools.consumer.ConsoleConsumer", "--bootstrap-server", brokers,
        "--topic", ImportedTopic.Name, "--group", _group, "--from-beginning", "--isolation-level", "read_committed",
        "--command-property", $"fetch.max.wait.ms={WaitMs}", "--command-property", "auto.commit.interval.ms=100",
    ]);

    [Fact]
    public async Task Confluent_Kafka()
    {
        using CancellationTokenSource stop = new();
        ConcurrentQueue<string> atSource = new();
        ConcurrentQueue<string> atCopy = new();
        Task reading = Task.WhenAll(Task.Run(() => Read(topic.Source, atSource)), Task.Run(() => Read(topic.Copy, atCopy)));
        try
        {
            await CompareAsync(atSource, atCopy);
        }
        finally
        {
            await stop.CancelAsync();
            await reading;
        }

        void Read(TestCluster cluster, ConcurrentQueue<string> values)
        {
            using IConsumer<Ignore, string> consumer = NewConsumer(cluster);
            consumer.Subscribe(ImportedTopic.Name);
            while (!stop.IsCancellationRequested)
                if (consumer.Consume(WaitMs) is { } record) values.Enqueue(record.Message.Value);
        }
    }

    private static async Task<double> FetchesAsync(TestCluster cluster)
    {
        string metrics = await cluster.Nodes[0].MetricsAsync();
        if (metrics.Length == 0) throw new RetryException("the node sends no metrics");
        Match fetches = Regex.Match(metrics, "\nchronik_gateway_requests_total.*api=\"Fetch\".* ([0-9]+)\n");
        Assert.True(fetches.Success, metrics);
        return double.Parse(fetches.Groups[1].Value, CultureInfo.InvariantCulture);
    }

    /// <summary>Waits for the last value, and returns the average time of the following fetches.</summary>
    private static async Task<TimeSpan> IdleFetchTimeAsync(TestCluster cluster, IEnumerable<string> lines)
    {
        await Eventually.GetAsync(() => Task.FromResult(string.Join('\n', lines)), text => ImportedTopic.Committed.All(text.Contains));
        long began = Stopwatch.GetTimestamp();
        double before = await Eventually.SucceedsAsync(() => FetchesAsync(cluster));
        double after = await Eventually.GetAsync(() => FetchesAsync(cluster), count => count >= before + FetchesToWatch);
        return Stopwatch.GetElapsedTime(began) / (after - before);
    }

    private static long[] Commits(IConsumer<Ignore, string> consumer) =>
        [.. consumer.Committed(ImportedTopic.Partitions, Eventually.Timeout).Select(one => one.Offset.Value)];

    private static long[] Ends(IConsumer<Ignore, string> consumer) =>
        [.. ImportedTopic.Partitions.Select(one => consumer.QueryWatermarkOffsets(one, Eventually.Timeout).High.Value)];

    private Task FollowWithScriptAsync(string program, string script) => FollowAsync(
        program, brokers => [Path.Combine(AppContext.BaseDirectory, "Scripts", script), brokers, ImportedTopic.Name, _group, $"{WaitMs}"]);

    private async Task FollowAsync(string program, Func<string, string[]> argumentsFor)
    {
        using Background atSource = new(program, argumentsFor(topic.Source.Brokers));
        using Background atCopy = new(program, argumentsFor(topic.Copy.Brokers));
        await CompareAsync(atSource.Lines, atCopy.Lines);
    }

    /// <summary>The arguments are the growing outputs of two running clients.</summary>
    private async Task CompareAsync(IEnumerable<string> atSource, IEnumerable<string> atCopy)
    {
        TimeSpan[] times = await Task.WhenAll(IdleFetchTimeAsync(topic.Source, atSource), IdleFetchTimeAsync(topic.Copy, atCopy));

        // A slow machine only lengthens a fetch. The margin is for the fetches that still bring markers.
        Assert.True(times[1].TotalMilliseconds > WaitMs / 4, $"a fetch takes {times[1]}, and {times[0]} at the source");

        using IConsumer<Ignore, string> source = NewConsumer(topic.Source);
        using IConsumer<Ignore, string> copy = NewConsumer(topic.Copy);
        Assert.Equal(Ends(source), Ends(copy));
        long[] reached = await Eventually.GetAsync(() => Task.FromResult(Commits(source)), offsets => offsets is [> 0, > 0, _]);
        output.WriteLine($"ends {string.Join(' ', Ends(source))}, commits at the source {string.Join(' ', reached)}");
        output.WriteLine($"commits at the copy {string.Join(' ', Commits(copy))}");
        await Eventually.TrueAsync(() => Commits(copy).Zip(reached).All(pair => pair.First >= pair.Second));
        IEnumerable<string> values = atCopy.Where(line => line.StartsWith(ImportedTopic.Prefix, StringComparison.Ordinal));
        Assert.Equal(ImportedTopic.Committed, values.Order(StringComparer.Ordinal));
    }

    private IConsumer<Ignore, string> NewConsumer(TestCluster cluster) => new ConsumerBuilder<Ignore, string>(new ConsumerConfig
    {
        BootstrapServers = cluster.Brokers,
        GroupId = _group,
        AutoOffsetReset = AutoOffsetReset.Earliest,
        AutoCommitIntervalMs = 100,
        FetchWaitMaxMs = WaitMs,
    }).Build();
}
