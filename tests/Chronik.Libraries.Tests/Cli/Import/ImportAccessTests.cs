using Chronik.Testing;

namespace Chronik.Cli.Tests;

/// <summary>Both brokers check ACLs, and open each resource that has none. At the source, the import is no super user.</summary>
/// <param name="cli">It runs the commands. Its own broker checks no ACLs.</param>
public sealed class ImportAccessTests(BrokerFixture cli) : IClassFixture<BrokerFixture>, IAsyncLifetime
{
    private const string Password = "a-long-password";

    private readonly string _profile = $"source-{Guid.NewGuid():N}";
    private ChronikBroker _source = null!;
    private ChronikBroker _target = null!;

    private string From => $"--from {_profile}";

    public async Task InitializeAsync()
    {
        _target = await StartAsync(superUser: "ANONYMOUS", users: []);
        _source = await StartAsync(superUser: "admin", users: ["admin", "mover"]);
        await cli.OutputAsync($"profile create {_profile} -b {_source.BootstrapServers} --user mover --password-file -", Password);
    }

    public async Task DisposeAsync()
    {
        await _source.DisposeAsync();
        await _target.DisposeAsync();
    }

    [Fact]
    public async Task Acls_are_copied_without_the_fence_of_a_finished_topic_and_never_dropped_silently()
    {
        await HereAsync("topic create done");
        await ThereAsync("topic create done secret");
        await ThereAsync("acl allow mover --operation All --topic secret");
        string wanted = await ThereAsync("acl list");
        await ThereAsync("acl deny * --operation Write --topic done");

        await cli.RefusedAsync($"import run secret {From}", "the source checks ACLs, but this cluster checks none")
            .WaitAsync(Eventually.Timeout);
        await using RunningImport running = Import("secret");
        await AppearsAsync("secret");

        Assert.Equal(wanted, await HereAsync("acl list"));
    }

    [Fact]
    public async Task Acls_are_copied_between_closed_clusters()
    {
        await using ChronikBroker source = await StartAsync(superUser: "ANONYMOUS", users: [], isOpen: false);
        await using ChronikBroker target = await StartAsync(superUser: "ANONYMOUS", users: [], isOpen: false);
        (string there, string here) = ($"-b {source.BootstrapServers}", $"-b {target.BootstrapServers}");
        await cli.OutputAsync($"topic create done {here}");
        await cli.OutputAsync($"topic create done secret bare {there}");
        await cli.OutputAsync($"acl allow anna --operation Read --topic secret {there}");
        string wanted = await cli.OutputAsync($"acl list {there}");
        await cli.OutputAsync($"acl deny * --operation Write --topic done {there}");

        await using RunningImport running =
            new(stop => cli.RunAsync($"import run secret bare --from {source.BootstrapServers} {here}", stop: stop));
        foreach (string topic in (string[])["secret", "bare"])
            await Eventually.TrueAsync(async () => (await cli.RunAsync($"topic describe {topic} {here}")).Code == 0);

        Assert.Equal(wanted, await cli.OutputAsync($"acl list {here}"));
    }

    [Fact]
    public async Task A_topic_that_is_imported_without_acls_brings_no_protected_schemas_along()
    {
        await ThereAsync("topic create news _schemas -p 1");
        Assert.DoesNotMatch("not copied, because", await HereAsync($"import plan news --no-acls {From}"));
        await ThereAsync("acl allow mover --operation All --topic _schemas");

        await using RunningImport running = Import("news --no-acls");
        await AppearsAsync("news");
        await HereAsync($"import finish news --quiet-for 0s {From}");

        Assert.Matches("schemas: not copied, because the source may protect them", (await running.EndAsync()).Errors);
        Assert.DoesNotMatch("_schemas", await HereAsync("topic list"));
        await using RunningImport named = Import("_schemas --no-acls");
        await AppearsAsync("_schemas");
    }

    [Fact]
    public async Task A_topic_without_acls_is_not_opened_to_everyone_if_the_source_hides_its_own_setting()
    {
        await ThereAsync("topic create bare listed -p 1");
        await ThereAsync("acl allow mover --operation All --topic listed");
        Assert.DoesNotMatch("no ACL covers", await HereAsync($"import plan {From}"));
        await ThereAsync("acl allow mover --operation Describe --cluster"); // The cluster's first ACL takes DescribeConfigs away.

        Assert.Matches("bare: no ACL covers", await HereAsync($"import plan {From}"));
        await using RunningImport running = Import("bare listed");
        await AppearsAsync("listed");
        await HereAsync($"import finish listed --quiet-for 0s {From}");

        Assert.Matches("bare is stopped: no ACL covers.*--no-acls", (await running.EndAsync()).Errors);
        Assert.DoesNotMatch("bare", await HereAsync("topic list"));
        await HereAsync("acl delete mover --topic listed");
        await RefusedAsync($"bare listed {From}", "bare is stopped");
        Assert.DoesNotMatch("listed", await HereAsync("acl list"));
        await using RunningImport again = Import("bare --no-acls");
        await AppearsAsync("bare");
    }

