namespace Chronik.Client;

/// <summary>The writers of a <see cref="ChronikClient"/>: one for each topic that it has used lately. Thread-safe.</summary>
internal sealed class TopicWriters(ClientCluster cluster, WriteOptions options) : IAsyncDisposable
{
    private readonly Lock _lock = new();
    private readonly Dictionary<string, UsedTopic> _topics = [];
    private Deadline _nextRetirement;
    private bool _isDisposed;

    /// <summary>An earlier end of a writer would cost the brokers more producer ids.</summary>
    public TimeSpan MaxIdle { get; init; } = ProducerIdentity.Lifetime;

    public int Count
    {
        get
        {
            lock (_lock) return _topics.Count;
        }
    }

    public (TopicWriter Writer, Traces Traces) Of(string topic)
    {
        lock (_lock)
        {
            ObjectDisposedException.ThrowIf(_isDisposed, typeof(ChronikClient));
            if (!_topics.TryGetValue(topic, out UsedTopic? used))
            {
                if (_nextRetirement.HasPassed) RetireIdleWriters();
                used = _topics[topic] = new(new(cluster, topic, options), cluster.TracesOf(topic));
            }

            used.IdleAt = Deadline.In(MaxIdle);
            return (used.Writer, used.Traces);
        }
    }

    public async ValueTask DisposeAsync()
    {
        lock (_lock) _isDisposed = true;
        await Task.WhenAll(_topics.Values.Select(one => one.Writer.FlushAsync())).WaitAsync(TopicWriter.FlushTimeout).Quietly();
        await Task.WhenAll(_topics.Values.Select(one => one.Writer.DisposeAsync().AsTask())).ConfigureAwait(false);
    }

    private void RetireIdleWriters()
    {
        _nextRetirement = Deadline.In(MaxIdle / 10);
        foreach ((string topic, UsedTopic used) in _topics)
        {
            if (!used.IdleAt.HasPassed || !used.Writer.FlushAsync().IsCompleted) continue;
            _topics.Remove(topic);
            _ = used.Writer.DisposeAsync().AsTask();
        }
    }

    private sealed record UsedTopic(TopicWriter Writer, Traces Traces)
    {
        public Deadline IdleAt { get; set; }
    }
}
