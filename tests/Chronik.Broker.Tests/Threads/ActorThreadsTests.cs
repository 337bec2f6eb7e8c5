using Chronik.Broker.Threads;
using Xunit;

namespace Chronik.Broker.Tests;

public sealed class ActorThreadsTests
{
    private static readonly TimeSpan Patience = Eventually.Timeout;
    private static readonly TimeSpan Never = TimeSpan.FromDays(1);
    private static readonly TimeSpan Soon = TimeSpan.FromMilliseconds(1);

    [Fact]
    public async Task The_next_step_runs_on_the_same_thread()
    {
        ActorThreads threads = new(2, Never);
        Task<Thread>? next = null;
        Thread first = await RunAsync(threads, () =>
        {
            next = RunAsync(threads);
            Thread.Sleep(50); // A woken thread would take the step meanwhile.
        });
        Assert.Same(first, await next!);
    }

    [Fact]
    public async Task A_second_step_wakes_another_thread()
    {
        ActorThreads threads = new(2, Never);
        await RunAsync(threads, () => Assert.True(Task.WaitAll([RunAsync(threads), RunAsync(threads)], Patience)));
    }

    [Fact]
    public async Task A_step_may_wait_for_the_step_that_it_has_queued()
    {
        ActorThreads threads = new(2, Soon);
        for (int round = 0; round < 3; round++)
        {
            await RunAsync(threads, () => Assert.True(RunAsync(threads).Wait(Patience)));
            await Task.Delay(20); // Lets the watcher fall asleep.
        }
    }

    [Fact]
    public async Task The_pool_takes_over_for_a_while_when_all_threads_are_blocked()
    {
        ActorThreads threads = new(1, Soon);
        TaskCompletionSource release = new();
        TaskCompletionSource blocked = new(TaskCreationOptions.RunContinuationsAsynchronously);
        while (!blocked.Task.IsCompleted)
        {
            await Task.WhenAny(blocked.Task, RunAsync(threads, () =>
            {
                if (Thread.CurrentThread.IsThreadPoolThread) return; // The actor thread started late.
                blocked.SetResult();
                release.Task.Wait();
            }));
        }

        Assert.True((await RunAsync(threads)).IsThreadPoolThread);
        release.SetResult();
        await Eventually.GetAsync(() => RunAsync(threads), thread => !thread.IsThreadPoolThread);
    }

    [Fact]
    public async Task The_pool_takes_over_when_steps_pile_up()
    {
        ActorThreads threads = new(1, Never);
        Task<Thread>[] steps = [];
        await RunAsync(threads, () => steps = [.. Enumerable.Range(0, 10).Select(_ => RunAsync(threads))]);
        Thread[] ran = await Task.WhenAll(steps);
        Assert.DoesNotContain(ran[..3], thread => thread.IsThreadPoolThread);
        Assert.Contains(ran[3..], thread => thread.IsThreadPoolThread);
    }

    [Fact]
    public async Task A_step_inherits_no_context()
    {
        AsyncLocal<string> local = new() { Value = "of the creator" };
        ActorThreads threads = new(1, Never);
        for (int round = 0; round < 2; round++)
        {
            await RunAsync(threads, () =>
            {
                Assert.Null(local.Value);
                Assert.Null(SynchronizationContext.Current);
                local.Value = "of a step";
                SynchronizationContext.SetSynchronizationContext(new SynchronizationContext());
            });
        }
    }

    // Without the watcher, a lost wake-up ends in a timeout.
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Each_step_of_many_senders_runs_once(bool isWatched)
    {
        ActorThreads threads = new(3, isWatched ? Soon : Never);
        int[] runs = new int[5_000];
        await Parallel.ForAsync(0, runs.Length, new ParallelOptions { MaxDegreeOfParallelism = 4 }, async (i, _) =>
        {
            Task<Thread>? next = null;
            await RunAsync(threads, () => next = RunAsync(threads, () => Interlocked.Increment(ref runs[i])));
            await next!;
        });
        Assert.All(runs, count => Assert.Equal(1, count));
    }

    /// <summary>Returns the thread that ran the step.</summary>
    private static Task<Thread> RunAsync(ActorThreads threads, Action? action = null)
    {
        Step step = new(action);
        threads.Add(step);
        return step.Task.WaitAsync(Patience);
    }

    private sealed class Step(Action? action)
        : TaskCompletionSource<Thread>(TaskCreationOptions.RunContinuationsAsynchronously), IThreadPoolWorkItem
    {
        public void Execute()
        {
            try
            {
                action?.Invoke();
                SetResult(Thread.CurrentThread);
            }
            catch (Exception e)
            {
                SetException(e);
            }
        }
    }
}
