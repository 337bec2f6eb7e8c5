using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;
using Chronik.Gateway.Tests;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol.Messages;
using Chronik.Protocol.RecordBatches;
using Chronik.Storage.Testing;
using Chronik.WebConsole;

namespace Chronik.Server.Tests.Metrics;

/// <summary>
/// Every metric must have a help text and a place in docs/reference/metrics.md, and must change with the event that it counts.
/// </summary>
/// <remarks>Runs alone, because the metrics cover every node in the process.</remarks>
[Collection(nameof(MetricsTests))]
[CollectionDefinition(nameof(MetricsTests), DisableParallelization = true)]
public sealed class MetricsTests
{
    internal const string Page = "docs/reference/metrics.md";
    private const string Head = "| metric | kind | labels | unit | meaning |\n|---|---|---|---|---|\n";

    /// <summary>Names that dashboards rely on; they must never change.</summary>
    private static readonly string[] Promised =
    [
        "chronik_raft_leader_count{node_id}", "chronik_raft_follower_lag{partition,follower_id}", "chronik_raft_isr_size{partition}",
        "chronik_raft_election_count{}", "chronik_raft_commit_latency_ms{}",
    ];

    [Fact]
    public async Task Every_metric_is_documented_and_moves()
    {
        using MeterRecorder recorder = new();
        string text = await MoveEverythingAsync(recorder);
        List<string> wrong = new();
        foreach (KnownMetric metric in recorder.Known)
        {
            if (!metric.Help.EndsWith('.')) wrong.Add($"{metric.Instrument} has no help text that is a sentence");
            IReadOnlyList<string> labels = MetricTable.Labels(metric.Instrument);
            IReadOnlySet<string> seen = recorder.Labels(metric.Instrument);
            if (MetricTable.Elsewhere(metric) is var (file, what))
            {
                if (!Read(file).Contains(what, StringComparison.Ordinal)) wrong.Add($"{metric.Instrument} is not looked at in {file}");
                continue;
            }

            if (!recorder.HasMoved(metric.Instrument)) wrong.Add($"{metric.Instrument} did not move");
            else if (!seen.SetEquals(labels))
                wrong.Add($"{metric.Instrument} has the labels {string.Join(',', seen)}, not {string.Join(',', labels)}");
            if (!text.Contains($"# TYPE {metric.Name} {metric.Kind}\n", StringComparison.Ordinal))
                wrong.Add($"{metric.Instrument} is not scraped as the {metric.Kind} {metric.Name}");
        }

        IEnumerable<string> names = recorder.Known.Select(metric => metric.Instrument);
        wrong.AddRange(MetricTable.Named.Except(names).Select(name => $"{name} does not exist"));
        foreach (string promised in Promised)
        {
            string name = promised[..promised.IndexOf('{', StringComparison.Ordinal)];
            string[] labels = promised[(name.Length + 1)..^1].Split(',', StringSplitOptions.RemoveEmptyEntries);
            List<string> series = text.Split('\n').Where(l => Regex.IsMatch(l, $@"^{name}(_count)?\{{")).ToList();
            if (series.Count == 0) wrong.Add($"{promised} is not there");
            wrong.AddRange(series.Where(l => !labels.All(label => l.Contains($"{label}=\"", StringComparison.Ordinal))));
        }

        string page = MakePage(recorder.Known);
        if (Environment.GetEnvironmentVariable("CHRONIK_UPDATE_DOCS") == "1") File.WriteAllText(Path.Combine(Root, Page), page);
        if (!File.Exists(Path.Combine(Root, Page)) || Read(Page) != page)
            wrong.Add($"{Page} is stale: CHRONIK_UPDATE_DOCS=1 dotnet test tests/Chronik.Server.Tests writes it anew");
        Assert.True(wrong.Count == 0, string.Join('\n', wrong));
    }

