using Chronik.Client;
using Chronik.Protocol.Messages;
using Chronik.Server.Tests.Api;
using Chronik.Server.Tests.Page;
using static Chronik.Server.Tests.Page.FailureTests;

namespace Chronik.Server.Tests.Browsers;

/// <summary>The page of a queue, and the views that lead to it.</summary>
[Collection(nameof(BrowserCollection))]
[Trait("Tier", "2")]
public sealed class JobBrowserTests(ConsoleBroker broker, Browser browser)
{
    [ChromiumFact(needsAxe: true)]
    public async Task A_dropped_job_leads_from_the_overview_to_the_setting_that_keeps_the_next()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(
            1, OneCoordinator, ("chronik.broker.group.share.session.timeout.ms", "600000"),
            ("chronik.broker.group.share.max.session.timeout.ms", "600000"));
        ChronikHost host = cluster[1];
        await using Tab tab = await browser.OpenAsync(host.HttpAddress, "");
        await BusyQueue.CreateAsync([host], "mailers", "mails");
        await RunAsync(host, "topic create later -c schedule.target=mails");
        await ConsoleBroker.CommitAsync(host, "chronik.letters.mails", "mails", 0);
        await JoinAsync(host, workers: 51);
        using ApiClient api = new(host);
        await api.UntilAsync("groups", page => page.Texts("total", "rows.1.failures.dropped") == "2 1");
        await tab.Page.ReloadAsync();
        await tab.ShowsAsync("has dropped", "1 dropped", "later\nschedule", "2 + 1 internal");
        Assert.DoesNotMatch(@"All is well|chronik\.letters", await tab.Page.InnerTextAsync("main"));

        await tab.ClickAsync("The group mailers has dropped 1 failed or expired record of mails.");
        await tab.ShowsAsync("Waiting\n4", "Running\n3", "Retrying\n2", "Failed\n1", "51 workers");
        Assert.Equal(1, await tab.Page.Locator(".heading + .group-facts").CountAsync());
        await tab.ClickAsync("Change errors.deadletterqueue.topic.name");
        await tab.Field("Value").FillAsync("dlq.mails");
        await tab.ReviewAsync("chronik group config mailers errors.deadletterqueue.topic.name=dlq.mails");
        await tab.ClickAsync("Change");
        await tab.ShowsAsync("is changed.", "dlq.mails", "this group");
        Assert.Empty(await tab.FindingsAsync());

        await tab.ClickAsync("Workers");
        await tab.ClickAsync("Next");
        await tab.ShowsAsync("worker-", "51–51 of 51");
        await tab.ClickAsync("Partitions");
        await tab.ShowsAsync("mails-0", "Dropped");
    }

    [ChromiumFact(needsAxe: true)]
    public async Task A_long_exception_is_text_and_leaves_room_for_the_rest_of_its_letter()
    {
        string exception = $"System.IO.IOException: <img src=x onerror=alert(1)> {new string('x', 450)}";
        await broker.CreateAsync("dlq.faxes");
        await broker.WriteAsync("dlq.faxes", JobCountTests.LetterWith(exception));
        await using Tab tab = await browser.OpenAsync(broker.Host.HttpAddress, "#/topics/dlq.faxes/dead-letters");
        await tab.ShowsAsync(exception);
        Assert.Empty(await tab.FindingsAsync());
        Assert.Empty(await tab.Page.EvaluateAsync<string[]>("""
            () => [...document.querySelectorAll('td a, td .actions')].filter(one => one.offsetHeight > 35).map(one => one.innerText)
            """));

        await tab.Page.SetViewportSizeAsync(390, 844);
        Assert.InRange((await tab.Page.Locator("table").BoundingBoxAsync())!.Y, 0, 350); // Leaves room for a wide font.
    }

    private static async Task JoinAsync(ChronikHost host, int workers)
    {
        using KafkaCluster kafka = ConsoleBroker.Connect(host);
        for (int i = 0; i < workers; i++)
        {
            ShareGroupHeartbeatRequest join = new() { GroupId = "mailers", MemberId = $"worker-{i:00}", SubscribedTopicNames = ["mails"] };
            await kafka.AskCoordinatorAsync("mailers", join, 1, answer => answer.ErrorCode);
        }
    }
}
