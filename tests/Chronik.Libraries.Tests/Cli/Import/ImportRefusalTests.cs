using Chronik.Testing;

namespace Chronik.Cli.Tests;

/// <summary>The source refuses one thing, or slows the import down. All else goes on.</summary>
/// <param name="cli">It runs the commands, and its broker gets the copies.</param>
public sealed class ImportRefusalTests(BrokerFixture cli) : IClassFixture<BrokerFixture>, IAsyncLifetime
{
    private const string Password = "a-long-password";

    private readonly string _profile = $"source-{Guid.NewGuid():N}";
    private ChronikBroker _source = null!;

    private string From => $"--from {_profile}";

    public async Task InitializeAsync()
    {
        _source = await ChronikBroker.StartAsync(options =>
        {
            foreach (string user in (string[])["admin", "mover"]) options.Users[user] = Password;
            options.Settings["chronik.kafka.acls"] = "on";
            options.Settings["chronik.broker.allow.everyone.if.no.acl.found"] = "true";
            options.Settings["chronik.broker.super.users"] = "User:admin";
        });
        await cli.OutputAsync($"profile create {_profile} -b {_source.BootstrapServers} --user mover --password-file -", Password);
    }

    public async Task DisposeAsync() => await _source.DisposeAsync();

    [Fact]
    public async Task A_group_whose_offsets_are_refused_is_named_and_the_others_move()
    {
        await ThereAsync("topic create events -p 1");
        await _source.ProduceAsync("events", key: null, "a");
        foreach (string group in (string[])["ours", "theirs"]) await ThereAsync($"consume events --group {group}");
        await ThereAsync("acl allow other --operation Read --group theirs");
        await using RunningImport running = await StartAsync("events", "events");

        Answer answer = await cli.RunAsync($"import finish events --quiet-for 0s {From}");

        Assert.Equal(0, answer.Code);
        Assert.Matches(@"(?s)\(GroupAuthorizationFailed\): theirs.*copied the offsets of the group ours", answer.Errors);
    }

    [Fact]
    public async Task A_topic_whose_settings_are_refused_fails_only_itself()
    {
        await ThereAsync("topic create hidden plain -p 1");
        await ThereAsync("acl allow * --operation Read --topic hidden");
        const string Reason = "the source refuses DescribeConfigs";
        Assert.Matches($"(?s)^plain\t.*hidden: not copied: {Reason}", await cli.OutputAsync($"import plan --no-acls {From}"));

        await using RunningImport running = await StartAsync("hidden plain", "plain");

        Answer status = await cli.RunAsync($"import status {From}");
        Assert.Equal((1, "hidden\trefused\t-\t0\nplain\timporting\t0\t0\n"), (status.Code, status.Output));
        await cli.OutputAsync($"import finish plain --quiet-for 0s {From}");
        Assert.Matches($"(?s)hidden is stopped: {Reason}.*plain is finished", (await running.EndAsync()).Errors);
    }

    [Fact]
    public async Task Status_does_not_wait_for_the_sources_quota_and_says_what_it_has_left_out()
    {
        await ThereAsync("topic create wide -p 200");
        await ThereAsync("produce wide --key-separator :", string.Join('\n', Lines()));
        await (await StartAsync("wide", "wide")).DisposeAsync();
        await ThereAsync("quota set --client chronik-cli consumer_byte_rate=100");

        Answer status = await cli.RunAsync($"import status wide {From}").WaitAsync(Eventually.Timeout);

        Assert.Equal((0, "wide\timporting\t0\t0\n"), (status.Code, status.Output));
        Assert.Matches(@"wide: the records of \d+ partitions are not checked, because of the source's quota", status.Errors);

        static IEnumerable<string> Lines() => Enumerable.Range(0, 2000).Select(key => $"{key}:{Guid.NewGuid()}");
    }

    private Task<string> ThereAsync(string command, string input = "") =>
        cli.OutputAsync($"{command} -b {_source.BootstrapServers} --profile {_profile}", input);

    /// <summary>Returns once a topic has caught up.</summary>
    private async Task<RunningImport> StartAsync(string topics, string awaited)
    {
        RunningImport running = new(stop => cli.RunAsync($"import run {topics} --no-acls {From}", stop: stop));
        await Eventually.GetAsync(
            () => cli.RunAsync($"import status {awaited} {From}"),
            status => status.Output.StartsWith($"{awaited}\timporting\t0\t", StringComparison.Ordinal));
        return running;
    }
}
