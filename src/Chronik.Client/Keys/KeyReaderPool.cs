using System.Diagnostics;
using Chronik.Model;

namespace Chronik.Client;

/// <summary>Lets many callers read keys at once, over a limited number of connections. Thread-safe.</summary>
internal sealed class KeyReaderPool(ClientCluster cluster) : IDisposable
{
    private const int ReadsMax = 8;

    private readonly Lock _lock = new();
    private readonly SemaphoreSlim _turns = new(ReadsMax);
    private readonly Stack<Session> _idle = new();

    /// <summary>Retries temporary problems for the client's timeout.</summary>
    /// <exception cref="ChronikException">The read has failed.</exception>
    public async Task<T> ReadAsync<T>(string topic, Func<KeyReader, Task<T>> read, CancellationToken cancel)
    {
        RetryTimeout retries = new(cluster.Options.Timeout, Stopwatch.GetTimestamp());
        for (int attempt = 1; ; attempt++)
        {
            try
            {
                // A cancelled caller leaves its request running, so that the connection stays usable.
                return await Task.Run(() => AttemptAsync(topic, read, cancel), cancel).WaitAsync(cancel).ConfigureAwait(false);
            }
            catch (Exception e)
            {
                cancel.ThrowIfCancellationRequested();
                ObjectDisposedException.ThrowIf(cluster.Stop.IsCancellationRequested, typeof(ChronikClient));
                bool isUnknownTopic = e is ClientException { Error: KafkaError.UnknownTopicOrPartition };
                bool mayBeNewTopic = isUnknownTopic && (attempt == 1 || cluster.MayBeNew(topic));
                if (!(e.IsRetriable() || mayBeNewTopic) || !retries.AllowsRetry()) throw ChronikException.Of(e);
            }

            await Task.Delay(RetryTimeout.BackoffAfter(attempt), cancel).ConfigureAwait(false);
        }
    }

    /// <summary>Call this after the cluster's token was cancelled.</summary>
    public void Dispose()
    {
        lock (_lock)
        {
            while (_idle.TryPop(out Session? session)) session.Dispose();
        }
    }

    private async Task<T> AttemptAsync<T>(string topic, Func<KeyReader, Task<T>> read, CancellationToken cancel)
    {
        await cluster.CreateTopicsAsync();
        if (!await _turns.WaitAsync(cluster.Options.Timeout, cancel))
        {
            string problem = $"{topic}: {ReadsMax} reads run at once, and this one got no turn within Timeout = {cluster.Options.Timeout}";
            throw new ClientException(problem) { IsTemporary = true };
        }

        Session session;
        lock (_lock) session = _idle.Count > 0 ? _idle.Pop() : new(cluster);
        try
        {
            return await read(session.ReaderOf(topic));
        }
        catch
        {
            session.Dispose(); // The next attempt gets new metadata, probably from another broker.
            session = new(cluster);
            throw;
        }
        finally
        {
            lock (_lock) _idle.Push(session);
            if (cluster.Stop.IsCancellationRequested) Dispose();
            _turns.Release();
        }
    }

    /// <summary>The connections for one read at a time.</summary>
    private sealed class Session(ClientCluster cluster) : IDisposable
    {
        // A reader remembers its topic's partition count, which changes if the topic is created again.
        private static readonly TimeSpan ReaderLifetime = TimeSpan.FromSeconds(1);

        private readonly Dictionary<string, KeyReader> _readers = [];

        // The pool retries, so that a read of a missing partition gives up its turn at once.
        private readonly KafkaCluster _connections =
            new(cluster.Shared.Connections.Own, TimeSpan.Zero, cluster.Stop)
            {
                AnyBrokerDialer = cluster.Shared.Connections.For(Traffic.Lookups),
            };

        private Deadline _expiry;

        public KeyReader ReaderOf(string topic)
        {
            if (_expiry.HasPassed)
            {
                _readers.Clear();
                _expiry = Deadline.In(ReaderLifetime);
            }

            return _readers[topic] = _readers.GetValueOrDefault(topic) ?? new(_connections, topic);
        }

        public void Dispose() => _connections.Dispose();
    }
}
