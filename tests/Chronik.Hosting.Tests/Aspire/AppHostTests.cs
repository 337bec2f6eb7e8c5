using System.Reflection;
using Aspire.Hosting;
using Aspire.Hosting.ApplicationModel;
using Chronik.Hosting.Tests;
using Confluent.Kafka;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Chronik.Aspire.Tests;

[Trait("Tier", "2")]
public sealed class AppHostTests
{
    [Fact]
    public async Task An_application_has_a_working_broker_or_says_how_to_install_its_tool()
    {
        using KeptLog log = new();
        IDistributedApplicationBuilder builder = DistributedApplication.CreateBuilder(
            new DistributedApplicationOptions { DisableDashboard = true, AssemblyName = typeof(AppHostTests).Assembly.GetName().Name });
        builder.Configuration["DcpPublisher:CliPath"] = PathOf("dcp");
        builder.Configuration["DcpPublisher:DashboardPath"] = "none"; // The setting is required, even without a dashboard.
        IResourceBuilder<ChronikResource> kafka = builder.AddChronik("events").WithCommand(PathOf("chronik")).WithSchemaRegistry();
        builder.AddChronik("others").WithCommand("no-chronik");
        builder.Services.AddLogging(logging => logging.AddProvider(log));
        await using DistributedApplication app = builder.Build();
        using CancellationTokenSource timeout = new(Eventually.Timeout);
        await app.StartAsync(timeout.Token);
        await app.Services.GetRequiredService<ResourceNotificationService>().WaitForResourceHealthyAsync("events", timeout.Token);

        string? servers = await kafka.Resource.ConnectionStringExpression.GetValueAsync(timeout.Token);
        ProducerConfig config = new() { BootstrapServers = servers };
        using IProducer<Null, string> producer = new ProducerBuilder<Null, string>(config).Build();
        DeliveryResult<Null, string> written = await producer.ProduceAsync("orders", new() { Value = "tea" }, timeout.Token);
        Assert.Equal(0, written.Offset.Value);
        using HttpClient http = new();
        ReferenceExpression registry = ((IResourceWithConnectionString)kafka.Resource).GetConnectionProperty("SchemaRegistryUrl");
        Assert.Equal("[]", await http.GetStringAsync($"{await registry.GetValueAsync(timeout.Token)}/subjects", timeout.Token));
        await log.WaitForAsync("others cannot start: the tool no-chronik is not on the PATH. Install it");
    }

    private static string PathOf(string program) =>
        typeof(AppHostTests).Assembly.GetCustomAttributes<AssemblyMetadataAttribute>().Single(one => one.Key == program).Value!;
}
