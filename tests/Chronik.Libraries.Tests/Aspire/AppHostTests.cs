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

        // Aspire chooses the broker's ports seconds before the broker binds them, and by default from the range of the other tests.
        builder.Configuration["DcpPublisher:ProxylessEndpointPortRangeStart"] = $"{FreePort.End}";
        IResourceBuilder<ChronikResource> kafka = builder.AddChronik("events").WithCommand(PathOf("chronik")).WithSchemaRegistry();
        kafka.WithSetting("chronik.broker.delegation.token.secret.key", "sencha");
        builder.AddChronik("others").WithCommand("no-chronik");
        IResource service = builder.AddExecutable("service", "never-started", ".").WithReference(kafka).WithExplicitStart().Resource;
        builder.Services.AddLogging(logging => logging.AddProvider(log));
        await using DistributedApplication app = builder.Build();
        AppSteps steps = new(app, kafka.Resource, log);
        await steps.RunAsync("start", app.StartAsync);
        await steps.RunAsync("become healthy", stop =>
            app.ResourceNotifications.WaitForResourceHealthyAsync("events", WaitBehavior.StopOnResourceUnavailable, stop));
        CommandLineArgsCallbackContext command = new([], kafka.Resource) { ExecutionContext = builder.ExecutionContext };
        foreach (CommandLineArgsCallbackAnnotation part in kafka.Resource.Annotations.OfType<CommandLineArgsCallbackAnnotation>())
            await part.Callback(command);
        Assert.Contains("--set", command.Args.OfType<string>());
        Assert.DoesNotContain("sencha", string.Concat(command.Args.OfType<string>()), StringComparison.Ordinal);
        await steps.RunAsync("produce", async stop =>
        {
            ProducerConfig config = new() { BootstrapServers = await kafka.Resource.ConnectionStringExpression.GetValueAsync(stop) };
            using IProducer<Null, string> producer = new ProducerBuilder<Null, string>(config)
                .SetLogHandler((_, line) => log.Log(LogLevel.Warning, default, line.Message, null, (text, _) => text)).Build();
            Assert.Equal(0, (await producer.ProduceAsync("orders", new() { Value = "tea" }, stop)).Offset.Value);
        });
        await steps.RunAsync("handle a job with Chronik.Client", async stop =>
            Assert.Equal("tea", await ReferringService.SendAndHandleAsync(service, builder.ExecutionContext, "tea", stop)));
        await steps.RunAsync("ask the registry", async stop =>
        {
            using HttpClient http = new();
            ReferenceExpression registry = ((IResourceWithConnectionString)kafka.Resource).GetConnectionProperty("SchemaRegistryUrl");
            Assert.Equal("[]", await http.GetStringAsync($"{await registry.GetValueAsync(stop)}/subjects", stop));
        });
        await steps.RunAsync(
            "name the missing tool", _ => log.WaitForAsync("others cannot start: the tool no-chronik is not on the PATH. Install it"));
    }

    private static string PathOf(string program) =>
        typeof(AppHostTests).Assembly.GetCustomAttributes<AssemblyMetadataAttribute>().Single(one => one.Key == program).Value!;
}
