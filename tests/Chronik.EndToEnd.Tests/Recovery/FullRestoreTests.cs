using System.Globalization;
using System.Text.RegularExpressions;
using Akka.Actor;
using Akka.Hosting;
using Akka.Persistence.Query;
using Akka.Streams.Dsl;
using Chronik.EndToEnd.Tests.Clusters.Processes;
using Chronik.EndToEnd.Tests.Soak;
using Chronik.Hosting;
using Chronik.Hosting.Tests;
using Chronik.Journal;
using Chronik.ObjectStore.Tests;
using Confluent.Kafka;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Chronik.EndToEnd.Tests.Recovery;

/// <summary>A cluster with every feature loses all its disks. The restored one gives clients the same answers.</summary>
public sealed class FullRestoreTests : IDisposable
{
    private const long Gap = 1_000_000_000;

    private static readonly string[] Topics = ["orders", "prices", "payments", "paid", "jobs", "dlq.jobs", "due", "later", "shop-events"];

    /// <summary>The commands that show state.</summary>
    private static readonly string[] Questions =
    [
        "cluster config", "topic list --internal", "topic config orders", "topic config payments", "group describe billing",
        "group config workers", "get prices tea --history", "schedule list later", "dead-letter list dlq.jobs", "schema list",
        "user list", "acl list", "quota list", "client-metrics list", "consume payments --value-format json",
        $"consume {string.Join(' ', Topics)} --json",
    ];

    private readonly string _folder = Directory.CreateTempSubdirectory("chronik-recovery-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    [Trait("Tier", "2")]
    public Task Everything_comes_back_from_a_folder() =>
        LoseAndRestoreAsync(Directory.CreateDirectory(Path.Combine(_folder, "s")).FullName);

    [MinioFact]
    [Trait("Tier", "3")]
    public async Task Everything_comes_back_from_a_bucket()
    {
        using MinioServer server = await MinioServer.StartAsync();
        await LoseAndRestoreAsync($"{server.Address}{MinioServer.Bucket}/all");
    }

    private async Task LoseAndRestoreAsync(string store)
    {
        List<string> answers;
        await using (TestCluster old = await BackedUpCluster.StartAsync(3, store))
        {
            await FillAsync(old);
            answers = await AskAsync(old.Nodes[0]);
            await old.Nodes[0].CopiedAsync();
            Assert.StartsWith("the backup has no fault", await old.Nodes[1].RunAsync("cluster verify"), StringComparison.Ordinal);
        }

        await using TestCluster fresh = await BackedUpCluster.StartAsync(3, store);
        NodeProcess node = fresh.Nodes[0];
        await node.RunAsync("cluster restore --force");

        foreach ((string before, string after) in answers.Zip(await AskAsync(node))) Assert.Equal(before, after);
        await WithActorAsync(fresh, async notebook =>
        {
            Assert.Equal("[a b] c", notebook.Recovered);
            Assert.Equal(4L, await notebook.WriteAsync("d"));
        });
        Assert.Equal([2], await WorkAsync(fresh));
        await node.RunAsync("produce later", "after\n");
        await Eventually.TrueAsync(async () => await node.RunAsync("consume due") == "at once\nafter\n", "the schedule continues");
        Assert.Contains("1000002", await RegisterAsync(node, "refunds-value", "payee"), StringComparison.Ordinal);
    }

    /// <summary>The order of partitions varies, and the ends of logs have jumped.</summary>
    private static async Task<List<string>> AskAsync(NodeProcess node)
    {
        List<string> answers = [];
        foreach (string question in Questions)
        {
            string answer = Regex.Replace(
                await node.RunAsync(question), @"\b10000000\d\d\b",
                found => $"{long.Parse(found.Value, CultureInfo.InvariantCulture) - Gap}");
            Assert.True(answer.Length > 0, question);
            answers.Add($"{question}: {string.Join('\n', answer.Split('\n').Order(StringComparer.Ordinal))}");
        }

        return answers;
    }

    private static async Task WithActorAsync(TestCluster cluster, Func<Notebook, Task> use)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddAkka("shop", akka => akka.WithRemoteChronik(cluster.Brokers).WithChronikJournal("shop"));
        using IHost host = builder.Build();
        await host.StartAsync();
        ActorSystem system = host.Services.GetRequiredService<ActorSystem>();

        // This query fetches up to the log's real end, which other consumers do not see after a restore.
        await system.ReadJournalFor<ChronikReadJournal>(ChronikReadJournal.Identifier).CurrentAllEvents(NoOffset.Instance)
            .RunWith(Sink.Seq<EventEnvelope>(), system).WaitAsync(Eventually.Timeout);
        await use(await Notebook.OpenAsync(system, "cart-1"));
        await host.StopAsync();
    }

