using System.Text.Json;
using System.Text.Json.Nodes;
using Chronik.Server.Tests.Api;
using Chronik.WebConsole;
using Microsoft.Playwright;
using static Chronik.Server.Tests.Api.ConsoleBroker;

namespace Chronik.Server.Tests.Browsers;

/// <summary>The picture of the cluster, the message about a lost node, and the traffic and the form of topics.</summary>
[Collection(nameof(BrowserCollection))]
[Trait("Tier", "2")]
public sealed class OverviewTests(ConsoleBroker broker, Browser browser)
{
    private const string Refresh = "dispatchEvent(new Event('refresh'))";

    [ChromiumFact(needsAxe: true)]
    public async Task Twelve_nodes_are_drawn_with_their_moves_and_are_linked_when_the_own_node_is_lost()
    {
        JsonNode report = JsonSerializer.SerializeToNode(await broker.Api.GetAsync("cluster"))!;
        JsonNode own = report["nodes"]![0]!;
        report["nodes"] = new JsonArray([.. Enumerable.Range(1, 12).Select(id => NodeLike(own, id))]);
        report["moves"] = JsonNode.Parse("""[{"from":1,"to":12,"replicas":17},{"from":2,"to":1,"replicas":1}]""");
        await using Tab tab = await browser.OpenAsync(broker.Host.HttpAddress, "#/");
        await tab.Page.RouteAsync("**/api/v1/cluster", route => route.FulfillAsync(new() { Body = report.ToJsonString() }));
        await tab.Page.EvaluateAsync(Refresh);
        await tab.ShowsAsync("rack-2", "Node 12", "Arrows count");
        Assert.Equal(["17", "1"], await tab.Page.Locator(".picture text").AllTextContentsAsync());
        Assert.Matches(
            @"^Node 1 in rack-1: up, controller, leads \d.* 17 replicas moving from node 1 to node 12\.",
            await tab.Page.Locator(".picture").GetAttributeAsync("aria-label"));
        Assert.Empty(await tab.FindingsAsync());

        await tab.Page.RouteAsync("**/api/**", route => route.AbortAsync());
        await tab.Page.EvaluateAsync(Refresh);
        await tab.ShowsAsync("Node 1, which serves this page, does not answer.");
        await tab.UntilAsync("() => document.querySelectorAll('.notice').length === 1");
        ILocator link = tab.Page.GetByRole(AriaRole.Link, new() { Name = "node 2", Exact = true });
        Assert.Equal("http://node-2.invalid/#/", await link.GetAttributeAsync("href"));
        await tab.Page.UnrouteAsync("**/api/**");
        await tab.Page.EvaluateAsync(Refresh);
        await tab.UntilAsync("() => !document.querySelector('[role=alert]')");
    }

    [ChromiumFact]
    public async Task The_form_shows_the_defaults_and_takes_units_and_the_topic_shows_its_traffic()
    {
        await using Tab tab = await browser.OpenAsync(broker.Host.HttpAddress, "#/topics?filter=with-units");
        await tab.ClickAsync("Create topic");
        await tab.UntilAsync(
            "() => [...document.querySelectorAll('dialog .fields input')].map(one => one.placeholder) "
            + "== '1,1,7d,no limit,none,none'");
        await tab.Field("Name").FillAsync("with-units");
        await tab.Field("Keep for").FillAsync("3d");
        await tab.Field("Keep at most").FillAsync("1GB");
        await tab.ReviewAsync("retention.ms=259200000 -c retention.bytes=1000000000");
        await tab.ClickAsync("Create");
        await tab.ShowsAsync("0 records/s", "0 B/s in");
        Assert.Equal("0", (await broker.Api.GetAsync("cluster")).Text("partitions.leaderless"));

        await Eventually.TrueAsync(async () =>
        {
            await broker.WriteAsync("with-units", Record("k", "v"));
            return (await broker.Api.GetAsync("topics/with-units")).Text("topic.recordsPerSecond") is not (null or "0");
        });
        await tab.Page.EvaluateAsync(Refresh);
        await tab.ShowsAsync("records/s");
    }

    [Fact]
    public async Task Only_a_missing_leader_is_a_false_alarm_and_only_while_a_partition_is_new()
    {
        NodeReport well = (await broker.Host.Console!.View.ClusterAsync()).Nodes[0].Report!;
        NodeReport leaderless = well with { Problem = "in any words", Symptom = NodeProblem.Leaderless };
        PartitionStates states = new(broker.Host.Console!.Api.Node);
        Assert.NotNull(states.WithoutFalseAlarm(leaderless).Problem);
        await broker.CreateAsync("just-created");
        Assert.Null(states.WithoutFalseAlarm(leaderless).Problem);
        Assert.NotNull(states.WithoutFalseAlarm(leaderless with { Symptom = NodeProblem.NoController }).Problem);
    }

    private static JsonNode NodeLike(JsonNode own, int id)
    {
        JsonNode node = own.DeepClone();
        node["id"] = id;
        node["rack"] = $"rack-{id % 3}";
        node["report"]!["console"] = $"http://node-{id}.invalid/";
        return node;
    }
}
