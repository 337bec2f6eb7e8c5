using Akka.Event;
using Chronik.Broker.ObjectStore;
using Chronik.Broker.Partitions;
using Chronik.ObjectStore;

namespace Chronik.Broker.Backup;

/// <summary>What the scheduler and its jobs share. All of it is thread-safe.</summary>
internal sealed class BackupContext
{
    public BackupContext(
        PartitionBackups backups, IReplicaCalls replicas, ObjectStoreOptions options, ObjectStoreStatus status, ILoggingAdapter logger)
    {
        Backups = backups;
        Replicas = replicas;
        Options = options;
        Status = status;
        Logger = logger;
        Store = new MeteredStore(options.Store, status);
        Ownership = new StoreOwnership(Store, () => Node.Storage.Identity.ClusterId);
        CheckedSince = Node.Time.GetTimestamp();
    }

    public NodeContext Node => Backups.Node;

    public LocalPartitions Partitions => Backups.Partitions;

    public PartitionBackups Backups { get; }

    public IReplicaCalls Replicas { get; }

    public ObjectStoreOptions Options { get; }

    public ObjectStoreStatus Status { get; }

    public ILoggingAdapter Logger { get; }

    /// <summary>The store, with its requests counted.</summary>
    public IObjectStore Store { get; }

    public StoreOwnership Ownership { get; }

    /// <summary>
    /// The store's answers from before this timestamp are out of date: an operator may have deleted objects. The timestamp advances once an
    /// hour, and after a verification that has found a fault.
    /// </summary>
    public long CheckedSince { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }
}
