using Akka.Dispatch;

namespace Chronik.Broker.Threads;

/// <summary>Passes a dispatcher's work to threads that it does not own.</summary>
internal sealed class QueueingExecutor(string id, Action<IRunnable> queue) : ExecutorService(id)
{
    public override void Execute(IRunnable run) => queue(run);

    public override void Shutdown()
    {
        // The threads belong to the process.
    }
}
