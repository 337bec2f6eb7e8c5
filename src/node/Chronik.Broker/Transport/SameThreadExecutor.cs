using Akka.Configuration;
using Akka.Dispatch;
using Chronik.Broker.Threads;

namespace Chronik.Broker.Transport;

/// <summary>
/// Runs Akka.Remote's actors (akka.remote.default-remote-dispatcher). A message passes three of them on its way out and two on its way in,
/// and each would wake another thread for the next. Here one thread does all these steps.
/// </summary>
internal sealed class SameThreadExecutor(Config config, IDispatcherPrerequisites prerequisites)
    : ExecutorServiceConfigurator(config, prerequisites)
{
    private const int StepsAtOnce = 64; // After so many steps, other threads may continue.

    [ThreadStatic]
    private static Queue<IThreadPoolWorkItem>? _queuedSteps;

    [ThreadStatic]
    private static bool _isRunning;

    /// <summary>Runs a step after the current one, or on the <see cref="ActorThreads"/> if no step is running.</summary>
    public static void Queue(IThreadPoolWorkItem step)
    {
        if (_isRunning) _queuedSteps!.Enqueue(step);
        else ActorThreads.Queue(new FirstStep(step));
    }

    /// <summary>Runs a step, and all steps that it queues, on this thread.</summary>
    public static void Run<T>(T state, Action<T> step)
    {
        if (_isRunning)
        {
            step(state);
            return;
        }

        _queuedSteps ??= [];
        Queue<IThreadPoolWorkItem> next = _queuedSteps;
        _isRunning = true;
        try
        {
            step(state);
            for (int left = StepsAtOnce; left > 0 && next.TryDequeue(out IThreadPoolWorkItem? following); left--) following.Execute();
        }
        finally
        {
            _isRunning = false;
            while (next.TryDequeue(out IThreadPoolWorkItem? leftover)) Queue(leftover);
        }
    }

    public override ExecutorService Produce(string id) => new QueueingExecutor(id, Queue);

    private sealed class FirstStep(IThreadPoolWorkItem step) : IThreadPoolWorkItem
    {
        public void Execute() => Run(step, static first => first.Execute());
    }
}
