using Chronik.Cli.Tests;

namespace Chronik.Hosting.Tests;

[Collection(SecuredBroker.Name)]
public sealed class WorkerAccessTests(SecuredFixture broker)
{
    [Fact]
    public async Task A_worker_that_may_only_read_warns_of_skipped_records_and_goes_on()
    {
        Login login = await broker.CreateUserAsync("postman");
        await broker.OutputAsync("acl allow postman --operation Read --topic parcels --group postmen");
        await broker.OutputAsync("topic create parcels");
        await broker.OutputAsync("produce parcels", "early");
        TaskCompletionSource<string?> first = new(TaskCreationOptions.RunContinuationsAsynchronously);
        await using WorkerApp app = await WorkerApp.StartAsync(services => services.AddChronikQueue<string>(
            broker.BootstrapServers, "parcels", "postmen", (job, _, _) => Task.FromResult(first.TrySetResult(job.Value)),
            o => (o.Connection.User, o.Connection.Password) = (login.User, login.Secret)));
        await app.Log.WaitForAsync("1 existing record of parcels, if its share.auto.offset.reset is latest");
        await broker.OutputAsync("produce parcels", "late");
        Assert.Equal("late", await first.Task.WaitAsync(Eventually.Timeout));
    }
}
