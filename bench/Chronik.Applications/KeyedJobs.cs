using System.Diagnostics;
using System.Globalization;
using Chronik.Client;
using Confluent.Kafka;

namespace Chronik.Applications;

/// <summary>Who does the jobs of <see cref="KeyedJobs"/>.</summary>
internal enum WorkerKind
{
    Unordered,
    Ordered,

    /// <summary>An ordered queue in which the first key fails each attempt.</summary>
    Failing,

    /// <summary>A consumer group, which keeps order by doing one job after the other.</summary>
    Group,
}

/// <summary>A worker does a backlog of jobs, whose keys take turns. Each job checks that the last one of its key is done.</summary>
internal sealed class KeyedJobs(Topic topic, WorkerKind kind, int keys, int jobMs) : ILoad
{
    private const int Handlers = 64;
    private const int FirstBacklog = 100;

    private readonly ChronikClient _client = topic.Client();
    private readonly long[] _doneByKey = new long[keys];
    private volatile TaskCompletionSource _gate = new(); // Keeps the worker from beginning while the backlog is written.
    private volatile TaskCompletionSource _drained = new();
    private Task? _worker;
    private long _sent;
    private long _left;
    private double _jobsPerSecond;

    public async Task<Dictionary<string, double>> RunAsync(Turn turn)
    {
        _gate = new(TaskCreationOptions.RunContinuationsAsynchronously);
        _drained = new(TaskCreationOptions.RunContinuationsAsynchronously);
        long jobs = _left = await SendAsync(Math.Max(FirstBacklog, (int)(_jobsPerSecond * turn.Duration.TotalSeconds)));
        _worker ??= kind == WorkerKind.Group ? Task.Factory.StartNew(Consume, TaskCreationOptions.LongRunning) : ProcessAsync();
        Stopwatch watch = Stopwatch.StartNew();
        _gate.SetResult();
        Task stalled = Task.Delay(Topic.Patience + (10 * turn.Duration));
        Task first = await Task.WhenAny(_drained.Task, _worker, stalled);
        await first;
        if (first != _drained.Task) throw new InvalidDataException($"{topic.Name}: {_left} of {jobs} jobs are not done");
        _jobsPerSecond = jobs / watch.Elapsed.TotalSeconds;
        return new() { ["jobs_s"] = _jobsPerSecond };
    }

    public void Dispose() => _client.Dispose();

    /// <summary>Returns how many of the jobs can succeed.</summary>
    private async Task<int> SendAsync(int count)
    {
        long[] jobs = [.. Enumerable.Range(0, count).Select(number => _sent + number)];
        _sent += count;
        foreach (long[] chunk in jobs.Chunk(10_000))
            await Task.WhenAll(chunk.Select(job => _client.SendAsync(topic.Name, job, new() { Key = $"{job % keys}" })));
        return jobs.Count(job => !Fails(job));
    }

    private bool Fails(long job) => kind == WorkerKind.Failing && job % keys == 0;

    private Task ProcessAsync() => _client.ProcessAsync<long>(
        topic.Name, topic.Name, (job, _) => DoAsync(job.Value),
        new() { MaxConcurrency = Handlers, OrderByKey = kind != WorkerKind.Unordered });

    private void Consume()
    {
        using IConsumer<Ignore, byte[]> consumer = topic.Consumer<Ignore>(new());
        consumer.Subscribe(topic.Name);
        while (true) DoAsync(long.Parse(consumer.Consume().Message.Value, CultureInfo.InvariantCulture)).Wait();
    }

    private async Task DoAsync(long job)
    {
        await _gate.Task;
        long key = job % keys;
        if (kind != WorkerKind.Unordered && Volatile.Read(ref _doneByKey[key]) != job / keys)
            _drained.TrySetException(new InvalidDataException($"{topic.Name}: the job {job} has begun out of its key's order"));
        await Task.Delay(jobMs);
        if (Fails(job)) throw new IOException("this key fails for ever");
        Interlocked.Increment(ref _doneByKey[key]);
        if (Interlocked.Decrement(ref _left) == 0) _drained.TrySetResult();
    }
}
