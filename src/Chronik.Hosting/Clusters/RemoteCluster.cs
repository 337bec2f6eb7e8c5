using Akka.Actor;
using Chronik.Clients;
using Chronik.Model;
using Chronik.Protocol.Messages;
using Chronik.Server.Configuration;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Chronik.Hosting;

/// <summary>A cluster that runs outside of the application. An extension of the application's actor system.</summary>
internal sealed class RemoteCluster(string bootstrapServers, RemoteChronikOptions options) : IExtension, IActorCluster
{
    private const short CreateVersion = 4;

    private static readonly TimeSpan TopicTimeout = TimeSpan.FromSeconds(30);

    public string BootstrapServers => bootstrapServers;

    public IDialer Dialer { get; } = new RemoteDialer(bootstrapServers, options);

    public string InstanceName { get; } = options.InstanceName ?? Guid.NewGuid().ToString("N");

    public bool IsStopping => false;

    public TimeSpan MetadataMaxAge => TimeSpan.FromSeconds(30);

    public Subscriptions Subscriptions { get; } = new();

    /// <summary>Completes when the topics of the options exist. Connects only if there are any.</summary>
    /// <exception cref="ChronikStartException">A topic cannot be created.</exception>
    public async Task StartAsync(ActorSystem system)
    {
        IActorCluster.RequireNone(system);
        using KafkaCluster connections = new(Dialer, TopicTimeout, CancellationToken.None) { RetriesFromStart = true };
        foreach ((string topic, int partitions) in options.Topics)
        {
            try
            {
                await connections.RetryAsync(topic, async () => (topic, await CreateAsync(connections, topic, partitions)));
            }
            catch (ClientException e)
            {
                throw new ChronikStartException($"The topic {topic} was not created: {e.Message}", e);
            }
        }

        system.RegisterExtension(new Id(this));
        CoordinatedShutdown.Get(system).AddTask(CoordinatedShutdown.PhaseServiceUnbind, "chronik-subscriptions", Subscriptions.StopAsync);
    }

    public async Task<HealthCheckResult> CheckHealthAsync(CancellationToken stop)
    {
        using KafkaCluster connections = new(Dialer, IActorCluster.AnswerTimeout, stop);
        try
        {
            await connections.BrokersAsync().ConfigureAwait(false);
            return HealthCheckResult.Healthy();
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
                Leaders = topic.Partitions.ToDictionary(one => one.PartitionIndex, one => one.LeaderId),
            };
        }
        catch (ClientException e) when (e.Error == KafkaError.UnknownTopicOrPartition)
        {
            return null;
        }
    }

    public async Task<IReadOnlyDictionary<int, string?>> FindLeadersAsync(KafkaCluster connections, string name)
    {
        MetadataResponse answer = await connections.MetadataAsync([name]).ConfigureAwait(false);
        Refusal.Require(name, answer.Topics[0].ErrorCode);
        Dictionary<int, string> brokers = answer.Brokers.ToDictionary(b => b.NodeId, b => Dialer.AddressOf(b.NodeId, b.Host, b.Port));
        return answer.Topics[0].Partitions.ToDictionary(one => one.PartitionIndex, one => brokers.GetValueOrDefault(one.LeaderId));
    }

    public async Task<string> FindCoordinatorAsync(string group)
    {
        using KafkaCluster connections = new(Dialer, IActorCluster.AnswerTimeout, CancellationToken.None);
        return await connections.FindCoordinatorAsync(group).ConfigureAwait(false);
    }

    // Looks first, because a user may be allowed to use a topic, but not to create it.
    private async Task<KafkaError> CreateAsync(KafkaCluster connections, string topic, int partitions)
    {
        if (await FindTopicAsync(connections, topic) is not null) return KafkaError.None;
        CreateTopicsRequest request = new()
        {
            Topics = [new() { Name = topic, NumPartitions = partitions, ReplicationFactor = -1 }],
            TimeoutMs = connections.TimeoutMs,
        };
        CreateTopicsResponse answer = await (await connections.AnyAsync()).AskAsync(request, CreateVersion);
        KafkaError error = (KafkaError)answer.Topics[0].ErrorCode;
        if (error is KafkaError.None or KafkaError.TopicAlreadyExists) return KafkaError.LeaderNotAvailable; // The retry must find it.
        return error.IsRetriable() ? error : throw Refusal.Of(topic, error, answer.Topics[0].ErrorMessage);
    }

    private sealed class Id(RemoteCluster cluster) : ExtensionIdProvider<RemoteCluster>
    {
        public override RemoteCluster CreateExtension(ExtendedActorSystem system) => cluster;
    }
}
