using Akka.Actor;
using Akka.Event;
using Chronik.Client;
using Chronik.Server.Configuration;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Chronik.Hosting;

/// <summary>A cluster that runs outside of the application. An extension of the application's actor system.</summary>
internal sealed class ExternalCluster(string bootstrapServers, RemoteChronikOptions options) : IExtension, IActorCluster
{
    private readonly ExternalDialer _dialer = new(bootstrapServers, options);

    public string BootstrapServers => bootstrapServers;

    public IDialer Dialer => _dialer;

    public SharedResources Shared { get; private set; } = null!;

    public string InstanceName { get; } = options.InstanceName ?? Guid.NewGuid().ToString("N");

    public string? WorkerName => options.EffectiveWorkerName;

    public bool IsStopping => false;

    public TimeSpan MetadataMaxAge => TopicLookup.MaxAge;

    public Subscriptions Subscriptions { get; } = new();

    public ShutdownList Producers { get; } = new();

    public ClientHealth Health { get; } = new();

    /// <summary>Completes when the topics of the options exist. Connects only if there are any.</summary>
    /// <exception cref="ChronikStartException">A topic cannot be created.</exception>
    public async Task StartAsync(ActorSystem system)
    {
        IActorCluster.RequireNone(system);
        _dialer.Warn = problem => system.Log.Escaping().Warning("{0}", problem);
        await new StartTopics(options.Topics, options.TopicSettings).CreateAsync(Dialer, _dialer.Warn).ConfigureAwait(false);
        Shared = new(_dialer, IDialer.AnswerTimeout, options.MaxBufferedBytes);
        system.RegisterOnTermination(Shared.Dispose);
        system.RegisterExtension(new Id(this));
        CoordinatedShutdown shutdown = CoordinatedShutdown.Get(system);
        shutdown.AddTask(CoordinatedShutdown.PhaseServiceUnbind, "chronik-subscriptions", Subscriptions.StopAsync);
        shutdown.AddTask(CoordinatedShutdown.PhaseBeforeActorSystemTerminate, "chronik", Producers.StopAsync);
    }

    public Task<HealthCheckResult> CheckHealthAsync(CancellationToken stop) => Health.CheckAsync(Dialer, stop);

    public Task<TopicInfo?> FindTopicAsync(KafkaCluster connections, string name) => TopicLookup.FindAsync(connections, name);

    private sealed class Id(ExternalCluster cluster) : ExtensionIdProvider<ExternalCluster>
    {
        public override ExternalCluster CreateExtension(ExtendedActorSystem system) => cluster;
    }
}
