using System.Collections.Concurrent;
using Akka.Configuration;
using Akka.Dispatch;

namespace Chronik.Broker.Partitions;

/// <summary>
/// Runs the replicas of clients' partitions (chronik.replica-dispatcher) on a few work items of the thread pool. So heartbeats, the
/// controller and clients' connections do not wait when thousands of replicas have work at once.
/// </summary>
internal sealed class ReplicaExecutor(Config config, IDispatcherPrerequisites prerequisites)
    : ExecutorServiceConfigurator(config, prerequisites)
{
    public const string Dispatcher = "chronik.replica-dispatcher";

    public override ExecutorService Produce(string id) => new Turns(id);

    private sealed class Turns(string id) : ExecutorService(id), IThreadPoolWorkItem
    {
        private const int RunsAtOnce = 16; // Runs of replicas before other work in the pool gets its turn.

        // More than the processors, because some workers wait for the disk.
        private static readonly int MostWorkers = 2 * Environment.ProcessorCount;

        private readonly ConcurrentQueue<IRunnable> _waiting = new();
        private int _workers;

        public override void Execute(IRunnable run)
        {
            _waiting.Enqueue(run);
            AddWorker();
        }

        public override void Shutdown()
        {
            // The threads belong to the pool.
        }

        void IThreadPoolWorkItem.Execute()
        {
            for (int left = RunsAtOnce; left > 0 && _waiting.TryDequeue(out IRunnable? run); left--) run.Run();
            if (!_waiting.IsEmpty)
            {
                ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: false);
                return;
            }

            Interlocked.Decrement(ref _workers);
            if (!_waiting.IsEmpty) AddWorker(); // A run may have been queued before the worker's count went down.
        }

        private void AddWorker()
        {
            for (int workers = Volatile.Read(ref _workers); workers < MostWorkers;)
            {
                int seen = Interlocked.CompareExchange(ref _workers, workers + 1, workers);
                if (seen == workers)
                {
                    ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: false);
                    return;
                }

                workers = seen;
            }
        }
    }
}
