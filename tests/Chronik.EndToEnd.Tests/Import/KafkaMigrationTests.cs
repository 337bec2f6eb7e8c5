using System.Text.RegularExpressions;
using Chronik.EndToEnd.Tests.Clusters;
using Confluent.Kafka;
using Confluent.Kafka.Admin;
using Xunit.Abstractions;

namespace Chronik.EndToEnd.Tests.Import;

/// <summary>Follows docs/migrate/from-kafka.md from three nodes of Apache Kafka to three of Chronik, with live writes and kills.</summary>
[Collection(Scenario.Collection)]
public sealed class KafkaMigrationTests(ITestOutputHelper output) : MigrationTest(output)
{
    private const string MovedKey = "moved";

    private readonly Billing _billing = new();

    [ClientFact(Client.Java, Client.Kcat)]
    [Trait("Tier", "3")]
    public async Task TheGuide_works_as_printed_and_each_record_keeps_its_offset()
    {
        await StartClustersAsync();
        await KafkaContents.CreateAsync(AtKafka);
        await using (LiveTransactions writes = new(AtKafka))
        {
            await writes.AdvancesAsync();
            await _billing.ReadAsync(AtKafka, () => _billing.Seen.CountBy(one => one.Partition).Count(one => one.Value >= 5) == 3);
            await KafkaContents.CleanAsync(AtKafka);
            await PlanAsync();
            await CopyWithKillsAsync(writes);
            await Guide.RunAsync("import status");
            Assert.Contains("equal", await Guide.RunAsync("import verify"), StringComparison.Ordinal);
            await Guide.RunAsync("import group billing");
        }

        await FinishTooEarlyAsync();
        await CutOverAsync();
        await Guide.TypeAsync("chronik import finish clicks history prices --from kafka");
        await Importer.SucceedsAsync();
        Assert.Equal(4, Regex.Count(await Guide.RunAsync("import status"), "\tfinished\t"));
        await CompareAsync();
        Assert.Empty(Guide.UnusedOutside(MigrationGuide.StreamsSection));
    }

    private static IEnumerable<KcatRecord> LastValues(KcatRecord[] records) =>
        records.GroupBy(one => one.Key, (_, ofKey) => ofKey.Last()).OrderBy(one => one.Offset);

    private static void AssertEqual(IEnumerable<KcatRecord> expected, IEnumerable<KcatRecord> actual) =>
        Assert.Equal(expected.Select(one => one.ToString()), actual.Select(one => one.ToString()));

    private async Task PlanAsync()
    {
        await CreateProfilesAsync();
        string plan = await Guide.RunAsync("import plan");
        Assert.Matches(@"orders\t3\t3\t\d", plan);
        Assert.Contains("billing\tstopped\tnot moved\torders", plan, StringComparison.Ordinal);
        Assert.Contains("history: 3 replicas here, 2 at the source", plan, StringComparison.Ordinal);
        Assert.Contains("chronik user create shop", plan, StringComparison.Ordinal);
        await Guide.TypeAsync("chronik user create shop --password-file password");
    }

    private async Task CopyWithKillsAsync(LiveTransactions writes)
    {
        StartImporter();
        await Importer.PrintsAsync("4 topics");
        await CopyFollowsAsync(writes);
        Importer.Kill();
        StartImporter();
        await CopyFollowsAsync(writes);
        await AtKafka.RunAsync("topic partitions orders 4");
        await Eventually.GetAsync(() => AtChronik.ReadAsync("orders"), records => records.Any(one => one.Partition == 3));

        KafkaNodes.Kill((await AtKafka.Client.LeadersAsync("orders"))[0].Value);
        await CopyFollowsAsync(writes);
        ChronikNodes[(await AtChronik.Client.LeadersAsync("orders"))[0]].Kill();
        await CopyFollowsAsync(writes);
        await Task.WhenAll(KafkaNodes.StartAllAsync(), ChronikNodes.StartAllAsync());
        await CopyFollowsAsync(writes);
    }

    /// <summary>Waits until Kafka has new orders, and Chronik has them, too.</summary>
    private async Task CopyFollowsAsync(LiveTransactions writes)
    {
        await writes.AdvancesAsync();
        string[] wanted = [.. (await AtKafka.ReadAsync("orders")).Select(one => one.ToString())];
        await Eventually.GetAsync(
            () => AtChronik.ReadAsync("orders"), copied => !wanted.Except(copied.Select(one => one.ToString())).Any());
        Output.WriteLine($"{DateTime.UtcNow:HH:mm:ss} {wanted.Length} orders are copied");
    }

