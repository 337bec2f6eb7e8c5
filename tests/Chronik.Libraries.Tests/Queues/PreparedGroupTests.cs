using System.Text.RegularExpressions;
using Chronik.Cli.Tests;

namespace Chronik.Client.Tests;

[Collection(SecuredBroker.Name)]
public sealed class PreparedGroupTests(SecuredFixture broker)
{
    [Theory]
    [MemberData(nameof(Way.All), MemberType = typeof(Way))]
    public async Task A_worker_that_may_only_read_fails_with_the_commands_that_let_it_begin(string kind)
    {
        string name = $"clerk-{kind}";
        Login login = await broker.CreateUserAsync(name);
        Way way = new(kind, broker.BootstrapServers, command => broker.RunAsync(command, login: login)) { Login = login };
        await broker.OutputAsync($"acl allow {name} --consumer --topic {name} --group {name}");
        await broker.OutputAsync($"topic create {name}");
        await broker.OutputAsync($"produce {name}", "early");
        Exception refusal = await Assert.ThrowsAnyAsync<Exception>(() => way.TakeAsync<string>(name, name, 1));
        foreach (Match command in Regex.Matches(refusal.Message, "  chronik ([^\r\n]+)"))
            await broker.OutputAsync(command.Groups[1].Value.Replace("USER", name));
        Assert.Equal(["early"], await way.TakeAsync<string>(name, name, 1));
    }

    [Fact]
    public async Task A_worker_that_may_not_order_its_group_names_the_commands_that_let_it_work()
    {
        Login login = await broker.CreateUserAsync("teller");
        await broker.OutputAsync("acl allow teller --consumer --topic slips --group tellers");
        await broker.OutputAsync("topic create slips");
        await broker.OutputAsync("produce slips", "slip");
        await using ChronikClient client = new($"{broker.BootstrapServers};User=teller;Password={login.Secret}");
        const string Allow = "acl allow teller --operation DescribeConfigs --group tellers";
        const string Order = "share.ordering=key share.delivery.count.limit=10";
        using CancellationTokenSource stop = new(Eventually.Timeout);
        Assert.Contains($"chronik {Allow}", await RefusalAsync(configures: false));
        Assert.Matches($"(?s)chronik {Allow}.*{Order}", await RefusalAsync(configures: true));
        await broker.OutputAsync(Allow);
        Assert.Matches($"share.auto.offset.reset=earliest .*{Order}", await RefusalAsync(configures: true));
        await broker.OutputAsync(
            "group config tellers share.auto.offset.reset=earliest share.retry.backoff.ms=1000 share.isolation.level=read_committed "
            + "errors.deadletterqueue.topic.name=");
        Assert.EndsWith($"Let an administrator run: chronik group config tellers {Order}", await RefusalAsync(configures: true));

        await broker.OutputAsync("group config tellers share.ordering=key");
        string? done = null;
        await client.ProcessAsync<string>("slips", "tellers", (job, _) =>
        {
            done = job.Value;
            return stop.CancelAsync();
        }, new() { OrderByKey = true }, stop.Token);
        Assert.Equal("slip", done);

        async Task<string> RefusalAsync(bool configures) => (await Assert.ThrowsAsync<ChronikException>(() => client.ProcessAsync<string>(
            "slips", "tellers", (_, _) => Task.CompletedTask, new() { OrderByKey = true, ConfigureGroup = configures }, stop.Token)))
            .Message;
    }
}
