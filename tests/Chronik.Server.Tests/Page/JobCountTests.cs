using System.Net;
using System.Text.Json;
using Chronik.Admin;
using Chronik.Client;
using Chronik.Server.Tests.Api;
using Chronik.Server.Tests.Logins;
using Chronik.Server.Tests.Metrics;
using static Chronik.Server.Tests.Page.FailureTests;

namespace Chronik.Server.Tests.Page;

/// <summary>The jobs of share groups, and why they failed: in the API, the commands and the metrics.</summary>
[Collection(nameof(ConsoleBroker))]
public sealed class JobCountTests(ConsoleBroker shared)
{
    private const string LetterTopic = "errors.deadletterqueue.topic.name";

    [Fact]
    public void A_leader_that_does_not_count_hides_no_drops_of_the_others()
    {
        JobCounts? ofKafka = JobCounts.Of(new() { Lag = 9 });
        JobCounts? counted = JobCounts.Of(new() { Lag = 9, Running = 1, Retrying = 2, AwaitingLetter = 1, Dropped = 3, LastDropMs = 7 });
        Assert.Null(JobCounts.Sum([ofKafka]));
        Assert.Equal(new JobCounts(5, 1, 2, 1, 3, 7) { IsPartial = true }, JobCounts.Sum([ofKafka, counted]));
    }

    [Theory]
    [InlineData(-1, true)]
    [InlineData(23, true)]
    [InlineData(24, false)]
    public void The_warning_ends_a_day_after_the_last_drop(int hours, bool warns)
    {
        JobCounts jobs = new(0, 0, 0, 0, Dropped: 3, LastDropMs: 0);
        Assert.Equal(warns, DropWarning.Of("g", "t", jobs, DateTimeOffset.UnixEpoch.AddHours(hours)) is not null);
    }

    [Fact]
    [Trait("Tier", "2")]
    public async Task Every_node_shows_the_jobs_of_all_leaders()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(3, OneCoordinator);
        await BusyQueue.CreateAsync([.. cluster.Hosts], "mailers", "mails");
        foreach (ChronikHost host in cluster.Hosts)
        {
            using ApiClient api = new(host);
            JsonElement group = await api.UntilAsync(
                "groups/mailers", one => one.At("jobs").Texts("waiting", "running", "retrying", "dropped") == "12 9 6 3");
            Assert.Matches(
                "^warn The group has dropped 3 failed or expired records of mails", group.Texts("findings.0.level", "findings.0.text"));
            await api.UntilAsync("groups", page => page.Text("rows.0.failures.dropped") == "3");
        }

        await SaysAsync("group describe mailers", "waiting: 12, running: 9, retrying: 6", "RETRYING", LetterTopic);
        await SaysAsync("cluster status", "group mailers has dropped 3 failed or expired records of mails", LetterTopic);
        Assert.StartsWith("mails\t0\t1\t10\t9\t-", await RunAsync(cluster[2], "group describe mailers"));
        string metrics = await Eventually.GetAsync(
            async () => string.Concat((await Task.WhenAll(cluster.Hosts.Select(Scrape.OfAsync))).Select(one => one.Text)),
            text => text.Contains("""chronik_group_dropped_records{group="mailers",topic="mails"} 3"""));
        Assert.Matches(@"chronik_group_last_drop_timestamp_seconds\S+ \d{10}\n", metrics);

        Task SaysAsync(string command, params string[] texts) =>
            Eventually.GetAsync(() => RunAsync(cluster[2], command, isPerson: true), said => texts.All(said.Contains));
    }

    [Fact]
    public async Task Drops_and_settings_need_their_permissions()
    {
        const string Settings = "groups/bankers/settings";
        LoginHost broker = await shared.SecuredAsync();
        await broker.AddUserAsync("teller", "his");
        using ApiClient admin = new(broker.Host, "admin:first"), teller = new(broker.Host, "teller:his");
        await BusyQueue.CreateAsync([broker.Host], "bankers", "loans", "admin");
        await admin.UntilAsync("failures", report => report.Text("dropped.0.group") == "bankers");
        await admin.CallAsync("POST", "rights", new { user = "teller", operation = "Describe", group = "bankers" });
        Assert.Empty((await teller.GetAsync("failures")).Items("dropped"));
        Assert.Equal("- -", (await teller.GetAsync("groups/bankers")).Texts("jobs", "failures"));
        await admin.CallAsync("POST", "rights", new { user = "teller", operation = "Describe", topic = "loans" });
        await teller.UntilAsync("failures", report => report.Texts("dropped.0.topic", "dropped.0.count") == "loans 1");

        Dictionary<string, string> letters = new() { [LetterTopic] = "dlq.loans" };
        await teller.RefusedAsync(HttpStatusCode.Forbidden, "GET", Settings);
        await admin.CallAsync("POST", "rights", new { user = "teller", operation = "AlterConfigs", group = "bankers" });
        await teller.RefusedAsync(HttpStatusCode.Forbidden, "PATCH", Settings, letters); // It also needs Write on that topic.
        Assert.Contains("does not exist yet", (await admin.CallAsync("PATCH", $"{Settings}?dry-run=true", letters)).Text("warnings.0"));
        Assert.DoesNotContain("dlq.loans", $"{await teller.GetAsync(Settings)}");
    }

    [Fact]
    public async Task The_key_of_a_blocking_record_needs_Read_on_its_topic()
    {
        LoginHost broker = await shared.SecuredAsync();
        await broker.AddUserAsync("auditor", "his");
        using ApiClient admin = new(broker.Host, "admin:first"), auditor = new(broker.Host, "auditor:his");
        await BusyQueue.CreateBlockedAsync(broker.Host, "payers", "payments", "anna", "admin");
        await admin.CallAsync("POST", "rights", new { user = "auditor", operation = "Describe", group = "payers" });
        await admin.CallAsync("POST", "rights", new { user = "auditor", operation = "Describe", topic = "payments" });
        JsonElement seen = await auditor.UntilAsync("groups/payers", group => group.Text("rows.0.blocking.waiting") == "9");
        Assert.Equal("Record 0 of payments-0 has had 1 attempt, and holds up 9 later records.", FindingIn(seen));
        Assert.DoesNotContain("anna", $"{seen}");
        Assert.StartsWith("Record 0 of payments-0, with the key anna,", FindingIn(await admin.GetAsync("groups/payers")));

        static string? FindingIn(JsonElement group) =>
            group.Items("findings").Select(one => one.Text("text")).SingleOrDefault(text => text!.Contains("holds up"));
    }

    [Fact]
    public async Task The_exception_of_a_letter_cannot_control_a_terminal()
    {
        await shared.CreateAsync("dlq.faxes");
        await shared.WriteAsync("dlq.faxes", LetterWith("System.IO.IOException: no\npaper\e[2J"));
        string listed = await RunAsync(shared.Host, "dead-letter list dlq.faxes", isPerson: true);
        Assert.Contains("Offset rejected by client. System.IO.IOException: no paper", listed);
        Assert.DoesNotContain('\e', listed);
    }

    internal static NewRecord LetterWith(string exception) => ConsoleBroker.Record(
        null, """{"to": "anna@example.org", "subject": "Your order of green tea is on its way"}""", timestamp: null,
        ("__dlq.errors.topic", "outgoing-faxes"), ("__dlq.errors.partition", "0"), ("__dlq.errors.offset", "1234"),
        ("__dlq.errors.group", "fax-senders"), ("__dlq.errors.message", "Offset rejected by client."),
        ("__dlq.errors.exception", exception));
}
