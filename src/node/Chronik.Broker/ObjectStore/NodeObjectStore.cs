using Akka.Actor;
using Akka.Event;
using Chronik.Broker.Partitions;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.ObjectStore;

namespace Chronik.Broker.ObjectStore;

/// <summary>The object store of a running node, with the metrics that all its users share.</summary>
internal sealed class NodeObjectStore : IDisposable
{
    private const int ReplicaThreads = 2;

    private readonly ObjectStoreThreads _threads = new("chronik-remote-fill", ReplicaThreads);
    private readonly RangeReader _ranges;

    public NodeObjectStore(ObjectStoreOptions options, NodeMeters meters, TimeProvider time, ActorSystem system)
    {
        Options = options;
        Status = new ObjectStoreStatus(meters);
        Store = new MeteredStore(options.Store, Status);
        _ranges = new RangeReader(options, Store, time, Logging.GetLogger(system, typeof(RangeReader)));
    }

    public ObjectStoreOptions Options { get; }

    public ObjectStoreStatus Status { get; }

    /// <summary>The store, with its requests counted.</summary>
    public IObjectStore Store { get; }

    public BackupStatus Describe() => Status.Describe(Store.Name);

    /// <summary>Reads an object for a replica that is being filled, without keeping it in memory. Never fails.</summary>
    public Task<RangeRead> ReadForReplicaAsync(PartitionId partitionId, RemoteRange range)
    {
        TaskCompletionSource<RangeRead> result = new(TaskCreationOptions.RunContinuationsAsynchronously);
        bool runs = _threads.TryRun(() =>
        {
            RangeRead read = _ranges.Read($"{partitionId}", partitionId, range, isDeleted: () => false);
            Status.Restored(read.Bytes);
            result.SetResult(read);
        });
        return runs ? result.Task : Task.FromResult(new RangeRead(null, "the node is stopping", 0));
    }

    public void Dispose()
    {
        _ranges.Dispose();
        _threads.Dispose();
        Status.Dispose();
    }
}
