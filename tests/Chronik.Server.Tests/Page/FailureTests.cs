using System.Text;
using System.Text.Json;
using Chronik.Cli;
using Chronik.Metadata;
using Chronik.Server.Tests.Api;
using Chronik.Server.Tests.Logins;
using Chronik.WebConsole;

namespace Chronik.Server.Tests.Page;

/// <summary>Blocked deliveries and open letters, in the commands and in the API. Each test has its own overview.</summary>
[Collection(nameof(ConsoleBroker))]
public sealed class FailureTests(ConsoleBroker shared)
{
    internal const string Consent = "errors.deadletterqueue.group.enable";

    internal static readonly (string, string) OneCoordinator = ("chronik.broker.offsets.topic.num.partitions", "1");

    [Fact]
    public void No_finding_is_good_beside_one_about_letters()
    {
        Finding[] ofLag = [new("good", "The group has read everything.")];
        Assert.Equal(ofLag, GroupFindings.Join([], ofLag));
        Assert.Equal(["warn", "note"], GroupFindings.Join([new("warn", "letters")], ofLag).Select(one => one.Level));
    }

    [Fact]
    [Trait("Tier", "2")]
    [Trait("Systems", "All")]
    public async Task A_deletion_names_what_it_stops_and_the_status_shows_it()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(1, OneCoordinator);
        ChronikHost host = cluster[1];
        using ApiClient api = new(host);
        await RunAsync(host, $"topic create dlq.due -p 3 -c {Consent}=true");
        Assert.Contains("partitions 3", await RunAsync(host, "topic create later -c schedule.target=dlq.due"));
        await RunAsync(host, "group config mailer errors.deadletterqueue.topic.name=dlq.due");
        Assert.DoesNotContain("schedule", await RunAsync(host, "topic delete --regex dlq.due later --dry-run"));
        string planned = $"{await api.CallAsync("DELETE", "topics/dlq.due?dry-run=true")}";
        foreach (string said in (string[])[planned, await RunAsync(host, "topic delete dlq.due")])
        {
            Assert.Contains("the schedule later cannot deliver", said);
            Assert.Contains("the group mailer cannot write dead letters", said);
        }

        Assert.Contains("dlq.due does not exist yet", await RunAsync(host, "topic create early -c schedule.target=dlq.due"));
        await RunAsync(host, "produce later", "pay");
        await api.UntilAsync("failures", report => report.Texts("blocked.0.topic", "blocked.0.waiting") == "later 1");
        Assert.Matches("schedule later is blocked.*does not exist.*chronik schedule list later", await RunAsync(host, "cluster status"));
        JsonElement status = JsonElement.Parse(await RunAsync(host, "cluster status --json"));
        Assert.Equal("1 later", status.Texts("controller", "failures.blocked.0.topic"));
    }

    [Fact]
    [Trait("Tier", "2")]
    public async Task A_user_sees_failures_with_Describe_and_their_causes_with_Read()
    {
        LoginHost broker = await shared.SecuredAsync();
        await broker.AddUserAsync("clerk", "hers");
        using ApiClient admin = new(broker.Host, "admin:first"), clerk = new(broker.Host, "clerk:hers");
        await CreateAsync("dlq.wages", Consent, "true");
        await CreateAsync("wages", Consent, "false");
        await CreateAsync("wages-later", "schedule.target", "wages");
        await AllowAsync("wages", AclOperation.Delete);
        Assert.Contains("that you may not see", $"{await clerk.CallAsync("DELETE", "topics/wages")}");
        await admin.CallAsync("POST", "topics/wages-later/records", new { value = "v" });
        await admin.CallAsync("POST", "topics/dlq.wages/records", new { value = "v" });
        await admin.UntilAsync("failures", report => report.Texts("blocked.0.topic", "letters.0.count") == "wages-later 1");
        Assert.DoesNotContain("wages", $"{await clerk.GetAsync("failures")}");

        await AllowAsync("wages-later", AclOperation.Describe);
        await AllowAsync("dlq.wages", AclOperation.Describe);
        Assert.Equal("wages-later - -", (await clerk.GetAsync("failures")).Texts("blocked.0.topic", "blocked.0.cause", "letters.0"));
        await AllowAsync("wages-later", AclOperation.Read);
        await AllowAsync("dlq.wages", AclOperation.Read);
        JsonElement all = await clerk.UntilAsync("failures", report => report.Text("letters.0.count") == "1");
        Assert.Contains("does not exist", all.Text("blocked.0.cause"));

        Task CreateAsync(string name, string key, string value) =>
            admin.CallAsync("POST", "topics", new { name, settings = new Dictionary<string, string> { [key] = value } });

        Task AllowAsync(string topic, AclOperation operation) =>
            admin.CallAsync("POST", "rights", new { user = "clerk", operation = $"{operation}", topic });
    }

    /// <summary>Returns the output and the notes of a command that must succeed.</summary>
    internal static async Task<string> RunAsync(ChronikHost host, string words, string input = "", bool isPerson = false)
    {
        MemoryStream output = new();
        StringWriter notes = new();
        using Terminal terminal = new(new MemoryStream(Encoding.UTF8.GetBytes(input)), output, notes) { IsOutputRead = isPerson };
        using CancellationTokenSource timeout = new(Eventually.Timeout);
        string[] node = words.StartsWith("cluster", StringComparison.Ordinal)
            ? ["--http", host.HttpAddress.Authority]
            : ["-b", $"{host.KafkaEndpoints[0]}"];
        int code = await CommandTree.RunAsync([.. words.Split(' '), .. node], terminal, timeout.Token);
        Assert.True(code == 0, $"{words}: {notes}");
        return Encoding.UTF8.GetString(output.ToArray()) + notes;
    }
}
