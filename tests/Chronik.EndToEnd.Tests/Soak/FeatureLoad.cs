using Chronik.EndToEnd.Tests.Clusters.Processes;
using Confluent.Kafka;

namespace Chronik.EndToEnd.Tests.Soak;

/// <summary>The clients of one feature. They repeat a step during the faults, and throw when the feature breaks its promise.</summary>
internal abstract class FeatureLoad(TestCluster cluster) : IAsyncDisposable
{
    private readonly CancellationTokenSource _abandon = new();
    private readonly List<IDisposable> _clients = [];
    private Task _running = Task.CompletedTask;
    private volatile bool _isStopped;
    private int _successes;

    protected TestCluster Cluster => cluster;

    /// <summary>Cancelled when the test has ended, so that a step stops waiting.</summary>
    protected CancellationToken Abandoned => _abandon.Token;

    /// <summary>The time between steps, which leaves the processors to the nodes.</summary>
    protected virtual TimeSpan Pause => TimeSpan.FromMilliseconds(200);

    public async Task StartAsync()
    {
        await PrepareAsync();
        _running = Task.Run(RunAsync);
    }

    /// <summary>Waits for two successful steps, because the first may have begun before this call.</summary>
    public async Task ProgressAsync()
    {
        int wanted = Volatile.Read(ref _successes) + 2;
        await Eventually.TrueAsync(() => _running.IsFaulted || Volatile.Read(ref _successes) >= wanted, $"{GetType().Name} goes on");
        if (_running.IsFaulted) await _running;
    }

    /// <summary>Ends the steps, checks what the cluster has stored, and returns a summary.</summary>
    public async Task<string> FinishAsync()
    {
        _isStopped = true;
        await _running.WaitAsync(Eventually.Timeout);
        return await CheckAsync();
    }

    public async ValueTask DisposeAsync()
    {
        await _abandon.CancelAsync();
        await _running.WaitAsync(Eventually.Timeout).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!_running.IsCompleted) return; // A call hangs in librdkafka, so its client must stay. The test has failed already.
        _clients.ForEach(client => client.Dispose());
        _abandon.Dispose();
    }

    protected abstract Task PrepareAsync();

    /// <summary>Returns true if the feature has done its work. A <see cref="RetryException"/> counts as false.</summary>
    protected abstract Task<bool> StepAsync();

    protected abstract Task<string> CheckAsync();

    /// <summary>Disposes of a client after the last step.</summary>
    protected T Own<T>(T client)
        where T : IDisposable
    {
        _clients.Add(client);
        return client;
    }

    /// <summary>An idempotent producer, which retries through all faults.</summary>
    protected IProducer<string, TValue> NewProducer<TValue>() => Own(new ProducerBuilder<string, TValue>(
            new ProducerConfig { BootstrapServers = cluster.Brokers, EnableIdempotence = true, ReconnectBackoffMaxMs = 1_000 })
        .SetLogHandler((_, _) => { }).Build());

    private async Task RunAsync()
    {
        while (!_isStopped)
        {
            try
            {
                if (await StepAsync()) Interlocked.Increment(ref _successes);
            }
            catch (RetryException)
            {
                // ProgressAsync fails if no later step succeeds.
            }

            await Task.Delay(Pause, Abandoned);
        }
    }
}
