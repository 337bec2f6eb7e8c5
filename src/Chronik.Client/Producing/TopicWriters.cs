namespace Chronik.Client;

/// <summary>The writers of a <see cref="ChronikClient"/>: one for each topic that it has used. Thread-safe.</summary>
internal sealed class TopicWriters(ClientCluster cluster, WriteOptions options) : IAsyncDisposable
{
    private readonly Lock _lock = new();
    private readonly Dictionary<string, (TopicWriter Writer, Traces Traces)> _topics = [];
    private bool _isDisposed;

    public (TopicWriter Writer, Traces Traces) Of(string topic)
    {
        lock (_lock)
        {
            ObjectDisposedException.ThrowIf(_isDisposed, typeof(ChronikClient));
            if (_topics.TryGetValue(topic, out (TopicWriter, Traces) known)) return known;
            return _topics[topic] = (new(cluster, topic, options), cluster.TracesOf(topic));
        }
    }

    public async ValueTask DisposeAsync()
    {
        lock (_lock) _isDisposed = true;
        await Task.WhenAll(_topics.Values.Select(one => one.Writer.FlushAsync())).WaitAsync(TopicWriter.FlushTimeout).Quietly();
        await Task.WhenAll(_topics.Values.Select(one => one.Writer.DisposeAsync().AsTask())).ConfigureAwait(false);
    }
}
