using System.Collections.Concurrent;
using Akka.Configuration;
using Akka.Dispatch;
using Chronik.Broker.Threads;

namespace Chronik.Broker.Partitions;

/// <summary>
/// Runs the replicas of clients' partitions (chronik.replica-dispatcher) as a few steps of the <see cref="ActorThreads"/>. So heartbeats,
/// the controller and clients' connections do not wait when thousands of replicas have work at once.
/// </summary>
/// <remarks>
/// Replicas that serve clients have a queue of their own, and get most turns. So their clients do not wait for thousands of idle groups
/// that the loss or return of a node has woken.
/// </remarks>
internal sealed class ReplicaExecutor(Config config, IDispatcherPrerequisites prerequisites)
    : ExecutorServiceConfigurator(config, prerequisites)
{
    public const string Dispatcher = "chronik.replica-dispatcher";

    public override ExecutorService Produce(string id) => new TwoQueueExecutor(id);

    /// <summary>
    /// A run lets one replica handle messages from its mailbox. A worker is one entry of this object in the queue of the actor threads: it
    /// does a few runs, and queues itself again while work is left.
    /// </summary>
    private sealed class TwoQueueExecutor(string id) : ExecutorService(id), IThreadPoolWorkItem
    {
        private const int RunsAtOnce = 16; // Runs of replicas before other actors get their turn.

        private const int ClientlessFirstEvery = 4; // Of so many runs, one prefers the replicas without clients.

        // More than the processors, because some workers wait for the disk.
        private static readonly int MaxWorkers = 2 * Environment.ProcessorCount;

        private readonly ConcurrentQueue<IRunnable> _withClients = new();
        private readonly ConcurrentQueue<IRunnable> _withoutClients = new();
        private int _workers;

        private bool HasWork => !_withClients.IsEmpty || !_withoutClients.IsEmpty;

        public override void Execute(IRunnable run)
        {
            bool servesClients = run is Mailbox { MessageQueue: ReplicaMailbox.Queue { ServesClients: true } };
            if (servesClients) _withClients.Enqueue(run);
            else _withoutClients.Enqueue(run);
            AddWorker();
        }

        public override void Shutdown()
        {
            // The threads belong to the process.
        }

        void IThreadPoolWorkItem.Execute()
        {
            for (int left = RunsAtOnce; left > 0; left--)
            {
                if (Next(prefersClientless: left % ClientlessFirstEvery == 1) is not { } run) break;
                run.Run();
            }

            if (HasWork)
            {
                ActorThreads.Queue(this);
                return;
            }

            Interlocked.Decrement(ref _workers);
            if (HasWork) AddWorker(); // A run may have been queued before the worker's count went down.
        }

        private IRunnable? Next(bool prefersClientless)
        {
            if (prefersClientless && _withoutClients.TryDequeue(out IRunnable? run)) return run;
            if (_withClients.TryDequeue(out run)) return run;
            return _withoutClients.TryDequeue(out run) ? run : null;
        }

        private void AddWorker()
        {
            for (int workers = Volatile.Read(ref _workers); workers < MaxWorkers;)
            {
                int seen = Interlocked.CompareExchange(ref _workers, workers + 1, workers);
                if (seen == workers)
                {
                    ActorThreads.Queue(this);
                    return;
                }

                workers = seen;
            }
        }
    }
}
