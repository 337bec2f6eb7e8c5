using Chronik.Journal;
using Chronik.Testing;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Chronik.Hosting.Tests;

[Trait("Tier", "2")]
public sealed class HealthTests
{
    [Fact]
    public async Task All_checks_are_unhealthy_while_the_majority_is_lost()
    {
        await using ChronikCluster cluster = await ChronikCluster.StartAsync();
        await using RemoteApp app = await RemoteApp.StartAsync(akka => akka
            .WithRemoteChronik(cluster.BootstrapServers, o => o.Topics["orders"] = 1)
            .WithChronikProducer<Order>("orders")
            .WithChronikJournal("shop", o => o.Adapters = journal => journal.WithHealthCheck(name: "akka")));
        await AwaitAsync(HealthStatus.Healthy);
        await cluster.LoseNodeAsync(2);
        await cluster.LoseNodeAsync(3);
        Task writing = app.WriteAsync(new Produce<Order>(null, null));
        await AwaitAsync(HealthStatus.Unhealthy);
        await cluster.BringBackAsync(2);
        await writing;
        await AwaitAsync(HealthStatus.Healthy);

        Task AwaitAsync(HealthStatus status) => Eventually.GetAsync(
            async () => string.Join(' ', (await app.CheckHealthAsync()).Entries.Values.Select(one => one.Status)),
            found => found == $"{status} {status} {status}");
    }
}
