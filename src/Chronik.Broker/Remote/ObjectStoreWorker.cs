using Akka.Actor;
using Akka.Event;
using Chronik.Broker.Partitions;
using Chronik.Broker.Threads;
using Chronik.Metadata;

namespace Chronik.Broker.Remote;

/// <summary>
/// The thread that uses the node's object store, so that no other thread waits for it. A second one starts when topics are restored from
/// the store of another cluster.
/// </summary>
/// <remarks>
/// <code>
///   worker -- RemoteLogChange --> replica, which makes it an entry of its log
///   worker -- RestoreBatches ---> replica that is being restored, which appends them
/// </code>
/// </remarks>
internal sealed class ObjectStoreWorker : IDisposable
{
    private readonly WorkerThreads _threads;
    private readonly CancellationTokenSource _stop;

    public ObjectStoreWorker(
        NodeContext node, LocalPartitions partitions, PartitionBackups copies, IReplicaCalls replicas, ActorSystem system)
    {
        _threads = node.Workers;
        _stop = CancellationTokenSource.CreateLinkedTokenSource(_threads.Stopping);
        node.Metadata.Changed += StartTrial;
        if (node.ObjectStore is not { } store) return;
        BackupScheduler rounds = new(node, partitions, copies, store.Options, replicas, Logger(), Random.Shared, store.Status);
        Start("chronik-object-store", store.Options.CheckInterval, rounds.Run);

        ILoggingAdapter Logger() => Logging.GetLogger(system, typeof(ObjectStoreWorker));

        void StartTrial(MetadataImage image)
        {
            if (!image.HasRestoreSources) return;
            node.Metadata.Changed -= StartTrial;
            Start("chronik-trial-restore", TimeSpan.Zero, new TrialScheduler(node, partitions, replicas, Logger()).Run);
        }
    }

    /// <summary>Ends the threads soon. Unfinished work is done after the next start, or by the next leader.</summary>
    public void Dispose() => _stop.Cancel();

    /// <param name="round">Returns the pause before the next round.</param>
    private void Start(string name, TimeSpan pause, Func<CancellationToken, TimeSpan> round) => _threads.Start(name, () =>
    {
        while (!_stop.Token.WaitHandle.WaitOne(pause)) pause = round(_stop.Token);
    });
}
