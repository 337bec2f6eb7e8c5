using System.Diagnostics.Metrics;
using Chronik.Server.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Chronik.Client;

/// <summary>A client for one cluster. It connects with its first call. In an application with a host, use AddChronikClient.</summary>
public sealed class ChronikClient : IChronikClient, IBroadcasts, IAsyncDisposable, IDisposable
{
    private static readonly SendOptions NoOptions = new();

    private readonly CancellationTokenSource _disposed = new(); // Without a timer, it needs no disposal.
    private readonly ClientTelemetry _telemetry;
    private readonly TopicWriters _writers;
    private readonly KeyReaderPool _readers;
    private readonly KeyValues _keys;

    /// <summary>Creates a client from a connection string.</summary>
    /// <param name="connectionString">Such as <c>localhost:9092</c>, or <c>a:9092,b:9092;Tls=true;User=shop;Password=secret</c>.</param>
    /// <param name="configure">Changes the options.</param>
    /// <exception cref="ChronikStartException">An option is not understood.</exception>
    public ChronikClient(string connectionString, Action<ChronikClientOptions>? configure = null)
        : this(OptionsOf(connectionString, configure))
    {
    }

    /// <summary>Creates a client from its options.</summary>
    /// <param name="options">The options.</param>
    /// <param name="services">May provide an ILoggerFactory, an IMeterFactory, and an IRecordSerializer for some types.</param>
    /// <exception cref="ChronikStartException">An option is not understood.</exception>
    public ChronikClient(ChronikClientOptions options, IServiceProvider? services = null)
    {
        ArgumentNullException.ThrowIfNull(options);
        options.Check();
        ILoggerFactory logs = services?.GetService<ILoggerFactory>() ?? NullLoggerFactory.Instance;
        _telemetry = new(services?.GetService<IMeterFactory>());
        Cluster = new(options, logs.CreateLogger(ClientTelemetry.Name).Escaping(), _disposed.Token);
        Values = new(options.Json, services);
        Queues = new(Cluster, Values, _telemetry, logs.CreateLogger(QueueWorker.LogCategory).Escaping());
        Broadcasts = new(Cluster, Values, _telemetry, logs.CreateLogger(ClientBroadcasts.LogCategory).Escaping());
        _writers = new(Cluster, options.ForWriters);
        _readers = new(Cluster);
        _keys = new(_readers, Values);
    }

    internal ClientCluster Cluster { get; }

    internal ClientValues Values { get; }

    internal ClientQueues Queues { get; }

    internal ClientBroadcasts Broadcasts { get; }

    /// <inheritdoc/>
    public Task<RecordPosition> SendAsync<T>(
        string topic, T? value, SendOptions? options = null, CancellationToken cancellationToken = default)
    {
        ArgumentException.ThrowIfNullOrEmpty(topic);
        if (options?.WhyInvalid() is { } problem) throw new ArgumentException(problem, nameof(options));
        if (cancellationToken.IsCancellationRequested) return Task.FromCanceled<RecordPosition>(cancellationToken);
        (TopicWriter writer, Traces traces) = _writers.Of(topic);
        return new AwaitedRecord(topic, options ?? NoOptions, _telemetry, cancellationToken).SendAsync(value, Values, writer, traces);
    }

    /// <inheritdoc/>
    public Task CancelAsync(string schedule, string scheduleId, string? key = null, CancellationToken cancellationToken = default)
    {
        ArgumentException.ThrowIfNullOrEmpty(schedule);
        ArgumentException.ThrowIfNullOrEmpty(scheduleId);
        return SendAsync<byte[]>(schedule, null, new() { Key = key, CancelledId = scheduleId }, cancellationToken);
    }

    /// <inheritdoc/>
    public Task<Versioned<T>?> GetAsync<T>(string topic, string key, CancellationToken cancellationToken = default)
    {
        CheckArguments(topic, key);
        return _keys.GetAsync<T>(topic, key, cancellationToken);
    }

    /// <inheritdoc/>
    public IAsyncEnumerable<Versioned<T>> GetHistoryAsync<T>(
        string topic, string key, long fromVersion = 1, CancellationToken cancellationToken = default)
    {
        CheckArguments(topic, key);
        ArgumentOutOfRangeException.ThrowIfNegative(fromVersion);
        return _keys.GetHistoryAsync<T>(topic, key, fromVersion, cancellationToken);
    }

    /// <inheritdoc/>
    public async Task<long> PutAsync<T>(
        string topic, string key, T value, long expectedVersion, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(value);
        await SendIfUnchangedAsync(topic, key, value, expectedVersion, cancellationToken).ConfigureAwait(false);
        return expectedVersion + 1;
    }

