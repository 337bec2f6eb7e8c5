using Chronik.Server.Tests.Api;
using static Chronik.Server.Tests.Page.FailureTests;

namespace Chronik.Server.Tests.Browsers;

/// <summary>Blocked deliveries and open letters in the console.</summary>
[Collection(nameof(BrowserCollection))]
public sealed class FailureBrowserTests(Browser browser)
{
    [ChromiumFact(needsAxe: true)]
    [Trait("Tier", "2")]
    public async Task Each_view_leads_to_the_cause_until_it_is_mended()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(3, OneCoordinator);
        ChronikHost host = cluster[1];
        await RunAsync(host, "topic create mails due -p 3");
        await RunAsync(host, "topic create later -c schedule.target=due");
        await RunAsync(host, $"topic create dlq.mails -c {Consent}=true");
        await RunAsync(host, "group config mailer share.auto.offset.reset=earliest errors.deadletterqueue.topic.name=dlq.mails");
        await RunAsync(host, $"topic config dlq.mails {Consent}=false");
        await RunAsync(host, "topic delete due");
        await Eventually.TrueAsync(() => Enumerable.Range(1, 3).All(id => !cluster[id].Node!.Metadata.Topics.ContainsKey("due")));
        for (int partition = 0; partition < 3; partition++) await RunAsync(host, $"produce later -p {partition}", "pay");
        await RunAsync(host, "produce mails", "broken");
        await RunAsync(host, "consume mails --share-group mailer --reject -n 1");

        await using Tab tab = await browser.OpenAsync(host.HttpAddress, "");
        await tab.ShowsAsync("The schedule later is blocked, with 3 waiting records.", "letters blocked");
        await tab.ClickAsync("The group mailer cannot write 1 dead letter for mails.");
        await tab.ShowsAsync("cannot be written", Consent);
        await RunAsync(host, $"topic config dlq.mails {Consent}=true");
        await tab.ShowsAsync("The group has 1 open dead letter in dlq.mails.");
        Assert.Empty(await tab.FindingsAsync());
        await tab.ClickAsync("The group has 1 open dead letter in dlq.mails.");
        await tab.ShowsAsync("1 open letter of mailer", "rejected");
        Assert.Contains("group mailer has 1 open dead letter in dlq.mails", await RunAsync(cluster[2], "cluster status"));
        await tab.GoAsync("#/topics");
        await tab.ShowsAsync("1 dead letter", "delivery blocked");
        Assert.Empty(await tab.FindingsAsync());
        await tab.ClickAsync("delivery blocked");
        await tab.ShowsAsync("Nothing is delivered from", "does not exist");
        await tab.GoAsync("#/");
        await tab.ShowsAsync("The group mailer has 1 open dead letter");
        Assert.Empty(await tab.FindingsAsync());

        await RunAsync(host, "topic create due");
        await RunAsync(host, "dead-letter resend dlq.mails --all");
        await tab.ShowsAsync("All is well.");
        using ApiClient api = new(host);
        await api.UntilAsync("groups?filter=chronik.letters", page => page.Texts("total", "rows.0.lag") == "1 -");

        await cluster.StopAsync(2);
        await cluster.StopAsync(3);
        await tab.GoAsync("#/topics/later/waiting");
        await tab.ShowsAsync("It is not known at the moment which records wait.", "Number of records unknown", "there is no leader");
        Assert.Empty(await tab.FindingsAsync());
        Assert.Contains("not known how many records wait", await RunAsync(host, "schedule list later"));
    }
}
