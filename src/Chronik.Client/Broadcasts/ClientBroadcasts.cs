using System.Collections.Concurrent;
using Chronik.Server.Configuration;
using Microsoft.Extensions.Logging;

namespace Chronik.Client;

/// <summary>Makes the broadcast readers of a <see cref="ChronikClient"/>, and finds them by their topic. Thread-safe.</summary>
internal sealed class ClientBroadcasts(ClientCluster cluster, ClientValues values, ClientTelemetry telemetry, ILogger log)
{
    public const string LogCategory = "Chronik.Broadcast";

    private readonly ConcurrentDictionary<BroadcastReader, string> _topics = new();

    /// <exception cref="ChronikStartException">The type cannot be read.</exception>
    public BroadcastReader Add<T>(string topic, BroadcastOptions options, Func<Job<T>, CancellationToken, Task> handler)
    {
        values.Validate<T>();
        BroadcastJobs jobs = new(topic, Read, options.FromEnd ? null : new UnreadKeys(), cluster.TracesOf(topic), telemetry, log);
        BroadcastReader reader = new(cluster, topic, options.FromEnd, jobs, log);
        _topics[reader] = topic;
        return reader;

        Func<CancellationToken, Task> Read(ReadRecord record, int attempt)
        {
            Job<T> job = Job<T>.Read(values, topic, record, attempt);
            return abort => handler(job, abort);
        }
    }

    public void Remove(BroadcastReader reader) => _topics.TryRemove(reader, out _);

    public Task CatchUpAsync(string topic, CancellationToken cancel)
    {
        Task[] waits = [.. _topics.Where(one => one.Value == topic).Select(one => one.Key.CatchUpAsync())];
        if (waits.Length > 0) return Task.WhenAll(waits).WaitAsync(cancel);
        throw new InvalidOperationException($"No broadcast reads the topic {topic}{Model.Nearest.Question(topic, _topics.Values)}");
    }
}
