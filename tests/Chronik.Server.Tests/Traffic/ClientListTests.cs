using System.Net;
using System.Text.Json;
using Chronik.Gateway.Clients;
using Chronik.Gateway.Tests;
using Chronik.Metadata;
using Chronik.Protocol.Messages;
using Chronik.Security.Tests;
using Chronik.Server.Tests.Api;
using Chronik.Server.Tests.Logins;
using Chronik.Server.Tests.Metrics;

namespace Chronik.Server.Tests.Traffic;

/// <summary>The list of clients, with real brokers.</summary>
[Collection(nameof(ConsoleBroker))]
public sealed class ClientListTests(ConsoleBroker broker)
{
    internal static async Task<KafkaClient> ConnectAsync(ChronikHost host, string clientId)
    {
        KafkaClient client = await KafkaClient.ConnectAsync(host.KafkaEndpoints[0]);
        client.ClientId = clientId;
        await client.CallAsync(new ApiVersionsRequest { ClientSoftwareName = "till", ClientSoftwareVersion = "1.2" }, 3);
        return client;
    }

    /// <summary>Writes one record of 200 kB. Returns the size of its batch.</summary>
    internal static async Task<int> WriteAsync(KafkaClient client, string topic, int partition = 0)
    {
        byte[] batch = KafkaClient.Batch(new string('x', 200_000));
        await Eventually.TrueAsync(async () =>
        {
            ProduceResponse response = await client.CallAsync(KafkaClient.Produce(topic, batch, partition: partition), 9);
            return response.Responses[0].PartitionResponses[0].ErrorCode == 0;
        });
        return batch.Length;
    }

