using Akka.Actor;
using Akka.Event;
using Chronik.Client;
using Chronik.Model;
using Chronik.Protocol.Messages;
using Chronik.Server.Configuration;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Chronik.Hosting;

/// <summary>A cluster that runs outside of the application. An extension of the application's actor system.</summary>
internal sealed class ExternalCluster(string bootstrapServers, RemoteChronikOptions options) : IExtension, IActorCluster
{
    private readonly ExternalDialer _dialer = new(bootstrapServers, options);

    public string BootstrapServers => bootstrapServers;

    public IDialer Dialer => _dialer;

    public string InstanceName { get; } = options.InstanceName ?? Guid.NewGuid().ToString("N");

    public string? WorkerName => options.EffectiveWorkerName;

    public bool IsStopping => false;

    public TimeSpan MetadataMaxAge => TimeSpan.FromSeconds(30);

    public Subscriptions Subscriptions { get; } = new();

    public ShutdownList Producers { get; } = new();

    public ClientHealth Health { get; } = new();

    /// <summary>Completes when the topics of the options exist. Connects only if there are any.</summary>
    /// <exception cref="ChronikStartException">A topic cannot be created.</exception>
    public async Task StartAsync(ActorSystem system)
    {
        IActorCluster.RequireNone(system);
        _dialer.Warn = problem => system.Log.Warning("{0}", problem);
        await new StartTopics(options.Topics, options.TopicSettings).CreateAsync(Dialer, _dialer.Warn).ConfigureAwait(false);
        system.RegisterExtension(new Id(this));
        CoordinatedShutdown shutdown = CoordinatedShutdown.Get(system);
        shutdown.AddTask(CoordinatedShutdown.PhaseServiceUnbind, "chronik-subscriptions", Subscriptions.StopAsync);
        shutdown.AddTask(CoordinatedShutdown.PhaseBeforeActorSystemTerminate, "chronik", Producers.StopAsync);
    }

    public async Task<HealthCheckResult> CheckHealthAsync(CancellationToken stop)
    {
        using KafkaCluster connections = new(Dialer, IActorCluster.AnswerTimeout, stop);
        try
        {
            await connections.BrokerIdsAsync().ConfigureAwait(false);
            return Health.FindProblem() ?? HealthCheckResult.Healthy();
        }
        catch (Exception e) when (e is ClientException or ConnectionLostException)
        {
            return HealthCheckResult.Unhealthy(e.Message);
        }
    }

    public async Task<TopicInfo?> FindTopicAsync(KafkaCluster connections, string name)
    {
        try
        {
            MetadataResponse.MetadataResponseTopic topic = await connections.TopicAsync(name).ConfigureAwait(false);
            return new TopicInfo(name, topic.Partitions.Count)
            {
                Leaders = topic.Partitions.ToDictionary(partition => partition.PartitionIndex, partition => partition.LeaderId),
            };
        }
        catch (ClientException e) when (e.Error == KafkaError.UnknownTopicOrPartition)
        {
            return null;
        }
    }

    private sealed class Id(ExternalCluster cluster) : ExtensionIdProvider<ExternalCluster>
    {
        public override ExternalCluster CreateExtension(ExtendedActorSystem system) => cluster;
    }
}
