using Chronik.Protocol.Clients;
using Chronik.Server.Configuration;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using OpenTelemetry.Metrics;
using OpenTelemetry.Trace;

namespace Chronik.Client;

/// <summary>
/// All that an application has asked of the client with one name. The configuration is read only when the host starts, because a test
/// changes it after the registration.
/// </summary>
internal sealed class ClientRegistration(string name)
{
    private const string QueuesKey = "Queues";
    private const string BroadcastsKey = "Broadcasts";

    private readonly HashSet<string> _broadcastTopics = [];

    public List<Action<ChronikClientOptions>> Changes { get; } = [];

    public List<Action<ClientValues>> TypeChecks { get; } = [];

    public HashSet<string> Groups { get; } = [];

    public static ClientRegistration GetOrAdd(IServiceCollection services, string name)
    {
        ServiceDescriptor? known =
            services.FirstOrDefault(one => one.ServiceType == typeof(ClientRegistration) && name.Equals(one.ServiceKey));
        return known?.KeyedImplementationInstance as ClientRegistration ?? new ClientRegistration(name).AddTo(services);
    }

    public ChronikClient ClientOf(IServiceProvider services) => services.GetRequiredKeyedService<ChronikClient>(name);

    public QueueOptions ReadQueueOptions(IServiceProvider services, string group, Action<QueueOptions>? configure)
    {
        QueueOptions options = new();
        if (SectionOf(services) is { } section) OptionTable.Of(options).Read(section.GetSection(QueuesKey).GetSection(group));
        configure?.Invoke(options);
        return options;
    }

    public void AddBroadcast(IServiceCollection services, string topic)
    {
        _broadcastTopics.Add(topic);
        services.TryAddKeyedSingleton<IBroadcasts>(name, (provider, _) => ClientOf(provider));
        services.TryAddSingleton<IBroadcasts>(ClientOf);
    }

    public BroadcastOptions ReadBroadcastOptions(IServiceProvider services, string topic, Action<BroadcastOptions>? configure)
    {
        BroadcastOptions options = new();
        if (SectionOf(services) is { } section) OptionTable.Of(options).Read(section.GetSection(BroadcastsKey).GetSection(topic));
        configure?.Invoke(options);
        return options;
    }

    private IConfigurationSection? SectionOf(IServiceProvider services) => services.GetService<IConfiguration>()?.GetSection(name);

    private ClientRegistration AddTo(IServiceCollection services)
    {
        services.AddKeyedSingleton(name, this);
        services.AddKeyedSingleton(name, (provider, _) => CreateClient(provider));
        services.TryAddKeyedSingleton<IChronikClient>(name, (provider, _) => ClientOf(provider));
        services.TryAddSingleton<IChronikClient>(ClientOf);
        services.AddSingleton<IHostedService>(provider => new TopicCreation(ClientOf(provider).Cluster));
        services.AddHealthChecks()
            .Add(new($"{name}-client", provider => new Health(ClientOf(provider).Cluster), failureStatus: null, ["ready"]));

        // These two have an effect only if the application uses OpenTelemetry.
        services.ConfigureOpenTelemetryTracerProvider(tracing => tracing.AddSource(ClientTelemetry.Name));
        services.ConfigureOpenTelemetryMeterProvider(metrics => metrics.AddMeter(ClientTelemetry.Name));
        return this;
    }

    private ChronikClient CreateClient(IServiceProvider services)
    {
        ChronikClientOptions options = new();
        if (services.GetService<IHostEnvironment>()?.ApplicationName is { Length: > 0 } application) options.ClientId = application;
        OptionTable table = OptionTable.Of(options)
            .WithSection(QueuesKey, queues => RequireKnown(queues, Groups, "no AddQueue has this group"))
            .WithSection(BroadcastsKey, broadcasts => RequireKnown(broadcasts, _broadcastTopics, "no AddBroadcast has this topic"));
        if (SectionOf(services) is { } section) table.Read(section);
        if (services.GetService<IConfiguration>()?.GetConnectionString(name) is { } text) ConnectionString.Read(text, options);
        ConfiguredLogin.Values configured = new(options);
        foreach (Action<ChronikClientOptions> change in Changes) change(options);
        FollowConfiguredLogin(services, configured, options);
        if (string.IsNullOrEmpty(options.BootstrapServers))
            throw new ChronikStartException($"The client {name} knows no broker: set ConnectionStrings:{name} to HOST:PORT.");
        ChronikClient client = new(options, services);
        foreach (Action<ClientValues> check in TypeChecks) check(client.Values);
        return client;
    }

    private void FollowConfiguredLogin(IServiceProvider services, ConfiguredLogin.Values configured, ChronikClientOptions options)
    {
        if (options is not { GetLogin: null, User: not null, Password: not null, SaslMechanism: not SaslClient.Bearer }) return;
        if (services.GetService<IConfiguration>() is not { } configuration) return;
        ILogger log = services.GetService<ILoggerFactory>()?.CreateLogger(ClientTelemetry.Name).Escaping() ?? NullLogger.Instance;
        options.GetLogin = new ConfiguredLogin(configuration, name, configured, options, log.Warn).GetAsync;
    }

    private static void RequireKnown(IConfigurationSection section, IEnumerable<string> names, string refusal)
    {
        foreach (IConfigurationSection child in section.GetChildren().Select(OptionTable.RequireSection))
        {
            if (!names.Contains(child.Key, StringComparer.OrdinalIgnoreCase))
                throw new ChronikStartException($"{child.Path}: {refusal}{Model.Nearest.Question(child.Key, names)}");
        }
    }

    private sealed class TopicCreation(ClientCluster cluster) : IHostedService
    {
        public Task StartAsync(CancellationToken cancellationToken) => cluster.CreateTopicsAsync().WaitAsync(cancellationToken);

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }

    private sealed class Health(ClientCluster cluster) : IHealthCheck
    {
        public Task<HealthCheckResult> CheckHealthAsync(HealthCheckContext context, CancellationToken cancellationToken = default) =>
            cluster.Health.CheckAsync(cluster.Dialer, cancellationToken);
    }
}