    [Fact]
    public async Task A_client_is_named_with_its_bytes_and_the_errors_of_its_partitions()
    {
        await broker.CreateAsync("named");
        using KafkaClient writer = await ConnectAsync(broker.Host, "named-writer");
        using KafkaClient reader = await ConnectAsync(broker.Host, "named-reader");
        await WriteAsync(writer, "named");
        await writer.CallAsync(KafkaClient.Produce("named", KafkaClient.Batch("a"), partition: 7), 9);
        await reader.CallAsync(KafkaClient.Fetch("named", 0), 12);
        await reader.CallAsync(KafkaClient.Fetch("named", 99), 12);
        JsonElement page = await broker.Api.UntilAsync(
            "clients?filter=NAMED-&order=bytes-out",
            all => all.Texts("rows.0.load.lastError.name", "rows.1.load.lastError.name") == "OffsetOutOfRange UnknownTopicOrPartition");
        Assert.Equal(
            "client ANONYMOUS named-reader 127.0.0.1 till 1.2 [1] 1 3 1",
            page.At("rows.0").Texts(
                "kind", "user", "clientId", "host", "software", "version", "load.nodes", "load.connections", "load.total.requests",
                "load.total.errors"));
        Assert.InRange(page.At("rows.0.load.total.bytesOut").GetDouble(), 200_000, 210_000);
        Assert.True(page.At("rows.1.load.total.bytesIn").GetDouble() > 200_000);
        Assert.Equal("named-writer", (await broker.Api.GetAsync("clients?filter=named-&order=bytes-in")).Text("rows.0.clientId"));
        await broker.Api.RefusedAsync(HttpStatusCode.BadRequest, "GET", "clients?order=age");
        Assert.DoesNotContain("named-writer", (await Scrape.OfAsync(broker.Host)).Text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_client_that_connects_for_each_request_is_one_row()
    {
        for (int i = 0; i < 5; i++) (await ConnectAsync(broker.Host, "hopper")).Dispose();
        await broker.Api.UntilAsync(
            "clients?filter=hopper", page => page.Texts("total", "rows.0.load.connections", "rows.0.load.total.requests") == "1 0 5");
    }

    [Fact]
    public async Task A_failed_write_without_an_answer_is_an_error()
    {
        using KafkaClient client = await ConnectAsync(broker.Host, "careless");
        await client.SendAsync(KafkaClient.Produce("missing", KafkaClient.Batch("a"), acks: 0), 9, expectsAnswer: false);
        await broker.Api.UntilAsync(
            "clients?filter=careless",
            page => page.At("rows.0.load").Texts("total.requests", "total.errors", "lastError.name") == "2 1 NetworkException");
    }

    [Theory]
    [InlineData(-1)]
    [InlineData(0)]
    public async Task A_client_that_a_quota_pauses_is_throttled(short acks)
    {
        string name = $"capped{acks}";
        await broker.CreateAsync(name);
        await broker.Api.CallAsync("PATCH", "quotas", new { clientId = name, limits = new { producer_byte_rate = "1000" } });
        using KafkaClient client = await ConnectAsync(broker.Host, name), free = await ConnectAsync(broker.Host, $"{name}-free");
        await WriteAsync(free, name);
        await client.SendAsync(KafkaClient.Produce(name, KafkaClient.Batch(new string('x', 200_000)), acks: acks), 9, acks != 0);
        JsonElement page =
            await broker.Api.UntilAsync($"clients?filter={name}&order=throttled", all => all.Text("rows.0.load.pauseSeconds") is not null);
        Assert.Equal($"{name} {name}-free -", page.Texts("rows.0.clientId", "rows.1.clientId", "rows.1.load.pauseSeconds"));
        Assert.Matches(@"\tyes, \d+ s left\n.*\t-\n$", (await RunAsync(broker.Host, $"--filter {name} --sort throttled")).Output);
        await broker.Api.CallAsync("PATCH", "quotas", new { clientId = name, limits = new { producer_byte_rate = (string?)null } });
    }

    [Fact]
    public async Task A_client_with_a_wrong_password_is_listed_without_a_user()
    {
        await using LoginHost secured = await LoginHost.StartAsync();
        await secured.AddUserAsync("anna", "right");
        foreach (string password in (string[])["right", "wrong", "wrong"])
        {
            using KafkaClient client = await ConnectAsync(secured.Host, "forgetful");
            await client.LogInAsync(new ScramClient(ScramMechanism.Sha512, "anna", password));
        }

        using ApiClient api = new(secured.Host, "anna:right");
        JsonElement row = (await api.GetAsync("clients?filter=forgetful&order=errors")).At("rows.0");
        Assert.Equal(
            "refused forgetful 127.0.0.1 till 2 SaslAuthenticationFailed",
            row.Texts("kind", "clientId", "host", "software", "load.total.errors", "load.lastError.name"));
        Assert.Equal("", row.Text("user"));
    }

    [Fact]
    public async Task Only_the_real_console_is_marked()
    {
        await broker.CreateAsync("sent-by-console");
        await broker.WriteAsync("sent-by-console", ConsoleBroker.Record("k", "v"));
        using KafkaClient pretender = await ConnectAsync(broker.Host, "chronik-console");
        JsonElement page = await broker.Api.UntilAsync("clients?filter=chronik-console", all => all.ToString().Contains("till"));
        Assert.All(page.Items("rows"), row => Assert.Equal(row.Text("software") == "till" ? "client" : "console", row.Text("kind")));
        Assert.Contains(page.Items("rows"), row => row.Text("kind") == "console");
    }

    [Fact]
    public async Task The_command_cuts_and_cleans_names()
    {
        using KafkaClient client = await ConnectAsync(broker.Host, "odd\u001b[2J\t" + new string('y', 30_000));
        await broker.Api.UntilAsync("clients?filter=odd", page => page.Text("total") == "1");
        (int code, string output, string errors) = await RunAsync(broker.Host, "--filter odd --totals --sort requests");
        Assert.Equal((0, ""), (code, errors));
        Assert.Matches(@"^odd\?\[2J\?y{151}…y{40}\tANONYMOUS\t127.0.0.1\ttill 1.2\tclient\t1\t1\t\d+\t\d+\t1\t0\t-\t-\n$", output);
        (_, output, _) = await RunAsync(broker.Host, "--filter odd --json");
        Assert.Equal(200, JsonElement.Parse(output).Text("rows.0.clientId")!.Length);
        Assert.Equal(2, (await RunAsync(broker.Host, "--sort age")).Code);
        Assert.Equal(2, (await RunAsync(broker.Host, "--limit 201")).Code);
    }

    [Fact]
    public async Task Only_those_who_may_describe_the_cluster_see_clients_and_rates()
    {
        using SecretFile password = new("first");
        await using LoginHost secured = await LoginHost.StartAsync(
            ("chronik.admin-password-file", password.Name), ("chronik.kafka.acls", "on"), ("chronik.broker.super.users", "User:admin"));
        await secured.AddUserAsync("watcher", "hers");
        using ApiClient nobody = new(secured.Host), admin = new(secured.Host, "admin:first"), watcher = new(secured.Host, "watcher:hers");
        await admin.CallAsync("POST", "topics", new { name = "watched" });
        await admin.CallAsync("POST", "topics", new { name = "unwatched" });
        await admin.CallAsync("POST", "topics/unwatched/records", new { value = "v" });
        await AllowAsync(AclResourceType.Topic, "watched");
        await nobody.RefusedAsync(HttpStatusCode.Unauthorized, "GET", "clients");
        await watcher.RefusedAsync(HttpStatusCode.Forbidden, "GET", "clients");
        await watcher.RefusedAsync(HttpStatusCode.Forbidden, "GET", "topics?order=bytes-in");
        await watcher.RefusedAsync(HttpStatusCode.Forbidden, "GET", "topics/watched/partitions?order=bytes-in");
        Assert.Null((await watcher.GetAsync("topics/watched")).Text("topic.perSecond"));
        Assert.Equal("- -", (await watcher.GetAsync("topics/watched/partitions")).Texts("rows.0.perSecond", "busiest"));
        await AllowAsync(AclResourceType.Cluster, AclRule.ClusterName);
        await watcher.UntilAsync("clients?filter=admin", page => page.Text("rows.0.user") == "admin");
        Assert.DoesNotContain("unwatched", (await watcher.GetAsync("partitions")).ToString(), StringComparison.Ordinal);
        Assert.DoesNotContain("topic=\"unwatched\"", await watcher.Http.GetStringAsync("/metrics"), StringComparison.Ordinal);

        Task AllowAsync(AclResourceType type, string name) => TestCluster.ApplyAsync(secured.Host.Node!, new CreateAcls(
            [new(type, name, AclPatternType.Literal, "User:watcher", AclRule.AnyName, AclOperation.Describe, AclPermission.Allow)]));
    }

    [Fact]
    [Trait("Tier", "2")]
    public async Task A_cluster_sums_its_nodes_and_names_one_that_is_gone()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(3);
        await TestCluster.CreateTopicAsync(cluster[1].Node!, "spread", 1, 3);
        ChronikHost leader = await cluster.LeaderAsync("spread");
        ChronikHost other = cluster.Hosts.First(host => host != leader);
        using KafkaClient first = await ConnectAsync(leader, "shop"), second = await ConnectAsync(other, "shop");
        using ApiClient api = new(other);
        await WriteAsync(first, "spread");
        await Eventually.TrueAsync(async () =>
        {
            await WriteAsync(first, "spread");
            return (await api.GetAsync("topics/spread")).Text("topic.perSecond.bytesIn") is not (null or "0");
        });
        JsonElement page = await api.UntilAsync("clients", all => all.Texts("rows.0.load.connections", "silent") == "2 []");
        Assert.Equal(("shop", 2), (page.Text("rows.0.clientId"), page.Items("rows.0.load.nodes").Length));
        Assert.DoesNotContain("topic_received_bytes_total{topic=\"spread\"} 0", (await Scrape.OfAsync(leader)).Text);
        Assert.Contains("topic_received_bytes_total{topic=\"spread\"} 0", (await Scrape.OfAsync(other)).Text);

        int gone = leader.Node!.Id.Value;
        await cluster.StopAsync(gone);
        await api.UntilAsync("clients", all => all.Texts("rows.0.load.connections", "silent.0.node") == $"1 {gone}");
        (int code, _, string errors) = await RunAsync(other, "--sort name");
        Assert.Equal(0, code);
        Assert.Contains($"the clients of node {gone} are missing", errors, StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Tier", "2")]
    public async Task A_heavy_client_is_named_after_a_connection_with_countless_ids()
    {
        const int Ids = 100_000, Pipelined = 100;
        await using TestCluster cluster = await TestCluster.StartAsync(1);
        await TestCluster.CreateTopicAsync(cluster[1].Node!, "flooded", 1, 1);
        using KafkaClient flood = await ConnectAsync(cluster[1], "flood");
        for (int sent = 0; sent < Ids; sent += Pipelined)
        {
            IEnumerable<byte[]> frames = Enumerable.Range(sent, Pipelined)
                .Select(id => KafkaClient.Frame(new MetadataRequest { Topics = [] }, 9, id, clientId: $"id-{id}"));
            await flood.SendRawAsync(frames.SelectMany(frame => frame).ToArray());
            for (int i = 0; i < Pipelined; i++) await flood.ReceiveFrameAsync();
        }

        using KafkaClient heavy = await ConnectAsync(cluster[1], "heavy");
        await WriteAsync(heavy, "flooded");
        using ApiClient api = new(cluster[1]);
        JsonElement page = await api.UntilAsync("clients", all => all.Text("rows.0.clientId") == "heavy");
        Assert.InRange(page.At("others.total.requests").GetDouble(), Ids - ClientTable.RowsMax, Ids);
    }

    private static Task<(int Code, string Output, string Errors)> RunAsync(ChronikHost host, string options) =>
        ClusterShell.RunAsync("client", ["list", "--http", host.HttpAddress.Authority, .. options.Split(' ')], CancellationToken.None);
}