    /// <inheritdoc/>
    public Task DeleteAsync(string topic, string key, long expectedVersion, CancellationToken cancellationToken = default) =>
        SendIfUnchangedAsync<byte[]>(topic, key, null, expectedVersion, cancellationToken);

    /// <summary>Handles a topic's records as jobs, as <see cref="ChronikClientBuilder.AddQueue"/> does in a host.</summary>
    /// <param name="topic">The topic.</param>
    /// <param name="group">The share group.</param>
    /// <param name="handler">Does a job, as an <see cref="IJobHandler{T}"/> does.</param>
    /// <param name="options">The concurrency, and the group's settings.</param>
    /// <param name="cancellationToken">Ends the call, without an exception. Running jobs may finish within the client's Timeout.</param>
    /// <exception cref="ChronikStartException">An option is not understood, or the type cannot be read.</exception>
    /// <exception cref="ChronikException">The queue has met an error that no retry cures.</exception>
    public Task ProcessAsync<T>(
        string topic, string group, Func<Job<T>, CancellationToken, Task> handler, QueueOptions? options = null,
        CancellationToken cancellationToken = default)
    {
        ArgumentException.ThrowIfNullOrEmpty(topic);
        ArgumentException.ThrowIfNullOrEmpty(group);
        ArgumentNullException.ThrowIfNull(handler);
        ObjectDisposedException.ThrowIf(_disposed.IsCancellationRequested, this);
        return Queues.RunAsync(Queues.CreateWorker(topic, group, options ?? new(), handler), cancellationToken);
    }

    /// <summary>Handles all records of a topic, as <see cref="ChronikClientBuilder.AddBroadcast"/> does in a host.</summary>
    /// <param name="topic">The topic.</param>
    /// <param name="handler">Handles a record, as an <see cref="IJobHandler{T}"/> does.</param>
    /// <param name="options">Where to begin.</param>
    /// <param name="cancellationToken">Ends the call, without an exception. The handler may finish within the client's Timeout.</param>
    /// <exception cref="ChronikStartException">The type cannot be read.</exception>
    /// <exception cref="ChronikException">The broadcast has met an error that no retry cures.</exception>
    public Task ProcessBroadcastAsync<T>(
        string topic, Func<Job<T>, CancellationToken, Task> handler, BroadcastOptions? options = null,
        CancellationToken cancellationToken = default)
    {
        ArgumentException.ThrowIfNullOrEmpty(topic);
        ArgumentNullException.ThrowIfNull(handler);
        ObjectDisposedException.ThrowIf(_disposed.IsCancellationRequested, this);
        return RunAsync(Broadcasts.Add(topic, options ?? new(), handler));

        async Task RunAsync(BroadcastReader reader)
        {
            try
            {
                await Queues.RunAsync(reader, cancellationToken).ConfigureAwait(false);
            }
            finally
            {
                Broadcasts.Remove(reader);
            }
        }
    }

    /// <inheritdoc/>
    public Task CatchUpAsync(string topic, CancellationToken cancellationToken = default)
    {
        ArgumentException.ThrowIfNullOrEmpty(topic);
        return Broadcasts.CatchUpAsync(topic, cancellationToken);
    }

    /// <summary>Gives unfinished writes 2 seconds. Then ends all calls, and closes the connections.</summary>
    public async ValueTask DisposeAsync()
    {
        await _writers.DisposeAsync().ConfigureAwait(false);
        await _disposed.CancelAsync().ConfigureAwait(false);
        _readers.Dispose();
    }

    /// <inheritdoc cref="DisposeAsync"/>
    public void Dispose() => DisposeAsync().AsTask().GetAwaiter().GetResult();

    private static ChronikClientOptions OptionsOf(string connectionString, Action<ChronikClientOptions>? configure)
    {
        ArgumentNullException.ThrowIfNull(connectionString);
        ChronikClientOptions options = ConnectionString.Read(connectionString, new());
        configure?.Invoke(options);
        return options;
    }

    private static void CheckArguments(string topic, string key)
    {
        ArgumentException.ThrowIfNullOrEmpty(topic);
        ArgumentNullException.ThrowIfNull(key);
    }

    private Task<RecordPosition> SendIfUnchangedAsync<T>(string topic, string key, T? value, long expectedVersion, CancellationToken cancel)
    {
        CheckArguments(topic, key);
        ArgumentOutOfRangeException.ThrowIfNegative(expectedVersion);
        return SendAsync(topic, value, new() { Key = key, ExpectedVersion = expectedVersion }, cancel);
    }
}