    /// <summary>Waits until Kafka has written its last markers, and they are copied.</summary>
    private async Task CaughtUpAsync() =>
        await Eventually.GetAsync(() => Guide.RunAsync("import status"), text => Regex.Count(text, "\timporting\t0\t0\n") == 4);

    private async Task FinishTooEarlyAsync()
    {
        await CaughtUpAsync();
        using (IProducer<string, string?> open = Transactions.NewProducer(new(AtKafka.Shop()), "forgetful"))
        {
            open.BeginTransaction();
            TopicPartitionOffset at = (await open.ProduceAsync("orders", new() { Value = "aborted" })).TopicPartitionOffset;
            string cause = $"orders-{at.Partition.Value}: the source has an open transaction of producer .*from offset {at.Offset} on";
            Assert.Matches(cause, await Guide.RefusalAsync("import finish orders"));
            open.EndTransaction(isCommit: false);
        }

        // Without an importer, finish cannot succeed even if a busy machine holds the producer up for the whole quiet time.
        await CaughtUpAsync();
        Importer.Kill();
        await using NumberProducer producer = new(AtKafka, "not moved");
        await Eventually.TrueAsync(() => producer.Acknowledged > 0);
        Assert.Contains("the source still grows", await Guide.RefusalAsync("import finish orders"), StringComparison.Ordinal);
        StartImporter();
        await producer.StopAsync();
    }

    private async Task CutOverAsync()
    {
        await using NumberProducer producer = new(AtChronik, MovedKey);
        await Eventually.GetAsync(
            () => Task.WhenAll(ChronikNodes.Nodes.Select(node => node.MetricsAsync())),
            all => all.Any(metrics => Regex.IsMatch(metrics, "api=\"Produce\",error=\"NotEnoughReplicas\".*} [1-9]")));
        Assert.Equal(0, producer.Acknowledged);
        string finished = await Guide.RunAsync("import finish orders");
        string[] sent = await producer.StopAsync();
        Assert.Equal(sent, (await AtChronik.ReadAsync("orders")).Where(one => one.Key == MovedKey).Select(one => one.Payload));
        await FenceAsync(Regex.Match(finished, "chronik acl deny .*").Value);
    }

    private async Task FenceAsync(string command)
    {
        await AtKafka.RunAsync("acl allow admin --operation Alter --cluster");
        await AtKafka.AllKnowAsync("admin", AclOperation.Alter);
        await Guide.TypeAsync(command);
        await AtKafka.AllKnowAsync("*", AclOperation.Write);
        using IProducer<Null, string> late = new ProducerBuilder<Null, string>(AtKafka.Shop()).Build();
        KafkaException refusal = await Assert.ThrowsAnyAsync<KafkaException>(() => late.ProduceAsync("orders", new() { Value = "late" }));
        Assert.Equal(ErrorCode.TopicAuthorizationFailed, refusal.Error.Code);
    }

    private async Task CompareAsync()
    {
        KcatRecord[] orders = await AtChronik.ReadAsync("orders");
        AssertEqual(await AtKafka.ReadAsync("orders"), orders.Where(one => one.Key != MovedKey));
        Assert.NotNull(orders[0].Headers);

        KcatRecord[] clicks = await AtChronik.ReadAsync("clicks");
        AssertEqual(await AtKafka.ReadAsync("clicks"), clicks);
        Assert.Equal("logappend", clicks[0].TsType);

        KcatRecord[] history = await AtChronik.ReadAsync("history");
        AssertEqual(await AtKafka.ReadAsync("history"), history);
        Assert.Equal(KafkaContents.HistoryStart, history[0].Offset);

        KcatRecord[] prices = await AtChronik.ReadAsync("prices");
        AssertEqual(LastValues(await AtKafka.ReadAsync("prices")), LastValues(prices));
        Assert.Contains(prices, one => one is { Key: "deleted", Payload: null });

        await _billing.ReadAsync(AtChronik, () => _billing.Seen.Count == orders.Length);
        Assert.Equal(orders.Select(one => (one.Partition, one.Offset)), _billing.Seen.OrderBy(one => one.Partition));
    }
}