    [Fact]
    public async Task A_cluster_in_which_everyone_may_change_acls_gets_no_copy_from_a_closed_source()
    {
        await using ChronikBroker closed = await StartAsync(superUser: "ANONYMOUS", users: [], isOpen: false);
        await closed.CreateTopicAsync("secret");
        await cli.OutputAsync($"acl allow mover --operation Read --topic secret -b {closed.BootstrapServers}");
        await RefusedAsync($"--from {closed.BootstrapServers}", "no ACL covers this cluster");
    }

    [Fact]
    public async Task Refused_schemas_are_named_and_a_revoked_permission_stops_only_its_topic()
    {
        await ThereAsync("topic create revoked steady -p 1");
        await ThereAsync("acl allow other --operation Read --topic _schemas");
        Assert.DoesNotMatch("shows no topic", await HereAsync($"import plan steady {From}"));
        await using RunningImport running = Import("revoked steady");
        await AppearsAsync("steady");

        await ThereAsync("acl allow other --operation Read --topic revoked");
        await _source.ProduceAsync("steady", key: null, "later");
        await HereAsync($"import finish steady --quiet-for 0s {From}");

        Assert.Matches("(?s)needs Read.* on the topic _schemas.*revoked is stopped", (await running.EndAsync()).Errors);
        Assert.Equal("later", Assert.Single(await _target.ReadAsync("steady")).Value);
    }

    [Fact]
    public async Task Acls_that_only_one_cluster_has_are_named_if_they_concern_the_copies()
    {
        await ThereAsync("topic create wages other -p 1");
        await ThereAsync("acl allow mover --operation All --topic wages");
        await ThereAsync("acl allow leaver --operation Read --topic wages");
        await using RunningImport running = Import("wages");
        await AppearsAsync("wages");
        await ThereAsync("acl delete leaver --topic wages");
        await ThereAsync("acl allow joiner --operation Read --group payroll");
        await ThereAsync("acl allow stranger --operation Read --topic other");

        foreach (string command in (string[])["status wages", "finish wages --quiet-for 0s"])
        {
            Answer answer = await cli.RunAsync($"import {command} {From} -b {_target.BootstrapServers}");
            Assert.Equal(0, answer.Code);
            Assert.Matches(@"only here: .*wages to User:leaver.*\n.*only at the source: .*payroll to User:joiner", answer.Errors);
            Assert.DoesNotMatch("stranger|User:mover", answer.Errors);
        }
    }

