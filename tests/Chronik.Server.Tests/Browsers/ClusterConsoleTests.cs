using System.Text.Json;
using Chronik.Client;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol.Messages;
using Chronik.Server.Tests.Api;
using static Chronik.Server.Tests.Api.ConsoleBroker;

namespace Chronik.Server.Tests.Browsers;

/// <summary>The console of a cluster. One test does it all, because a cluster takes long to start.</summary>
[Collection(nameof(BrowserCollection))]
[Trait("Tier", "2")]
public sealed class ClusterConsoleTests(Browser browser)
{
    [Fact]
    public async Task Any_node_answers_for_all_and_says_what_it_does_not_know()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(
            3, ("chronik.broker.replica.lag.time.max.ms", "2000"), ("chronik.kafka.acls", "on"),
            ("chronik.broker.super.users", "User:ANONYMOUS"));
        using ApiClient api = new(cluster[1]);
        await using Tab? tab = Chromium.Path is null ? null : await browser.OpenAsync(cluster[1].HttpAddress, "");
        if (tab is not null) await WalkAsNewUserAsync(tab, api, cluster[2]);

        // Each node has one partition of this topic. The records are larger than a piece between nodes.
        await TestCluster.CreateTopicAsync(cluster[1].Node!, "single", partitions: 3, replicas: 1);
        await TestCluster.CreateTopicAsync(cluster[1].Node!, "triple", partitions: 1, replicas: 3);
        string value = string.Concat(Enumerable.Range(0, 60_000));
        for (int partition = 0; partition < 3; partition++)
        {
            await api.CallAsync("POST", $"topics/single/records?partition={partition}", new { value });
            Assert.Equal(value, await api.Http.GetStringAsync($"topics/single/records/{partition}/0/value"));
        }

        await RelaysTheUserAsync(cluster[1]);
        string[] groups = [.. Enumerable.Range(0, 8).Select(n => $"reader-{n}")];
        foreach (string group in groups) await CommitAsync(cluster[1], group, "single", 0);
        await api.UntilAsync(
            "groups?filter=READER", page => page.Items("rows").Count(row => row.Text("lag") == "3") == groups.Length);
        await api.UntilAsync("cluster", report => report.Texts("nodes.2.state", "partitions.leaderless") == "up 0");
        int lost = cluster[1].Node!.Metadata.Topics["single"].Partitions.Index().Single(one => one.Item.Replicas[0].Value == 3).Index;

        await cluster.StopAsync(3);
        await api.UntilAsync("topics/single", answer => answer.Texts("topic.trouble", "topic.records", "topic.bytes") == "Leaderless - -");
        await api.UntilAsync(
            "partitions?problems=true&filter=triple",
            page => page.Texts("rows.0.trouble", "rows.0.why") == "UnderReplicated node 3 is down");
        await api.UntilAsync("groups?topic=single", page => page.Items("rows").Count(row => row.Text("lag") is null) == groups.Length);
        JsonElement reader = await api.GetAsync("groups/reader-0");
        Assert.Equal("- - 1", reader.Texts("lag", $"rows.{lost}.lag", $"rows.{(lost + 1) % 3}.lag"));
        Assert.Contains("at least 2 records left", reader.Text("findings.0.text"));
        (JsonElement[] records, JsonElement end) = await api.SearchAsync("single");
        Assert.Equal((2, $"{lost}"), (records.Length, end.Text("unavailable.0")));
        await api.UntilAsync("topics?order=records&limit=1", page => page.Texts("rows.0.name", "rows.0.recordsPerSecond") == "single -");
        if (tab is null) return;
        await tab.GoAsync("#/topics/single");
        await tab.ShowsAsync("Number of records unknown", $"no leader answers for partition {lost}.", "2 records shown");
        await tab.GoAsync("#/nodes");
        await tab.ShowsAsync(
            "Node 3 is unreachable. Last heard at ", $"1 partition has no leader: single-{lost}.", "What to do: Start node 3 again");
        Assert.Matches(
            @"since \d\d:\d\d:\d\d UTC\+05:30[\s\S]*Leads\s+unknown", await tab.Page.GetByLabel("Node 3").First.InnerTextAsync());
        foreach ((string button, string plan, string verb, bool isDraining) in ((string, string, string, bool)[])
            [("Drain node 2", "cannot move until you add a node", "Drain", true),
                ("Use node 2 again", "drain 2 --cancel", "Use again", false)])
        {
            await tab.ClickAsync(button);
            await tab.ShowsAsync(plan);
            await tab.ClickAsync(verb);
            await Eventually.TrueAsync(() => cluster[1].Node!.Metadata.Brokers[new NodeId(2)].IsDraining == isDraining);
        }