    /// <summary>Causes every counted event once; returns the metrics of all nodes afterwards.</summary>
    private static async Task<string> MoveEverythingAsync(MeterRecorder recorder)
    {
        // A single node, whose disk fills up and then fails.
        MemoryDisk disk = new();
        string before;
        await using (TestCluster rig = new())
        {
            ChronikHost host = await BeginAloneAsync(rig, disk);
            recorder.Observe();
            await host.Ready.WaitAsync(Eventually.Timeout);
            recorder.Observe();
            await MovedRecords.CauseAsync(host, recorder);
            before = (await Scrape.OfAsync(host)).Text;
            disk.Free = 1 << 20;
            await Eventually.TrueAsync(() => host.ServingProblemText is not null);
            recorder.Observe();
            disk.Free = 1 << 30;
            await Eventually.TrueAsync(() => host.ServingProblemText is null);
            disk.SyncTime = TimeSpan.FromMilliseconds(100);
            Task created = CreateAsync(host, "alone", replicas: 1);
            await Eventually.TrueAsync(() =>
            {
                recorder.Observe(); // While a write is on its way to the disk.
                return created.IsCompleted;
            });
            await created;
            disk.SyncTime = TimeSpan.Zero;
            disk.Fault = (_, operation, _) => operation == DiskOperation.Sync ? new IOException("no luck") : null;
            await Eventually.TrueAsync(async () =>
            {
                await Record.ExceptionAsync(() => CreateAsync(host, "another", replicas: 1));
                recorder.Observe();
                return recorder.HasMoved("chronik.storage.failed") && recorder.HasMoved("chronik.partition.failed");
            });
        }

        // Three nodes, and a client with normal and with invalid requests.
        await using TestCluster cluster = await TestCluster.StartAsync(
            3, ("chronik.gateway.max-in-flight-requests-per-connection", "1"), ("chronik.broker.replica.lag.time.max.ms", "2000"),
            ("chronik.gateway.forward", "true"));
        recorder.Observe();
        await TestCluster.CreateTopicAsync(cluster[1].Node!, "t", partitions: 1, replicas: 3);
        await TestCluster.CreateTopicAsync(
            cluster[1].Node!, "strict", partitions: 1, replicas: 3, KeyValuePair.Create<string, string?>("min.insync.replicas", "3"));
        TopicId topic = cluster[1].Node!.Metadata.Topics["t"].Id;
        await Eventually.TrueAsync(() => cluster.Hosts.All(host => host.Node!.Locate(topic, 0)!.Leader.IsSome));
        ChronikHost leader = await cluster.LeaderAsync("t");
        await WorkAsync(leader, recorder);
        recorder.Observe();

        // A broker that does not lead forwards writes, and answers reads itself.
        using (KafkaClient client = await KafkaClient.ConnectAsync(cluster.Hosts.First(host => host != leader).KafkaEndpoints[0]))
        {
            await client.CallAsync(KafkaClient.Produce("t", KafkaClient.Batch("a")), 9);
            await client.CallAsync(KafkaClient.Fetch("t", 0), 12);
            recorder.Observe();
        }

        await leader.Node!.Find(topic, 0)!.DeleteRecordsAsync(new KafkaOffset(1));

        // A node that stops, and returns with an empty disk.
        before += await ScrapeAsync(cluster);
        int victim = cluster.Hosts.First(host => host != leader).Node!.Id.Value;
        await cluster.StopAsync(victim);
        await WorkAsync(leader, recorder);
        await Eventually.TrueAsync(() =>
        {
            recorder.Observe();
            return recorder.HasMoved("chronik.peer.losses") && recorder.HasMoved("chronik.under.min.isr.partitions");
        });
        Directory.Delete(cluster.FolderOf(victim), recursive: true);
        await cluster.BeginAsync(victim, 3);
        await cluster[victim].Ready.WaitAsync(Eventually.Timeout);
        await Eventually.TrueAsync(() =>
        {
            recorder.Observe();
            return recorder.HasMoved("chronik.partition.recoveries");
        });

        // A node that restarts with its data.
        before += await ScrapeAsync(cluster);
        await cluster.StopAsync(victim);
        await cluster.BeginAsync(victim, 3);
        await cluster[victim].Ready.WaitAsync(Eventually.Timeout);
        string text = "";
        await Eventually.TrueAsync(async () =>
        {
            recorder.Observe();
            text = before + await ScrapeAsync(cluster);
            return recorder.HasMoved("chronik.dispatcher.delay") && text.Contains("chronik_raft_follower_lag{", StringComparison.Ordinal);
        });
        return text;
    }