    [Theory]
    [InlineData("deny app --operation Write --topic shop.done", false)]
    [InlineData("deny app --operation Read --topic shop.d --prefix", false)]
    [InlineData("deny app --operation All --topic shop. --prefix", true)]
    [Trait("Tier", "2")]
    [Trait("Systems", "All")]
    public async Task A_rule_that_closes_a_finished_topic_stays_behind_and_no_new_topic_loses_it(string rule, bool coversNew)
    {
        await HereAsync("topic create shop.done");
        await ThereAsync("topic create shop.done shop.next other -p 1");
        await HereAsync("acl allow * --operation All --topic shop. --prefix");
        await ThereAsync("acl allow * --operation All --topic shop. --prefix");
        await ThereAsync($"acl {rule}");
        string cause = coversNew ? "shop.next.*: it needs an ACL that could stop the producers" : "an ACL is not copied, because.* clients";
        Assert.Matches($"{cause} of shop.done here", await HereAsync($"import plan shop.next other {From}"));

        await using RunningImport running = Import("shop.next other");
        string[] copied = coversNew ? ["other"] : ["other", "shop.next"];
        foreach (string topic in copied) await AppearsAsync(topic);
        await HereAsync($"import finish {string.Join(' ', copied)} --quiet-for 0s {From}");

        Assert.Matches($"{cause} of shop.done here", (await running.EndAsync()).Errors);
        Assert.DoesNotMatch("app", await HereAsync("acl list"));
        Assert.Equal(!coversNew, (await HereAsync("topic list")).Contains("shop.next", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_finished_topic_that_is_open_to_everyone_gets_no_first_rule()
    {
        await HereAsync("topic create done");
        await ThereAsync("topic create done next -p 1");
        await ThereAsync("acl allow auditor --operation Read --topic done");

        await using RunningImport running = Import("next");
        await AppearsAsync("next");

        Assert.DoesNotMatch("auditor", await HereAsync("acl list"));
    }

    [Fact]
    public async Task A_refused_topic_fails_the_comparison_and_the_others_are_still_compared()
    {
        await ThereAsync("topic create plain secret -p 1");
        await using RunningImport running = Import("plain");
        await AppearsAsync("plain");
        await ThereAsync("acl allow mover --operation Describe --topic secret");

        Answer answer = await cli.RunAsync($"import verify {From} -b {_target.BootstrapServers}");

        Assert.NotEqual(0, answer.Code);
        Assert.Equal("plain\t0\tequal\n", answer.Output);
        Assert.Matches("secret: .*the source refuses DescribeConfigs", answer.Errors);
    }

    [Fact]
    public async Task A_group_whose_offsets_are_refused_is_named_and_prevents_a_restart()
    {
        await using ChronikBroker guarded = await StartAsync(superUser: "admin", users: ["admin", "mover"]);
        string here = $"-b {guarded.BootstrapServers} --profile {_profile}";
        await ThereAsync("topic create wages -p 1");
        await _source.ProduceAsync("wages", key: null, "a");
        await using RunningImport running = new(stop => cli.RunAsync($"import run wages --no-acls {From} {here}", stop: stop));
        await Eventually.TrueAsync(async () => (await cli.RunAsync($"import verify wages {From} {here}")).Output == "wages\t1\tequal\n");
        await ThereAsync("consume wages --group payroll");
        await cli.OutputAsync($"consume wages --group audit {here}");
        await ThereAsync("acl allow other --operation Read --group payroll");
        await cli.OutputAsync($"acl allow other --operation Read --group audit {here}");

        Answer status = await cli.RunAsync($"import status wages {From} {here}");

        Assert.Equal(0, status.Code);
        Assert.Matches("not shown, and not checked: audit", status.Errors);
        Assert.Matches("the source does not show their offsets .*: payroll", status.Errors);
        await cli.RefusedAsync($"import restart wages {From} {here}", "audit.*which a restart must check");
    }

    [Fact]
    public async Task A_group_whose_settings_are_refused_moves_unless_it_is_a_share_group()
    {
        await ThereAsync("topic create jobs -p 1");
        await _source.ProduceAsync("jobs", key: null, "a");
        await using RunningImport running = Import("jobs --no-acls");
        await AppearsAsync("jobs");
        await ThereAsync("consume jobs --group readers");
        await ThereAsync("group config workers share.auto.offset.reset=earliest");
        await ThereAsync("consume jobs --share-group workers -n 1");
        foreach (string group in (string[])["readers", "workers"]) await ThereAsync($"acl allow mover --operation Read --group {group}");

        Assert.Equal("jobs\t0\t1\tcopied\n", await HereAsync($"import group readers {From}"));
        await cli.RefusedAsync($"import group workers {From} -b {_target.BootstrapServers}", "needs DescribeConfigs on the group");
    }

    private static Task<ChronikBroker> StartAsync(string superUser, string[] users, bool isOpen = true) =>
        ChronikBroker.StartAsync(options =>
        {
            foreach (string user in users) options.Users[user] = Password;
            options.Settings["chronik.kafka.acls"] = "on";
            options.Settings["chronik.broker.allow.everyone.if.no.acl.found"] = isOpen ? "true" : "false";
            options.Settings["chronik.broker.super.users"] = $"User:{superUser}";
        });

    private Task<string> HereAsync(string command) => cli.OutputAsync($"{command} -b {_target.BootstrapServers}");

    private Task<string> ThereAsync(string command) => cli.OutputAsync($"{command} -b {_source.BootstrapServers} --profile {_profile}");

    private RunningImport Import(string arguments) =>
        new(stop => cli.RunAsync($"import run {arguments} {From} -b {_target.BootstrapServers}", stop: stop));

    private Task RefusedAsync(string arguments, string cause) =>
        cli.RefusedAsync($"import run {arguments} -b {_target.BootstrapServers}", cause).WaitAsync(Eventually.Timeout);

    private Task AppearsAsync(string topic) =>
        Eventually.TrueAsync(async () => (await HereAsync("topic list")).Contains($"{topic}\t", StringComparison.Ordinal));
}
