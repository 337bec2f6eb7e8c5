using Akka.Event;
using Chronik.Broker.ObjectStore;
using Chronik.Broker.Partitions;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.ObjectStore;

namespace Chronik.Broker.Remote;

/// <summary>
/// Finds the objects for each partition that this node restores. The plan of a cluster's restore is in its store. For a trial and for
/// a single topic, the metadata have an outline, and each leader fills it in.
/// </summary>
internal sealed class RestoreJobs(NodeContext node, IReplicaCalls replicas, ObjectStoreStatus? status, ILoggingAdapter logger)
{
    private readonly Dictionary<string, IObjectStore> _stores = [];
    private readonly Dictionary<Partition, PartitionRestore> _jobs = [];

    /// <summary>Null if only trials are restored.</summary>
    public IObjectStore? OwnStore { get; init; }

    /// <summary>Restores the next part. False when this node does not lead the partition, or lacks its plan.</summary>
    /// <param name="plan">The plan in the cluster's own store.</param>
    /// <exception cref="ObjectStoreException">The store does not answer.</exception>
    /// <exception cref="InvalidDataException">An object is damaged.</exception>
    public bool TryContinue(Partition partition, RestorePlan? plan, CancellationToken cancellation)
    {
        if (replicas.RestoreBatches(partition, BufferSlice.Empty, cancellation) is not { } end)
        {
            partition.Restore = null;
            return false;
        }

        try
        {
            if ((_jobs.GetValueOrDefault(partition) ?? Begin(partition, plan, cancellation)) is not { } job) return false;
            _jobs[partition] = job;
            partition.Restore = new RestoreStatus(partition.Name.Topic, job.BytesAfter(end), Problem: null);
            job.Continue(end);
            return true;
        }
        catch (Exception failure)
        {
            partition.Restore = new RestoreStatus(partition.Name.Topic, partition.Restore?.BytesLeft ?? 0, failure.Message);
            throw;
        }
    }

    /// <summary>Call it when no partition is being restored.</summary>
    public void Forget()
    {
        foreach (IObjectStore store in _stores.Values) store.Dispose();
        _stores.Clear();
        _jobs.Clear();
    }

    private PartitionRestore? Begin(Partition partition, RestorePlan? plan, CancellationToken cancellation)
    {
        if (!node.Metadata.Image.TopicsById.TryGetValue(partition.Id.Topic, out TopicImage? topic)) return null;
        if (topic.RestoreSource is not { } source)
            return plan is null ? null : Job(new OwnObjects(OwnStore!, partition.Id, plan.Find(partition.Id), cancellation), plan.TryFind);

        IObjectStore store = source.Store is { } name ? _stores.GetValueOrDefault(name) ?? Open(name) : OwnStore!;
        PartitionId from = new(source.Topic, partition.Id.Partition);
        RestoredPartition filled = RestoredPartition.ReadOutline(source.Partitions[from.Partition]).FillIn(store, from, cancellation);
        SourceObjects objects = source.Store is null
            ? new OtherTopicObjects(store, from, filled, partition.Id, cancellation)
            : new SourceObjects(store, from, filled, cancellation) { FailsIfRewritten = true };
        return Job(objects, OutlineOf);

        PartitionRestore Job(SourceObjects read, Func<TopicPartition, RestoredPartition?> planOf) =>
            new(node, replicas, partition, read, planOf, status, logger, cancellation);
    }

    private IObjectStore Open(string location) => _stores[location] = StoreLocation.Open(location);

    private RestoredPartition? OutlineOf(TopicPartition partition) =>
        node.Metadata.Image.Topics.GetValueOrDefault(partition.Topic)?.RestoreSource?.Partitions.ElementAtOrDefault(partition.Partition)
            is { } outline ? RestoredPartition.ReadOutline(outline) : null;
}
