using Akka.Actor;
using Akka.Event;
using Chronik.Broker.Partitions;
using Chronik.Broker.Remote;
using Chronik.Model;
using Chronik.ObjectStore;

namespace Chronik.Broker.ObjectStore;

/// <summary>The object store of a running node, with the reader and the metrics that all its users share.</summary>
internal sealed class NodeObjectStore : IDisposable
{
    public NodeObjectStore(ObjectStoreOptions options, NodeMeters meters, TimeProvider time, ActorSystem system)
    {
        Options = options;
        Status = new ObjectStoreStatus(meters);
        Store = new MeteredStore(options.Store, Status);
        Reader = new RemoteReader(options, Store, Status, time, Logging.GetLogger(system, typeof(RemoteReader)));
    }

    public ObjectStoreOptions Options { get; }

    public ObjectStoreStatus Status { get; }

    /// <summary>The store, with its requests counted.</summary>
    public IObjectStore Store { get; }

    /// <summary>Reads records from the store for clients.</summary>
    public RemoteReader Reader { get; }

    public void Dispose()
    {
        Reader.Dispose();
        Status.Dispose();
    }
}
