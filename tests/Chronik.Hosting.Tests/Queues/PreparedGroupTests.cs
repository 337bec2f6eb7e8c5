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
}