    /// <summary>Takes the jobs that wait, and rejects the first one of the topic. Returns their offsets.</summary>
    private static async Task<List<long>> WorkAsync(TestCluster cluster)
    {
        List<long> offsets = [];
        await Eventually.TrueAsync(async () =>
        {
            using ShareSession session = await ShareSession.OpenAsync(cluster.Client, "workers", "jobs");
            offsets = await session.FetchAsync();
            if (offsets.Count > 0) await session.AcknowledgeAsync(offsets, rejects: offset => offset == 0);
            return offsets.Count > 0;
        }, "the worker has got jobs");
        return offsets;
    }

    private static async Task WriteTransactionsAsync(TestCluster cluster)
    {
        ProducerConfig config = new() { BootstrapServers = cluster.Brokers, TransactionalId = "till" };
        using IProducer<Null, string> producer = new ProducerBuilder<Null, string>(config).Build();
        producer.InitTransactions(Eventually.Timeout);
        foreach (bool commits in (bool[])[false, true])
        {
            producer.BeginTransaction();
            await producer.ProduceAsync("paid", new Message<Null, string> { Value = $"committed: {commits}" });
            if (commits) producer.CommitTransaction(Eventually.Timeout);
            else producer.AbortTransaction(Eventually.Timeout);
        }
    }

    private async Task FillAsync(TestCluster cluster)
    {
        NodeProcess node = cluster.Nodes[0];
        await RegisterAsync(node, "payments-value", "payer");
        string[] commands =
        [
            "cluster config log.retention.ms=-1", "topic create orders paid jobs due",
            "topic create prices -c cleanup.policy=compact -c key.index=on", "topic create later -c schedule.target=due",
            "topic create payments -c confluent.value.schema.validation=true",
            "topic create dlq.jobs -c errors.deadletterqueue.group.enable=true",
            "group config workers errors.deadletterqueue.topic.name=dlq.jobs share.auto.offset.reset=earliest",
            $"user create shop --password-file {await FileAsync("a-test-password")}", "acl allow shop --producer --topic orders",
            "quota set --user shop producer_byte_rate=1MB", "client-metrics set all --metrics org.apache.kafka.producer. --interval 1m",
        ];
        foreach (string command in commands) await node.RunAsync(command);
        await node.RunAsync("produce orders -H from=web", "tea\nrye\n");
        await node.RunAsync("group reset billing -t orders --to 1 --kind consumer --execute");
        await node.RunAsync("topic partitions orders 2");
        await node.RunAsync("produce orders -p 1", "oat\n");
        await node.RunAsync("produce prices -K :", "tea:1\ntea:2\n");
        await node.RunAsync("produce payments --value-schema latest", "{\"payer\":\"shop\"}\n");
        await node.RunAsync("produce later", "at once\n");
        await node.RunAsync("produce later --deliver-at 2d", "much later\n");
        await node.RunAsync("produce jobs", "bad\ngood\n");
        Assert.Equal([0, 1], await WorkAsync(cluster));
        await node.RunAsync("produce jobs", "waiting\n");
        await WriteTransactionsAsync(cluster);
        await WithActorAsync(cluster, async notebook =>
        {
            await notebook.WriteAsync("a", "b");
            await notebook.AskAsync(new Notebook.Save("a b"));
            await notebook.WriteAsync("c");
        });
        await Eventually.TrueAsync(
            async () => (await node.RunAsync("consume due dlq.jobs paid")).Count('\n') >= 3, "the delivery and the letter have arrived");
    }

    private async Task<string> RegisterAsync(NodeProcess node, string subject, string field)
    {
        string file = await FileAsync($$"""{"type":"record","name":"R","fields":[{"name":"{{field}}","type":"string"}]}""");
        return await node.RunAsync($"schema register {subject} {file}");
    }

    private async Task<string> FileAsync(string text)
    {
        string path = Path.Combine(_folder, "input.avsc");
        await File.WriteAllTextAsync(path, text);
        return path;
    }
}
