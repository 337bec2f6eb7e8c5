using System.Text.Json;
using Chronik.Admin;
using Chronik.Broker;
using Chronik.Client;
using Chronik.Server.Tests.Api;
using Chronik.WebConsole;
using Microsoft.Extensions.Time.Testing;
using static Chronik.Server.Tests.Api.ConsoleBroker;

namespace Chronik.Server.Tests.Browsers;

/// <summary>The condition of a group in a browser, and its deletion.</summary>
[Collection(nameof(BrowserCollection))]
[Trait("Tier", "2")]
public sealed class GroupBrowserTests(ConsoleBroker broker, Browser browser)
{
    [ChromiumFact(needsAxe: true)]
    public async Task A_hung_group_raises_an_alarm_on_the_overview_and_in_the_header_with_one_request()
    {
        await broker.CreateAsync("refunds");
        await broker.WriteAsync("refunds", Record("k", "v"), Record("k", "v"));
        using KafkaCluster kafka = Connect(broker.Host);
        GroupMember member = new(kafka, "frozen", "refunds", instance: null);
        await member.JoinAsync();
        await member.CommitAsync([new(0, 1)]);
        string answer = await AnswerInTenMinutesAsync("frozen");
        await member.LeaveAsync();
        await broker.Api.CallAsync("DELETE", "groups/frozen");

        await using Tab tab = await browser.OpenAsync(broker.Host.HttpAddress, "#/");
        await tab.Page.RouteAsync("**/api/v1/failures", route => route.FulfillAsync(new() { Body = answer }));
        await tab.ShowsAsync("Groups with most lag");
        Assert.Equal(["?order=lag&limit=5"], await RefreshGroupsAsync(tab));
        await tab.ShowsAsync("The group frozen is stuck, 10 min", "It has not moved in refunds-0", "What to do:", "1 problem");
        Assert.Equal("#/groups/frozen", await tab.Page.Locator(".finding.bad a").GetAttributeAsync("href"));
        Assert.Equal(0, await tab.Page.Locator(".notice.good").CountAsync());
        Assert.Empty(await tab.FindingsAsync());

        await tab.GoAsync("#/topics");
        await tab.ShowsAsync("Create topic");
        Assert.Empty(await RefreshGroupsAsync(tab));
        Assert.Equal("1 problem", await tab.Page.Locator("header .bad").InnerTextAsync());
    }

    [ChromiumFact(needsAxe: true)]
    public async Task A_stopped_group_shows_how_far_it_is_behind_and_is_deleted_in_two_steps()
    {
        await broker.CreateAsync("invoices");
        await broker.WriteAsync("invoices", Record("k", "v", DateTimeOffset.UtcNow.AddHours(-2).ToUnixTimeMilliseconds()));
        await broker.CommitAsync("retired", "invoices", 0);
        await using Tab tab = await browser.OpenAsync(broker.Host.HttpAddress, "#/groups?filter=retired");
        await tab.ShowsAsync("stopped", "2 h", "No consumer is running, and invoices-0 has 1 record waiting.");
        Assert.Empty(await tab.FindingsAsync());
        await tab.ClickAsync("retired");
        await tab.ShowsAsync("Time behind", "stopped", "2 h");
        await tab.ClickAsync("Delete group");
        await tab.ShowsAsync("chronik group delete retired");
        Assert.Empty(await tab.FindingsAsync());
        Assert.True(await tab.Page.Locator("dialog [type=submit]").IsDisabledAsync());
        await tab.Field("Type the name").FillAsync("retired");
        await tab.ClickAsync("Delete");
        await tab.ShowsAsync("The group retired is deleted.");
        Assert.Equal("0", (await broker.Api.GetAsync("groups?topic=invoices")).Text("total"));
    }

    /// <summary>Makes every poll ask at once. Returns the queries of those that ask for the groups.</summary>
    private static Task<string[]> RefreshGroupsAsync(Tab tab) => tab.Page.EvaluateAsync<string[]>("""
        () => {
          const asked = [], send = fetch;
          window.fetch = (url, options) => { asked.push(url); return send(url, options); };
          dispatchEvent(new Event('refresh'));
          window.fetch = send;
          return asked.filter(url => url.pathname.endsWith('/groups')).map(url => url.search);
        }
        """);

    /// <summary>The list of problems with one group, judged by a clock that is ahead: a group is stuck only after 90 s.</summary>
    private async Task<string> AnswerInTenMinutesAsync(string group)
    {
        ChronikNode node = broker.Host.Console!.Api.Node;
        FakeTimeProvider time = new(DateTimeOffset.UtcNow.AddMinutes(10));
        ClusterGroups groups = new(node, new NodeGroups(node, time), time);
        GroupPage page = await groups.PageAsync(new ListQuery(group, "lag", 0, 5), null, (_, _) => true);
        FailureReport report = new([], [], More: 0, IsIncomplete: false);
        return JsonSerializer.Serialize(report.With(GroupProblems.Of(page.Attention)), ApiJson.Default.FailureReport);
    }
}
