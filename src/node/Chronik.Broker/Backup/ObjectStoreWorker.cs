using Akka.Actor;
using Akka.Event;
using Chronik.Broker.Partitions;
using Chronik.Broker.Threads;
using Chronik.Metadata;

namespace Chronik.Broker.Backup;

/// <summary>
/// The thread of the node's <see cref="BackupScheduler"/>, and the threads of its jobs, so that no other thread waits for the object store.
/// A second scheduler starts when topics are restored from the store of another cluster.
/// </summary>
/// <remarks>
/// <code>
///   job -- RemoteLogChange --> replica, which makes it an entry of its log
///   job -- RestoreBatches ---> replica that is being restored, which appends them
/// </code>
/// </remarks>
internal sealed class ObjectStoreWorker : IDisposable
{
    private static readonly TimeSpan PauseAfterBug = TimeSpan.FromSeconds(10);

    private readonly WorkerThreads _threads;
    private readonly CancellationTokenSource _stop;
    private readonly ActorSystem _system;

    public ObjectStoreWorker(PartitionBackups backups, IReplicaCalls replicas, ActorSystem system)
    {
        NodeContext node = backups.Node;
        _system = system;
        _threads = node.Workers;
        _stop = CancellationTokenSource.CreateLinkedTokenSource(_threads.Stopping);
        node.Metadata.Changed += StartTrial;
        if (node.ObjectStore is not { } store) return;
        BackupContext context = new(backups, replicas, store.Options, store.Status, Logger);
        Start("chronik-object-store", jobs => new BackupScheduler(context, jobs, Random.Shared).Run);

        void StartTrial(MetadataImage image)
        {
            if (!image.HasRestoreSources) return;
            node.Metadata.Changed -= StartTrial;
            Start("chronik-trial-restore", jobs => new TrialScheduler(node, backups.Partitions, replicas, jobs, Logger).Run);
        }
    }

    private ILoggingAdapter Logger => Logging.GetLogger(_system, typeof(ObjectStoreWorker));

    /// <summary>Ends the threads soon. Unfinished work is done after the next start, or by the next leader.</summary>
    public void Dispose() => _stop.Cancel();

    /// <param name="create">Makes a scheduler, whose function returns the pause before its next call.</param>
    private void Start(string name, Func<IJobThreads, Func<TimeSpan>> create)
    {
        JobThreads jobs = new(_threads, $"{name}-job", _stop.Token);
        Func<TimeSpan> run = create(jobs);
        _threads.Start(name, () =>
        {
            while (!_stop.IsCancellationRequested) jobs.Pause(TryRun(run));
        });
    }

    private TimeSpan TryRun(Func<TimeSpan> run)
    {
        try
        {
            return run();
        }
        catch (Exception failure)
        {
            if (!_stop.IsCancellationRequested) Logger.Error(failure, "object store: {0}", failure.Message);
            return PauseAfterBug;
        }
    }

    /// <summary>Each job has a thread of its own. Starting one costs far less than a request to the store.</summary>
    private sealed class JobThreads : IJobThreads
    {
        private readonly object _gate = new(); // Monitor.Wait does not work with a Lock.
        private readonly WorkerThreads _threads;
        private readonly string _name;
        private readonly CancellationToken _stop;
        private bool _isWoken;

        public JobThreads(WorkerThreads threads, string name, CancellationToken stop)
        {
            _threads = threads;
            _name = name;
            _stop = stop;
            stop.Register(Wake);
        }

        public void Start(Action<CancellationToken> work) => _threads.Start(_name, () => work(_stop));

        public void Wake()
        {
            lock (_gate)
            {
                _isWoken = true;
                Monitor.Pulse(_gate);
            }
        }

        public void Pause(TimeSpan pause)
        {
            lock (_gate)
            {
                if (!_isWoken) Monitor.Wait(_gate, (int)Math.Ceiling(pause.TotalMilliseconds));
                _isWoken = false;
            }
        }
    }
}