    private static async Task WorkAsync(ChronikHost leader, MeterRecorder recorder)
    {
        using KafkaClient client = await KafkaClient.ConnectAsync(leader.KafkaEndpoints[0]);
        long sequence = leader.Node!.Find(new TopicPartition("t", 0))!.View.LogEndOffset.Value;
        byte[] batch = Batch((int)sequence);
        foreach (byte[] records in (byte[][])[batch, batch, Batch((int)sequence + 99)])
            await client.CallAsync(KafkaClient.Produce("t", records), 9);
        await client.CallAsync(KafkaClient.Produce("t", KafkaClient.Batch("b")), 9);
        await client.CallAsync(KafkaClient.Fetch("t", 0), 12);
        recorder.Observe(); // While a client is connected.

        // The second request waits for the answer to the first one, a long poll.
        long end = leader.Node.Find(new TopicPartition("t", 0))!.View.LogEndOffset.Value;
        await client.SendAsync(KafkaClient.Fetch("t", end, maxWaitMs: 200), 12);
        await client.SendAsync(KafkaClient.Fetch("t", end, maxWaitMs: 0), 12);
        await client.ReceiveAsync<FetchResponse>();
        await client.ReceiveAsync<FetchResponse>();

        using KafkaClient stranger = await KafkaClient.ConnectAsync(leader.KafkaEndpoints[0]);
        await stranger.SendRawAsync("GET / HTTP/1.1\r\n\r\n"u8.ToArray());
        await stranger.AssertClosedAsync();
    }

    private static byte[] Batch(int sequence)
    {
        RecordBatchBuilder batch = new() { ProducerId = 1, ProducerEpoch = 0, BaseSequence = sequence };
        batch.Add(1_000, null, "x"u8.ToArray());
        return batch.Build();
    }

    private static async Task CreateAsync(
        ChronikHost host, string topic, short replicas, params IReadOnlyList<KeyValuePair<string, string?>> configs)
    {
        NewTopic made = new() { Name = topic, PartitionCount = 1, ReplicationFactor = replicas, Configs = configs };
        ItemResult created = Assert.Single(await host.Node!.SubmitAsync(new CreateTopics([made]), Eventually.Timeout));
        Assert.Equal((KafkaError.None, null), (created.Error, created.Message));
    }

    internal static Task<ChronikHost> BeginAloneAsync(TestCluster rig, MemoryDisk disk) => rig.BeginAloneAsync(
        [
            ("chronik.node-id", "7"), ("chronik.storage.reserve-bytes", "65 MiB"), ("chronik.gateway.max-request-memory", "1 GiB"),
            ("chronik.remote.flush-timeout", "100 ms"), // A stop would wait for the missing store.
            ("chronik.remote.store", "/there-is-no-such-folder"), // This node has metrics, too.
        ],
        parts: new() { Disk = disk });

    private static async Task<string> ScrapeAsync(TestCluster cluster) =>
        string.Concat((await Task.WhenAll(cluster.Hosts.Select(Scrape.OfAsync))).Select(scraped => scraped.Text));