        // A move without a leader never ends, so its arrow stays.
        await TestCluster.ApplyAsync(cluster[1].Node!, new AlterReassignments([new Reassignment("single", lost, [new NodeId(1)])]));
        await tab.GoAsync("#/");
        await tab.UntilAsync("([text]) => !!document.querySelector('.picture')?.ariaLabel.includes(text)", "moving from node 3 to node 1");
        await tab.ShowsAsync("Largest topics", "chronik cluster status --http 127.0.0.1:");
        await tab.UntilAsync("() => document.querySelectorAll('.notice.bad').length === 1 && !!document.querySelector('.tile.bad')");
        if (Chromium.Axe is not null) Assert.Empty(await tab.FindingsAsync());
    }

    /// <summary>Creates a topic, sends an order, finds it by its customer, sees why a consumer is behind, and resets it.</summary>
    private static async Task WalkAsNewUserAsync(Tab tab, ApiClient api, ChronikHost other)
    {
        await tab.ClickAsync("Create your first topic");
        await tab.Field("Name").FillAsync("orders");
        await AgreeAsync("chronik topic create orders -b 127.0.0.1:", "Create");
        await tab.ClickAsync("Send an example");
        await AgreeAsync("chronik produce orders -k order-1", "Send");
        await tab.ShowsAsync("1 record shown");
        await WriteAsync(other, "orders", 0, Record("order-2", """{"customer":"berta"}"""));
        await Eventually.TrueAsync(async () => (await api.SearchAsync("orders")).Records.Length == 2); // The page searches only once.
        await tab.Field("Search records").FillAsync("customer = anna");
        await tab.PressAsync("Enter");
        await tab.ShowsAsync("1 record found. Searched all 2", "order-1");
        await CommitAsync(other, "billing", "orders", 0);
        await tab.ClickAsync("Groups");
        await tab.ClickAsync("billing");
        await tab.ShowsAsync("No consumer of this group is running, so it has 2 records left to read.");
        await tab.ClickAsync("Reset offsets");
        await tab.Field("Continue at").SelectOptionAsync("end");
        await AgreeAsync("skips 2", "Reset");
        await tab.ShowsAsync("No consumer of this group is running.");
        await tab.ClickAsync("Overview");
        await tab.UntilAsync("() => document.querySelectorAll('.charts figure').length === 8");

        async Task AgreeAsync(string plan, string verb)
        {
            await tab.ReviewAsync(plan);
            await tab.ClickAsync(verb);
        }
    }

    /// <summary>Every node checks the permissions of the console's user, not those of the node that asks.</summary>
    private static async Task RelaysTheUserAsync(ChronikHost host)
    {
        foreach ((string user, KafkaError error) in ((string, KafkaError)[])
            [("ANONYMOUS", KafkaError.None), ("alice", KafkaError.TopicAuthorizationFailed)])
        {
            using KafkaCluster kafka = Connect(host, user);
            Assert.Equal([1, 2, 3], await kafka.BrokerIdsAsync());
            for (int id = 1; id <= 3; id++)
            {
                MetadataResponse answer = await (await kafka.BrokerAsync(id))
                    .AskAsync(new MetadataRequest { Topics = [new() { Name = "single" }] }, 7);
                Assert.Equal(error, (KafkaError)answer.Topics[0].ErrorCode);
            }
        }
    }
}
