using Chronik.Server.Configuration;
using Microsoft.Extensions.Logging;

namespace Chronik.Client;

/// <summary>The cluster of a <see cref="ChronikClient"/>, for its writers, key readers and queues. Thread-safe.</summary>
/// <param name="stop">Cancelled when the client is disposed.</param>
internal sealed class ClientCluster(ChronikClientOptions options, ILogger log, CancellationToken stop) : IProducerCluster
{
    private readonly Lock _lock = new();
    private Task? _topicsCreated;
    private Deadline _topicsKnownAt;

    public ChronikClientOptions Options => options;

    public CancellationToken Stop => stop;

    public IDialer Dialer { get; } =
        new ExternalDialer(options.BootstrapServers, options) { Warn = log.Warn, ConnectTimeout = options.AnswerTimeout };

    public SharedResources Shared => LazyInitializer.EnsureInitialized(ref field, StartSharing);

    public TimeSpan MetadataMaxAge => TopicLookup.MaxAge;

    public bool IsStopping => false;

    public ClientHealth Health { get; } = new();

    private StartTopics Configured => new(options.Topics, options.TopicSettings) { Timeout = options.Timeout };

    public Traces TracesOf(string topic, string? group = null) => new(ClientTelemetry.Source, options.BootstrapServers, topic, group);

    /// <summary>Creates the topics of the options, unless an earlier call has succeeded.</summary>
    /// <exception cref="ChronikStartException">A topic cannot be created.</exception>
    public Task CreateTopicsAsync()
    {
        lock (_lock)
        {
            if (_topicsCreated is { IsFaulted: false }) return _topicsCreated;
            return _topicsCreated = Task.Run(async () =>
            {
                await Configured.CreateAsync(Dialer, log.Warn, stop);
                _topicsKnownAt = Deadline.In(options.Timeout);
            });
        }
    }

    /// <summary>True for a topic of the options that one broker has just confirmed. The other brokers may learn of it later.</summary>
    public bool MayBeNew(string topic) => options.Topics.ContainsKey(topic) && !_topicsKnownAt.HasPassed;

    public async Task<TopicInfo?> FindTopicAsync(KafkaCluster connections, string name)
    {
        await CreateTopicsAsync().WaitAsync(connections.Stop);
        if (await TopicLookup.FindAsync(connections, name) is { } topic) return topic;

        // Another broker may have created the topic just now.
        await Task.Delay(2 * RetryTimeout.Backoff, connections.Stop);
        return await TopicLookup.FindAsync(connections, name);
    }

    public bool IsConfigured(string topic) => options.Topics.ContainsKey(topic);

    /// <summary>A topic of the options gets their settings again, also if it was deleted after the start.</summary>
    public async Task<bool> TryCreateTopicAsync(KafkaCluster connections, string name, bool needsSettings)
    {
        if (IsConfigured(name)) await CreateConfiguredAsync(connections, name);
        else if (needsSettings) return false;
        else await TopicLookup.AutoCreateAsync(connections, name);
        return true;
    }

    private async Task CreateConfiguredAsync(KafkaCluster connections, string name)
    {
        try
        {
            await Configured.CreateIfMissingAsync(connections, name);
        }
        catch (ChronikStartException e) when (MayBeNew(name))
        {
            throw new ClientException(e.Message) { IsTemporary = true };
        }
    }

    private SharedResources StartSharing()
    {
        SharedResources shared = new(Dialer, options.AnswerTimeout, options.MaxBufferedBytes);
        stop.Register(shared.Dispose);
        return shared;
    }
}
