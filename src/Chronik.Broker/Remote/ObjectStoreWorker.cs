using Akka.Actor;
using Akka.Event;
using Chronik.Broker.ObjectStore;
using Chronik.Broker.Partitions;

namespace Chronik.Broker.Remote;

/// <summary>The thread that uses the object store, so that no other thread waits for it.</summary>
/// <remarks>
/// <code>
///   worker -- RemoteLogChange --> replica, which makes it an entry of its log
///   worker -- RestoreBatches ---> replica that is being restored, which appends them
/// </code>
/// </remarks>
internal sealed class ObjectStoreWorker : IDisposable
{
    private readonly TimeSpan _firstPause;
    private readonly ObjectStoreRounds _rounds;
    private readonly CancellationTokenSource _stop = new();

    public ObjectStoreWorker(NodeContext node, LocalPartitions partitions, NodeObjectStore store, ActorSystem system)
    {
        _firstPause = store.Options.CheckInterval;
        _rounds = new ObjectStoreRounds(
            node, partitions, store.Options, new ReplicaCalls(node.Time), Logging.GetLogger(system, typeof(ObjectStoreWorker)),
            Random.Shared, store.Status);
        new Thread(Run) { Name = "chronik-object-store", IsBackground = true, Priority = ThreadPriority.BelowNormal }.Start();
    }

    /// <summary>Ends the thread soon. Unfinished work is done after the next start, or by the next leader.</summary>
    public void Dispose() => _stop.Cancel();

    private void Run()
    {
        TimeSpan pause = _firstPause;
        while (!_stop.Token.WaitHandle.WaitOne(pause)) pause = _rounds.Run(_stop.Token);
    }
}
