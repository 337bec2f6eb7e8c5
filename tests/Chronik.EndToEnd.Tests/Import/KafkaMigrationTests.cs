using System.Text.RegularExpressions;
using Chronik.EndToEnd.Tests.Clusters;
using Chronik.EndToEnd.Tests.Clusters.Processes;
using Confluent.Kafka;
using Confluent.Kafka.Admin;
using Xunit.Abstractions;

namespace Chronik.EndToEnd.Tests.Import;

/// <summary>Follows docs/migration.md from three nodes of Apache Kafka to three of Chronik, with live writes and kills.</summary>
[Collection(Scenario.Collection)]
public sealed class KafkaMigrationTests : IAsyncLifetime
{
    private const string MovedKey = "moved";

    private readonly string _folder = Directory.CreateTempSubdirectory("chronik-migration-").FullName;
    private readonly List<Background> _importers = [];
    private readonly Billing _billing = new();
    private readonly ITestOutputHelper _output;
    private readonly Side _kafka;
    private readonly Side _chronik;
    private readonly KafkaNodes _kafkaNodes;
    private readonly TestCluster _chronikNodes;
    private readonly MigrationGuide _guide;

    public KafkaMigrationTests(ITestOutputHelper output)
    {
        _output = output;
        _kafka = new Side(_folder, "kafka");
        _chronik = new Side(_folder, "chronik");
        _kafkaNodes = new KafkaNodes(_folder, _kafka);
        _guide = new MigrationGuide(_folder, _kafka, _chronik, output);
        _chronikNodes = new TestCluster(Side.Nodes, PlaceOf,
        [
            .. ImportedTopic.Settings, "--set", "chronik.kafka.acls=on", "--set", "chronik.broker.super.users=User:admin;User:ANONYMOUS",
            "--set", $"chronik.admin-password-file={PasswordFile}", "--set", $"chronik.broker.ssl.keystore.location={_chronik.Keystore}",
        ]);
    }

    private string PasswordFile => Path.Combine(_folder, "password");

    public Task InitializeAsync() => File.WriteAllTextAsync(PasswordFile, Side.Password);

    public async Task DisposeAsync()
    {
        _importers.ForEach(importer => importer.Dispose());
        _kafkaNodes.Dispose();
        await _chronikNodes.DisposeAsync();
        Directory.Delete(_folder, recursive: true);
        foreach (Background importer in _importers) _output.WriteLine($"== importer\n{importer.Output}");
        _output.WriteLine($"{_kafkaNodes.Story()}\n{_chronikNodes.Story()}");
    }

    [ClientFact(Client.Java, Client.Kcat)]
    [Trait("Tier", "3")]
    public async Task The_guide_works_as_printed_and_each_record_keeps_its_offset()
    {
        await _kafkaNodes.FormatAsync();
        await _kafkaNodes.StartAllAsync();
        await _chronikNodes.StartAllAsync();
        await KafkaContents.CreateAsync(_kafka);
        await using (LiveTransactions writes = new(_kafka))
        {
            await writes.AdvancesAsync();
            await _billing.ReadAsync(_kafka, () => _billing.Seen.CountBy(one => one.Partition).Count(one => one.Value >= 5) == 3);
            await KafkaContents.CleanAsync(_kafka);
            await PlanAsync();
            await CopyWithKillsAsync(writes);
            await _guide.RunAsync("import status");
            Assert.Contains("equal", await _guide.RunAsync("import verify"), StringComparison.Ordinal);
            await _guide.RunAsync("import group");
        }

        await FinishTooEarlyAsync();
        await CutOverAsync();
        await _guide.TypeAsync("chronik import finish clicks history prices --from kafka");
        await _importers[^1].SucceedsAsync();
        Assert.Equal(4, Regex.Count(await _guide.RunAsync("import status"), "\tfinished\t"));
        await CompareAsync();
        Assert.Empty(_guide.Unused);
    }

    private static IEnumerable<KcatRecord> LastValues(KcatRecord[] records) =>
        records.GroupBy(one => one.Key, (_, ofKey) => ofKey.Last()).OrderBy(one => one.Offset);

    private static void AssertEqual(IEnumerable<KcatRecord> expected, IEnumerable<KcatRecord> actual) =>
        Assert.Equal(expected.Select(one => one.ToString()), actual.Select(one => one.ToString()));

    private NodePlace PlaceOf(int node) => TestCluster.OnLoopback() with
    {
        KafkaPort = _chronik.PlainPort(node),
        LoginPort = _chronik.SecurePort(node),
        LoginProtocol = "SASL_SSL",
    };

    private void StartImporter() => _importers.Add(_guide.Start("import run"));

    private async Task PlanAsync()
    {
        await _guide.RunAsync("profile create kafka");
        await _guide.RunAsync("profile create chronik");
        await _guide.RunAsync("profile use");
        string plan = await _guide.RunAsync("import plan");
        Assert.Matches(@"orders\t3\t3\t\d", plan);
        Assert.Contains("billing\tstopped\tnot moved\torders", plan, StringComparison.Ordinal);
        Assert.Contains("history: 3 replicas here, 2 at the source", plan, StringComparison.Ordinal);
        Assert.Contains("chronik user create shop", plan, StringComparison.Ordinal);
        await _guide.TypeAsync("chronik user create shop --password-file password");
    }

