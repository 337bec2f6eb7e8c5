using System.Collections.Concurrent;
using System.Diagnostics;
using System.Globalization;

namespace Chronik.Benchmarks;

/// <summary>The loads on a queue, which are the same for both systems. A job takes no time, and begins with its time of sending.</summary>
internal sealed class WorkerLoads(IWorkQueue queue)
{
    private const int JobBytes = 500;
    private const int SentTogether = 1000;
    private const int MeanPauseMs = 20; // Long enough for the workers to be idle, also with six brokers on two cores.
    private const long Untimed = 0;

    private static readonly TimeSpan WaitLimit = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan StallLimit = TimeSpan.FromSeconds(60);

    private readonly ConcurrentDictionary<long, long> _beganAt = new(); // By the time of sending.
    private readonly Random _random = new(1);
    private TaskCompletionSource _filled = new();
    private TaskCompletionSource _drained = new();
    private int _backlog;

    public async Task HandleAsync(ReadOnlyMemory<byte> job)
    {
        long sentAt = BitConverter.ToInt64(job.Span);
        if (sentAt != Untimed)
        {
            _beganAt.TryAdd(sentAt, Stopwatch.GetTimestamp());
            return;
        }

        await _filled.Task;
        if (Interlocked.Decrement(ref _backlog) == 0) _drained.SetResult();
    }

    /// <summary>The handlers wait until all jobs are confirmed, so that the sender's speed does not count.</summary>
    public object Backlog(int jobs)
    {
        if (_backlog < 0) throw new InvalidDataException($"{-_backlog} jobs of the last backlog ran twice");
        (_filled, _drained, _backlog) = (new(TaskCreationOptions.RunContinuationsAsynchronously), new(), jobs);
        foreach (int[] some in Enumerable.Range(0, jobs).Chunk(SentTogether)) Task.WaitAll(some.Select(_ => SendAsync(Untimed)));
        Stopwatch clock = Stopwatch.StartNew();
        _filled.SetResult();
        if (!_drained.Task.Wait(StallLimit)) throw new TimeoutException($"{_backlog} of {jobs} jobs have not run after {StallLimit}");
        return new { jobs_s = jobs / clock.Elapsed.TotalSeconds };
    }

    public object Idle(TimeSpan duration)
    {
        List<long> sent = SendSlowly(elapsed => elapsed > duration);
        WaitFor(sent);
        return new { waits_ms = sent.Select(job => WaitMs(job, since: job)) };
    }

    /// <summary>Starts another worker as a process, kills it while it holds a job, and goes on sending.</summary>
    public object Kill(ProcessStartInfo start, TimeSpan duration)
    {
        using Process victim = Process.Start(start)!;
        Task<string?> holding = victim.StandardOutput.ReadLineAsync();
        SendSlowly(elapsed => holding.IsCompleted || elapsed > StallLimit);
        long killedAt = Stopwatch.GetTimestamp();
        victim.Kill();
        long held = long.Parse(holding.Result ?? throw new TimeoutException("the new worker got no job"), CultureInfo.InvariantCulture);
        List<long> sent = SendSlowly(elapsed => elapsed > duration);
        WaitFor([.. sent, held]);
        return new { waits_ms = sent.Select(job => WaitMs(job, since: job)), held_ms = WaitMs(held, killedAt) };
    }

    // Never waits for a confirmation in between, or a stall would hide its own effect. Random pauses cannot fall in step with a timer.
    private List<long> SendSlowly(Func<TimeSpan, bool> isOver)
    {
        List<long> sent = [];
        List<Task> confirmations = [];
        for (Stopwatch clock = Stopwatch.StartNew(); !isOver(clock.Elapsed); Thread.Sleep(MeanPauseMs / 2 + _random.Next(MeanPauseMs + 1)))
        {
            sent.Add(Stopwatch.GetTimestamp());
            confirmations.Add(SendAsync(sent[^1]));
        }

        Task.WaitAll(confirmations);
        return sent;
    }

    private Task SendAsync(long sentAt)
    {
        byte[] job = new byte[JobBytes];
        Random.Shared.NextBytes(job);
        BitConverter.TryWriteBytes(job, sentAt);
        return queue.SendAsync(job);
    }

    private void WaitFor(List<long> jobs)
    {
        Stopwatch clock = Stopwatch.StartNew();
        while (!jobs.TrueForAll(_beganAt.ContainsKey) && clock.Elapsed < WaitLimit) Thread.Sleep(MeanPauseMs);
    }

    /// <summary>Null if the job has not begun.</summary>
    private double? WaitMs(long job, long since) =>
        _beganAt.TryGetValue(job, out long began) ? Stopwatch.GetElapsedTime(since, began).TotalMilliseconds : null;
}