    private static string MakePage(IReadOnlyList<KnownMetric> known)
    {
        StringBuilder page = new StringBuilder().Append(CultureInfo.InvariantCulture, $"""
            # Metrics

            A test writes this page from the code: change the texts there. Every node serves its own metrics for Prometheus at
            `http://HOST:9644/metrics` ([scrape configuration](../../deploy/prometheus/prometheus.yaml),
            [alerts](../../deploy/prometheus/alerts.yaml), [dashboard](../../deploy/grafana/chronik.json)).
            [Troubleshooting](../troubleshooting.md) explains unusual values.
            If `OTEL_EXPORTER_OTLP_ENDPOINT` is set, a node also sends its metrics there.

            Counters and gauges start with the value 0. Histograms appear with their first value, as the series `_bucket`, `_sum` and
            `_count`. The label `otel_scope_name` is the heading below. The metrics of the .NET runtime are called `dotnet_*`.

            The number of series does not grow with the number of partitions. Only `chronik_raft_isr_size` and `chronik_raft_follower_lag`
            have series per partition, for the {PartitionSeries.PartitionsMax} partitions that this node leads and that need attention most:
            those with replicas out of sync, then those with the largest lag. The series [per topic](#per-topic) and
            [per group](#per-group) have a limit, too.

            With ACLs, a series that names a topic or a partition needs Describe on that topic. Counts and sums cover all topics.


            """);
        IEnumerable<IGrouping<string, KnownMetric>> meters = known.GroupBy(metric => metric.Meter);
        foreach (IGrouping<string, KnownMetric> meter in meters.OrderBy(group => group.Key, StringComparer.Ordinal))
        {
            page.Append(CultureInfo.InvariantCulture, $"## {meter.Key}\n\n{Head}");
            foreach (KnownMetric metric in meter)
            {
                page.Append(Row(metric.Name, metric.Kind, MetricTable.Labels(metric.Instrument), metric.UnitWord, metric.Help));
            }

            page.Append('\n');
        }

        page.Append(CultureInfo.InvariantCulture, $"## Per partition\n\n{Head}");
        page.AppendJoin("", PartitionSeries.All.Select(Row));
        page.Append(CultureInfo.InvariantCulture, $"\n## Per topic\n\n{Head}").AppendJoin("", TopicSeries.All.Select(Row));
        page.Append(CultureInfo.InvariantCulture, $"""

            Sum the nodes: `sum without (instance, pod, node) (rate(chronik_topic_received_bytes_total[5m]))`.
            These metrics are only at `/metrics`.

            - **A node exports at most {TopicSeries.TopicsMax} topics:** the counters of those with the most recent traffic, and the sizes
              of the largest. A counter goes on counting while its topic is left out.
            - **With ACLs**, the caller needs Describe on the topic.
            - **Clients have series only if they have a quota.** The [list of clients](console.md#clients) needs none.

            """);
        page.Append(CultureInfo.InvariantCulture, $"\n## Topics at risk\n\nOnly the controller exports these.\n\n{Head}");
        page.AppendJoin("", RiskSeries.All.Select(Row));
        page.Append("\nWith ACLs, the topics that the caller may not describe share a series, with the topic `(hidden)`.\n");
        page.Append(CultureInfo.InvariantCulture, $"\n## Per group\n\n{Head}").AppendJoin("", GroupSeries.All.Select(Row));
        return page.Append(CultureInfo.InvariantCulture, $"""

            These metrics cover consumer, share and streams groups. They are only at `/metrics`, and are not sent with OTLP.

            - **Only a group's coordinator exports it.** That node can change, so query with `max without (instance, pod, node)`.
            - **A scrape shows what the scrape before it measured.** So the first one shows no group, and so does the first after
              a pause of {GroupLags.ValidFor.TotalMinutes} minutes.
            - **A node exports at most {GroupSeries.PairsMax} pairs** of a group and a topic: first those with recent drops, then
              those that have stalled for {LagRules.StandstillMs / 1000} s, then those with the most records.
              The [console](console.md#groups) shows all. The metrics of rebalances have at most as many groups.
            - **An unknown value has no series**, for example while a partition has no leader. A topic that the members no longer read
              has only a lag in records. [Delete its offsets](../build/consumer-groups.md#lag) to remove that.
            - **With ACLs**, the caller needs [Describe on the group and on the topic](security.md#http-port).
            - **After a restore**, the lag in records includes the skipped offsets, about a billion, until the group reads the next
              record. Base alerts on the metrics in seconds.
            - A group's name with control characters, or with over {GroupSeries.NameMax} characters, is cut and ends with `~` and a hash.

            """).ToString();
    }

    private static string Row(GaugeFamily metric) => Row(metric.Name, metric.Type, metric.Labels, metric.Unit, metric.Help);

    private static string Row(string name, string kind, IReadOnlyList<string> labels, string unit, string help) =>
        $"| `{name}` | {kind} | {string.Join(", ", labels.Select(label => $"`{label}`"))} | {unit} | {help} |\n";

    internal static string Read(string path) => File.ReadAllText(Path.Combine(Root, path));

    private static string Root
    {
        get
        {
            string root = AppContext.BaseDirectory;
            while (!File.Exists(Path.Combine(root, "Chronik.Akka.sln"))) root = Path.GetDirectoryName(root)!;
            return root;
        }
    }
}