    private async Task CopyWithKillsAsync(LiveTransactions writes)
    {
        StartImporter();
        await _importers[^1].PrintsAsync("4 topics");
        await CopyFollowsAsync(writes);
        _importers[^1].Kill();
        StartImporter();
        await CopyFollowsAsync(writes);
        await _kafka.RunAsync("topic partitions orders 4");
        await Eventually.GetAsync(() => _chronik.ReadAsync("orders"), records => records.Any(one => one.Partition == 3));

        _kafkaNodes.Kill((await _kafka.Client.LeadersAsync("orders"))[0].Value);
        await CopyFollowsAsync(writes);
        _chronikNodes[(await _chronik.Client.LeadersAsync("orders"))[0]].Kill();
        await CopyFollowsAsync(writes);
        await Task.WhenAll(_kafkaNodes.StartAllAsync(), _chronikNodes.StartAllAsync());
        await CopyFollowsAsync(writes);
    }

    /// <summary>Waits until Kafka has new orders, and Chronik has them, too.</summary>
    private async Task CopyFollowsAsync(LiveTransactions writes)
    {
        await writes.AdvancesAsync();
        string[] wanted = [.. (await _kafka.ReadAsync("orders")).Select(one => one.ToString())];
        await Eventually.GetAsync(() => _chronik.ReadAsync("orders"), copied => !wanted.Except(copied.Select(one => one.ToString())).Any());
        _output.WriteLine($"{DateTime.UtcNow:HH:mm:ss} {wanted.Length} orders are copied");
    }

    /// <summary>Waits until Kafka has written its last markers, and they are copied.</summary>
    private async Task CaughtUpAsync() =>
        await Eventually.GetAsync(() => _guide.RunAsync("import status"), text => Regex.Count(text, "\timporting\t0\t0\n") == 4);

    private async Task FinishTooEarlyAsync()
    {
        await CaughtUpAsync();
        using (IProducer<string, string?> open = Transactions.NewProducer(new(_kafka.Shop()), "forgetful"))
        {
            open.BeginTransaction();
            TopicPartitionOffset at = (await open.ProduceAsync("orders", new() { Value = "aborted" })).TopicPartitionOffset;
            string cause = $"orders-{at.Partition.Value}: the source has an open transaction of producer .*from offset {at.Offset} on";
            Assert.Matches(cause, await _guide.RefusalAsync("import finish"));
            open.EndTransaction(isCommit: false);
        }

        // Without an importer, finish cannot succeed even if a busy machine holds the producer up for the whole quiet time.
        await CaughtUpAsync();
        _importers[^1].Kill();
        await using NumberProducer producer = new(_kafka, "not moved");
        await Eventually.TrueAsync(() => producer.Acknowledged > 0);
        Assert.Contains("the source still grows", await _guide.RefusalAsync("import finish"), StringComparison.Ordinal);
        StartImporter();
        await producer.StopAsync();
    }

    private async Task CutOverAsync()
    {
        await using NumberProducer producer = new(_chronik, MovedKey);
        await Eventually.GetAsync(
            () => Task.WhenAll(_chronikNodes.Nodes.Select(node => node.MetricsAsync())),
            all => all.Any(metrics => Regex.IsMatch(metrics, "api=\"Produce\",error=\"NotEnoughReplicas\".*} [1-9]")));
        Assert.Equal(0, producer.Acknowledged);
        string finished = await _guide.RunAsync("import finish");
        string[] sent = await producer.StopAsync();
        Assert.Equal(sent, (await _chronik.ReadAsync("orders")).Where(one => one.Key == MovedKey).Select(one => one.Payload));
        await FenceAsync(Regex.Match(finished, "chronik acl deny .*").Value);
    }

    private async Task FenceAsync(string command)
    {
        await _kafka.RunAsync("acl allow admin --operation Alter --cluster");
        await _kafka.AllKnowAsync("admin", AclOperation.Alter);
        await _guide.TypeAsync(command);
        await _kafka.AllKnowAsync("*", AclOperation.Write);
        using IProducer<Null, string> late = new ProducerBuilder<Null, string>(_kafka.Shop()).Build();
        KafkaException refusal = await Assert.ThrowsAnyAsync<KafkaException>(() => late.ProduceAsync("orders", new() { Value = "late" }));
        Assert.Equal(ErrorCode.TopicAuthorizationFailed, refusal.Error.Code);
    }

    private async Task CompareAsync()
    {
        KcatRecord[] orders = await _chronik.ReadAsync("orders");
        AssertEqual(await _kafka.ReadAsync("orders"), orders.Where(one => one.Key != MovedKey));
        Assert.NotNull(orders[0].Headers);

        KcatRecord[] clicks = await _chronik.ReadAsync("clicks");
        AssertEqual(await _kafka.ReadAsync("clicks"), clicks);
        Assert.Equal("logappend", clicks[0].TsType);

        KcatRecord[] history = await _chronik.ReadAsync("history");
        AssertEqual(await _kafka.ReadAsync("history"), history);
        Assert.Equal(KafkaContents.HistoryStart, history[0].Offset);

        KcatRecord[] prices = await _chronik.ReadAsync("prices");
        AssertEqual(LastValues(await _kafka.ReadAsync("prices")), LastValues(prices));
        Assert.Contains(prices, one => one is { Key: "deleted", Payload: null });

        await _billing.ReadAsync(_chronik, () => _billing.Seen.Count == orders.Length);
        Assert.Equal(orders.Select(one => (one.Partition, one.Offset)), _billing.Seen.OrderBy(one => one.Partition));
    }
}
