using System.Net;
using System.Net.Sockets;
using Akka;
using Akka.Actor;
using Chronik.Broker;
using Chronik.Client;
using Chronik.Metadata;
using Chronik.Server;
using Chronik.Server.Configuration;
using Chronik.Storage;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Logging;

namespace Chronik.Hosting;

/// <summary>The broker in an application's process. An extension of the application's actor system.</summary>
internal sealed class HostedBroker : IExtension, IActorCluster
{
    private readonly ChronikHost _host;
    private readonly HostedDialer _dialer;
    private volatile bool _isStopping;

    private HostedBroker(ChronikHost host)
    {
        _host = host;
        _dialer = new HostedDialer(host);
        Shared = new(_dialer, IDialer.AnswerTimeout, maxBytes: null);
    }

    /// <summary>The address for Kafka clients, as HOST:PORT.</summary>
    public string BootstrapServers
    {
        get
        {
            IPEndPoint first = _host.KafkaEndpoints[0];
            return first.Address.Equals(IPAddress.Any) ? $"127.0.0.1:{first.Port}" : first.ToString();
        }
    }

    public IDialer Dialer => _dialer;

    public SharedResources Shared { get; }

    public string InstanceName => $"{Node.Id.Value}";

    public string? WorkerName { get; private init; }

    public bool IsStopping => _isStopping || _host.Ended.IsCompleted;

    public TimeSpan MetadataMaxAge => TimeSpan.Zero;

    public Subscriptions Subscriptions { get; } = new();

    public ShutdownList Producers { get; } = new();

    public ClientHealth Health { get; } = new();

    private IBrokerNode Node => _host.Node!;

    /// <summary>Starts a broker. Completes when the broker serves clients and the topics exist.</summary>
    /// <exception cref="ChronikStartException">The broker cannot start. The message says what to change.</exception>
    public static async Task StartAsync(ActorSystem system, ChronikOptions options, StartTopics topics, string? workerName, ILogger log)
    {
        IActorCluster.RequireNone(system);
        ChronikHost host = await StartAsync(options, log).ConfigureAwait(false);
        try
        {
            await host.Ready.ConfigureAwait(false);
            await topics.CreateAsync(new HostedDialer(host), problem => log.LogWarning("{Problem}", problem)).ConfigureAwait(false);
        }
        catch
        {
            await host.DisposeAsync().ConfigureAwait(false);
            throw;
        }

        HostedBroker broker = new(host) { WorkerName = workerName };
        system.RegisterOnTermination(broker.Shared.Dispose);
        system.RegisterExtension(new Id(broker));
        CoordinatedShutdown shutdown = CoordinatedShutdown.Get(system);
        shutdown.AddTask(CoordinatedShutdown.PhaseServiceUnbind, "chronik-subscriptions", broker.Subscriptions.StopAsync);

        // Sharded entities and singletons write their last events in the phases before this one.
        shutdown.AddTask(CoordinatedShutdown.PhaseBeforeActorSystemTerminate, "chronik", broker.StopAsync);
        log.LogInformation(
            "Kafka clients connect to {Servers}; health and metrics are at {Http}", broker.BootstrapServers, host.HttpAddress);
    }

    public static HealthCheckResult HealthOf(ActorSystem system)
    {
        if (Find(system) is not { } broker) return HealthCheckResult.Unhealthy("the broker has not started");
        return broker._host.WhyNotReady is { } problem
            ? HealthCheckResult.Unhealthy(problem)
            : broker.Health.FindProblem() ?? HealthCheckResult.Healthy(broker._host.ServingProblemText);
    }

    public Task<TopicInfo?> FindTopicAsync(KafkaCluster connections, string name) => Task.FromResult(FindTopic(name));

    private TopicInfo? FindTopic(string name)
    {
        MetadataImage metadata = Node.Metadata;
        if (!metadata.Topics.TryGetValue(name, out TopicImage? topic)) return null;
        return new TopicInfo(name, topic.Partitions.Length)
        {
            Id = topic.Id,
            HasScheduleTarget = topic.Configs.GetValueOrDefault(TopicSettings.ScheduleTarget) is { Length: > 0 },
            MaxMessageBytes = TopicConfigs.Parse(metadata, topic, Node.Id, Node.Settings).MaxMessageBytes,
        };
    }

    public static HostedBroker? Find(ActorSystem system) => system.TryGetExtension(out HostedBroker? broker) ? broker : null;

    private static async Task<ChronikHost> StartAsync(ChronikOptions options, ILogger log)
    {
        try
        {
            return await ChronikHost.StartAsync(options, new LogForwarder(log)).ConfigureAwait(false);
        }
        catch (ChronikStartException e) when (e.InnerException is StorageException)
        {
            throw new ChronikStartException(
                $"{e.Message}. Set {nameof(ChronikHostingOptions.Data)} to a folder that only this broker uses.", e);
        }
        catch (ChronikStartException e) when (e.InnerException is SocketException or IOException)
        {
            throw new ChronikStartException(
                $"{e.Message}. Stop the program that listens there, or set {nameof(ChronikHostingOptions.Port)} to another port.", e);
        }
    }

    private async Task<Done> StopAsync()
    {
        await Producers.StopAsync().ConfigureAwait(false);
        _isStopping = true;
        await _host.StopAsync().ConfigureAwait(false);
        return Done.Instance;
    }

    private sealed class Id(HostedBroker broker) : ExtensionIdProvider<HostedBroker>
    {
        public override HostedBroker CreateExtension(ExtendedActorSystem system) => broker;
    }
}
