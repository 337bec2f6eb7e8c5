using Chronik.Cli.Tests;
using Chronik.Hosting.Tests;

namespace Chronik.Client.Tests;

[Collection(SecuredBroker.Name)]
public sealed class PreparedGroupTests(SecuredFixture broker)
{
    [Fact]
    public async Task A_worker_that_may_not_add_the_isolation_level_warns_and_works()
    {
        Login login = await broker.CreateUserAsync("clerk");
        await broker.OutputAsync("acl allow clerk --consumer --topic forms --group clerks");
        await broker.OutputAsync("acl allow clerk --operation DescribeConfigs --group clerks");
        await broker.OutputAsync(
            "group config clerks share.auto.offset.reset=earliest share.retry.backoff.ms=1000 errors.deadletterqueue.topic.name=");
        await broker.OutputAsync("topic create forms");
        await broker.OutputAsync("produce forms", """{"text":"early"}""");
        await using WorkerApp app = await ClientApp.StartAsync(
            $"{broker.BootstrapServers};User=clerk;Password={login.Secret}", one => one.AddQueue<Mail, MailHandler>("forms", "clerks"));
        Assert.Equal("early", (await app.NextJobAsync()).Value.Text);
        await app.Log.WaitForAsync("Let an administrator run: chronik group config clerks share.isolation.level=read_committed");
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
            "group config tellers share.auto.offset.reset=earliest share.retry.backoff.ms=1000 errors.deadletterqueue.topic.name=");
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
