using Akka.Hosting;
using Chronik.Client;
using Chronik.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;

namespace Chronik.Hosting.Tests;

/// <summary>The health check and the exit code of AddChronikQueue.</summary>
[Collection(nameof(RemoteApplications))]
public sealed class WorkerHealthTests(RemoteFixture remote)
{
    private const string Check = "chronik-queues";

    [Fact]
    public async Task One_check_beside_that_of_Akka_names_only_the_queue_that_fails()
    {
        await remote.Broker.CreateTopicAsync("watched");
        await using WorkerApp app = await WorkerApp.StartAsync(services => services
            .Configure<HostOptions>(o => o.BackgroundServiceExceptionBehavior = BackgroundServiceExceptionBehavior.Ignore)
            .AddChronikQueue<string>(Servers, "watched", "welcome", DoNothing, o => LogIn(o.Connection, "secret"))
            .AddChronikQueue<string>(Servers, "watched", "refused", DoNothing, o => LogIn(o.Connection, "wrong"))
            .AddAkka("shop", akka => akka.WithRemoteChronik(Servers, o => LogIn(o, "secret"))));
        await app.Log.WaitForAsync("BackgroundService failed");
        HealthReport report = await Eventually.GetAsync(
            app.CheckHealthAsync, one => !one.Entries[Check].Description!.Contains("welcome", StringComparison.Ordinal));
        Assert.Equal((HealthStatus.Healthy, HealthStatus.Unhealthy), (report.Entries["chronik"].Status, report.Entries[Check].Status));
        Assert.Matches("^watched cannot be read in the group refused: .*(login|password)", report.Entries[Check].Description);
    }

    [Fact]
    public async Task A_permanent_error_fails_the_run_of_the_host()
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Services.AddChronikQueue<string>(Servers, "watched", "refused", DoNothing, o => LogIn(o.Connection, "wrong"));
        Task run = builder.Build().RunAsync().WaitAsync(Eventually.Timeout);
        Assert.Contains("refuses the login", (await Assert.ThrowsAsync<ClientException>(() => run)).Message, StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Tier", "3")] // The outage must last over 10 s.
    public async Task A_worker_is_unhealthy_while_its_broker_is_lost()
    {
        await using ChronikCluster cluster = await ChronikCluster.StartAsync(nodes: 1);
        await cluster.CreateTopicAsync("jobs");
        string servers = cluster.BootstrapServers;
        await using WorkerApp early = await StartAsync();
        await early.AwaitHealthAsync(HealthStatus.Healthy);
        await cluster.LoseNodeAsync(1);
        await using WorkerApp late = await StartAsync();
        Assert.Equal(HealthStatus.Unhealthy, (await late.CheckHealthAsync()).Status);
        await early.AwaitHealthAsync(HealthStatus.Unhealthy);
        await cluster.BringBackAsync(1);
        await early.AwaitHealthAsync(HealthStatus.Healthy);
        await late.AwaitHealthAsync(HealthStatus.Healthy);

        Task<WorkerApp> StartAsync() => WorkerApp.StartAsync(services => services.AddChronikQueue<string>(servers, "jobs", "g", DoNothing));
    }

    private string Servers => remote.Broker.BootstrapServers;

    private static Task DoNothing(Received<string> job, IServiceProvider services, CancellationToken stop) => Task.CompletedTask;

    private void LogIn(RemoteChronikOptions o, string password) =>
        (o.User, o.Password, o.Tls, o.CaPem) = ("shop", password, true, remote.Broker.CaPem);
}
