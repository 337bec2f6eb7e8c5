namespace Chronik.Client;

/// <summary>What the writers of an application share. Thread-safe.</summary>
internal interface IProducerCluster
{
    /// <summary>Reaches every broker.</summary>
    IDialer Dialer { get; }

    SharedResources Shared { get; }

    /// <summary>How long a writer may use the result of <see cref="FindTopicAsync"/> while nothing fails.</summary>
    TimeSpan MetadataMaxAge { get; }

    /// <summary>True once a lost connection cannot be opened again.</summary>
    bool IsStopping { get; }

    ClientHealth Health { get; }

    /// <summary>Returns null if the topic does not exist.</summary>
    /// <param name="connections">The caller's connections. They learn the addresses of the topic's leaders.</param>
    Task<TopicInfo?> FindTopicAsync(KafkaCluster connections, string name);

    /// <summary>Creates a missing topic, if the application does that. Returns false if it does not.</summary>
    /// <param name="needsSettings">True if a topic with the broker's defaults would be of no use.</param>
    Task<bool> TryCreateTopicAsync(KafkaCluster connections, string name, bool needsSettings) => Task.FromResult(false);

    /// <summary>False if only a call names the topic, and that call may be mistaken.</summary>
    bool IsConfigured(string topic) => true;
}
