using System.Globalization;
using Chronik.EndToEnd.Tests.Clusters;
using Confluent.Kafka;
using Xunit.Abstractions;

namespace Chronik.EndToEnd.Tests.Import;

/// <summary>Moves an application of Kafka Streams with exactly-once by the steps of docs/migrate/from-kafka.md.</summary>
[Collection(Scenario.Collection)]
public sealed class StreamsMigrationTests(ITestOutputHelper output) : MigrationTest(output)
{
    private const string Repartition = "shop-by-repartition";
    private const int Kinds = 7;

    private readonly List<string> _words = [];

    [ClientFact(Client.Streams, Client.Kcat)]
    [Trait("Tier", "2")]
    public async Task The_application_counts_each_word_once_although_the_importer_was_killed()
    {
        await StartClustersAsync();
        await AtKafka.RunAsync("acl allow admin --operation All --cluster --topic * --group *");
        foreach (string topic in (string[])["shop-in", "shop-out"]) await AtKafka.Client.CreateTopicAsync(topic, 2, replicas: 3);
        Background application = StartApplication(AtKafka);
        await WriteAsync(AtKafka);
        await CountsAreExactAsync(AtKafka);
        await CreateProfilesAsync();
        StartImporter();
        await Importer.PrintsAsync("caught up");
        await CountsAreExactAsync(AtChronik);

        // Only a copy that has begun reports a skip. Streams may have purged all records before the importer came.
        await Eventually.GetAsync(() => AtChronik.EndAsync(Repartition, 0), end => end > 0);
        Importer.Kill();
        await WriteAsync(AtKafka);
        await CountsAreExactAsync(AtKafka);
        await Eventually.GetAsync(() => AtKafka.ReadAsync(Repartition), kept => kept.Length == 0, "Streams purges its records");
        StartImporter();
        await Importer.PrintsAsync("before they were copied");

        // The application stops in the middle of its input, and more arrives while it moves.
        await WriteAsync(AtKafka);
        await application.StopAsync();
        await WriteAsync(AtKafka);
        Assert.Contains($"import finish {Repartition} shop-counts-changelog", await Guide.RunAsync("import group shop"));
        await Guide.RunAsync("import finish shop-out");
        StartApplication(AtChronik);
        await WriteAsync(AtKafka);
        await CountsAreExactAsync(AtChronik);

        await Guide.TypeAsync("chronik import finish shop-in --from kafka");
        await Importer.SucceedsAsync();
        await WriteAsync(AtChronik);
        await CountsAreExactAsync(AtChronik);
        await Guide.RunAsync("import status");
        Assert.Empty(Guide.UnusedIn(MigrationGuide.StreamsSection));
    }

    private Background StartApplication(Side side) => Keep("Streams", new Background(
        "java", "-Xmx256m", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-XX:-UsePerfData", $"-Djava.io.tmpdir={Folder}", "-cp",
        string.Join(Path.PathSeparator, [Path.Combine(Installed.KafkaHome!, "libs", "*"), .. Installed.StreamsJars]),
        Path.Combine(AppContext.BaseDirectory, "Scripts", "WordTally.java"), side.PlainBrokers, Path.Combine(Folder, "state")));

    private async Task WriteAsync(Side side)
    {
        ProducerConfig config = new() { BootstrapServers = side.PlainBrokers, EnableIdempotence = true };
        using IProducer<Null, string> producer = new ProducerBuilder<Null, string>(config).Build();
        string[] words = [.. Enumerable.Range(_words.Count, 200).Select(number => $"word-{number % Kinds}")];
        await Task.WhenAll(words.Select((word, i) => producer.ProduceAsync(new TopicPartition("shop-in", i % 2), new() { Value = word })));
        _words.AddRange(words);
    }

    /// <summary>The output has each word with the counts 1, 2, 3 and so on, up to how often it was written.</summary>
    private async Task CountsAreExactAsync(Side side)
    {
        KcatRecord[] counts = await Eventually.GetAsync(() => side.ReadAsync("shop-out"), all => all.Length >= _words.Count);
        foreach ((string word, int times) in _words.CountBy(word => word))
        {
            IEnumerable<string?> seen = counts.Where(one => one.Key == word).Select(one => one.Payload);
            Assert.Equal(Enumerable.Range(1, times).Select(count => count.ToString(CultureInfo.InvariantCulture)), seen);
        }
    }
}
