using Akka.Event;
using Chronik.Broker.Partitions;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.ObjectStore;

namespace Chronik.Broker.Remote;

/// <summary>
/// Restores the partitions that this node leads from the store of another cluster, which it only reads. The metadata say which offsets
/// come back. Each leader chooses the objects itself, because committed records are the same in all of them.
/// </summary>
internal sealed class TrialRounds(NodeContext node, LocalPartitions partitions, IReplicaCalls replicas, ILoggingAdapter logger)
{
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan PauseAfterFailure = TimeSpan.FromSeconds(10);

    private readonly Dictionary<string, IObjectStore> _stores = [];
    private readonly Dictionary<PartitionId, RestoredPartition> _plans = [];
    private readonly Dictionary<PartitionId, long> _failedAt = [];

    /// <summary>Null unless the partition's topic comes from the store of another cluster.</summary>
    public static RestoreSource? SourceOf(NodeContext node, Partition partition) =>
        node.Metadata.Image.TopicsById.GetValueOrDefault(partition.Id.Topic)?.RestoreSource;

    /// <summary>Restores the next part of each partition. Returns the pause before the next round.</summary>
    public TimeSpan Run(CancellationToken cancellation)
    {
        List<Partition> restoring = [.. partitions.All.Where(partition => partition.View.IsRestoring)];
        if (restoring.Count == 0) Forget();
        bool didSomething = false;
        foreach (Partition partition in restoring)
            if (SourceOf(node, partition) is { } source) didSomething |= TryContinue(partition, source, cancellation);
        return didSomething ? TimeSpan.Zero : Pause;
    }

    private static RestoredPartition Choose(IObjectStore store, PartitionId id, RestoredOffsets offsets, CancellationToken cancellation)
    {
        KafkaOffset end = new(offsets.End);
        IEnumerable<RemoteRange> ranges = StoreKeys.RangesAmong(store.List(StoreKeys.Partition(id), cancellation), id)
            .Where(range => range.First < end).Select(range => range.Next > end ? range with { Next = end } : range);
        return RestoredPartition.Of(ranges, offsets.Begin);
    }

    private bool TryContinue(Partition partition, RestoreSource source, CancellationToken cancellation)
    {
        if (_failedAt.TryGetValue(partition.Id, out long at) && node.Time.GetElapsedTime(at) < PauseAfterFailure) return false;
        try
        {
            if (replicas.RestoreBatches(partition, BufferSlice.Empty, cancellation) is null) return false; // Another node leads.
            if (!_stores.TryGetValue(source.Store, out IObjectStore? store))
                _stores[source.Store] = store = StoreLocation.Open(source.Store);
            if (!_plans.TryGetValue(partition.Id, out RestoredPartition? plan))
                _plans[partition.Id] = plan = Plan(store, partition, source.Partitions[partition.Id.Partition], cancellation);
            PartitionRestore restore = new(node, replicas, store, node.ObjectStore?.Status, logger) { IsOwnStore = false };
            return restore.TryContinue(partition, plan, EndOf, cancellation);
        }
        catch (Exception failure)
        {
            _failedAt[partition.Id] = node.Time.GetTimestamp();
            if (!cancellation.IsCancellationRequested) logger.Warning("{0} is not restored yet: {1}", partition.Name, failure.Message);
            return false;
        }
    }

    private RestoredPartition Plan(IObjectStore store, Partition partition, RestoredOffsets offsets, CancellationToken cancellation)
    {
        RestoredPartition plan = Choose(store, partition.Id, offsets, cancellation);
        if (plan.End.Value < offsets.End)
            logger.Warning("{0} lacks the records {1} to {2}: they are gone from {3}", partition.Name, plan.End, offsets.End, store.Name);
        return plan;
    }

    private KafkaOffset? EndOf(TopicPartition partition) =>
        node.Metadata.Image.Topics.GetValueOrDefault(partition.Topic)?.RestoreSource?.Partitions.ElementAtOrDefault(partition.Partition)
            is { } offsets ? new KafkaOffset(offsets.End) : null;

    private void Forget()
    {
        foreach (IObjectStore store in _stores.Values) store.Dispose();
        _stores.Clear();
        _plans.Clear();
        _failedAt.Clear();
    }
}
