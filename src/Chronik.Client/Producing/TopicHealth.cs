using Chronik.Model;

namespace Chronik.Client;

/// <summary>Tells the health check of those failures of a writer that are not the mistake of one call.</summary>
/// <param name="isConfigured">True if the application's configuration names the topic.</param>
internal sealed class TopicHealth(ClientHealth health, string topic, bool isConfigured)
{
    private long _records;

    public void OnRecordsArrived(int count) => _records += count;

    public void OnWritten(int partition) => health.OnWritten(topic, partition);

    /// <summary>A partition has had a temporary problem for too long.</summary>
    public void OnStuck(int partition, string problem) => health.OnWriteFailed(topic, partition, problem);

    /// <summary>The topic is missing, forbidden or not found. That counts once the application shows that it needs the topic.</summary>
    /// <param name="partition">Null for the whole topic.</param>
    public void OnUnusable(int? partition, WriteFailure failure)
    {
        bool isNoName = failure.Cause is ClientException { Error: KafkaError.InvalidTopicException };
        if (isConfigured || (_records > 1 && !isNoName)) health.OnWriteFailed(topic, partition, failure.Problem);
    }
}
