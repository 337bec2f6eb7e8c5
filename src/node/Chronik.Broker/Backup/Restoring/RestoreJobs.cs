using System.Collections.Concurrent;
using Akka.Event;
using Chronik.Broker.ObjectStore;
using Chronik.Broker.Partitions;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.ObjectStore;
using Chronik.Replication;

namespace Chronik.Broker.Backup;

/// <summary>
/// Finds the objects for each partition that this node restores. The plan of a cluster's restore is in its store. For a trial and for
/// a single topic, the metadata have an outline, and each leader fills it in. Only a scheduler's thread calls it.
/// </summary>
/// <remarks>
/// A trial restores from the store of another cluster, which it only reads. An outline is a partition's plan with only its last range; the
/// leader finds the other ranges in the store. A lane runs the jobs of one partition, one after the other.
/// </remarks>
internal sealed class RestoreJobs(NodeContext node, IReplicaCalls replicas, ObjectStoreStatus? status, ILoggingAdapter logger)
{
    private const int RequestsOfAllJobs = 128;
    private const int LeastRequestsOfJob = 4;
    private const int ListingsMax = 4;

    private static readonly TimeSpan PauseBetweenListings = TimeSpan.FromSeconds(1);

    private readonly ConcurrentDictionary<string, Lazy<IObjectStore>> _stores = [];
    private readonly Dictionary<Partition, JobLane> _lanes = [];

    /// <summary>The cluster's own store; null if only trials are restored.</summary>
    public BackupContext? OwnBackup { get; init; }

    /// <summary>How many requests the job of a partition may have under way, if few are restored.</summary>
    public required int RequestsOfJob { get; init; }

    /// <summary>True if the partition's topic comes from the store of another cluster.</summary>
    public static bool IsTrial(NodeContext node, Partition partition) =>
        node.Metadata.Image.TopicsById.GetValueOrDefault(partition.Id.Topic)?.RestoreSource?.Store is not null;

    /// <summary>
    /// Returns a lane for each partition that is being restored. First it drops the idle lanes of all other partitions, and closes the
    /// stores of trials if no lane is left.
    /// </summary>
    public List<JobLane> LanesOf(List<Partition> restoring)
    {
        List<Partition> ended = [.. _lanes.Keys.Except(restoring).Where(partition => _lanes[partition].State != LaneState.Running)];
        foreach (Partition partition in ended) _lanes.Remove(partition);
        if (_lanes.Count == 0) CloseStores();
        foreach (Partition partition in restoring)
            if (!_lanes.ContainsKey(partition)) _lanes[partition] = LaneFor(partition);
        return restoring.ConvertAll(partition => _lanes[partition]);
    }

    private void CloseStores()
    {
        foreach (Lazy<IObjectStore> store in _stores.Values.Where(store => store.IsValueCreated)) store.Value.Dispose();
        _stores.Clear();
    }

    private JobLane LaneFor(Partition partition)
    {
        PartitionRestore? restore = null;
        return new JobLane(NextJob) { Partition = partition };

        Job? NextJob()
        {
            PartitionView view = partition.PublishedView;
            if (view.Leader.IsSome) partition.Restore = null; // Another node leads.
            if (!view.IsRestoring || view.Leader.IsSome || partition.HasStopped) return null;
            int requests = Math.Min(RequestsOfJob, Math.Max(LeastRequestsOfJob, RequestsOfAllJobs / Math.Max(1, _lanes.Count)));
            PartitionRestore? known = restore;
            return new Job(Run) { Bytes = known?.NextBytes(view.HighWatermark) ?? 0 };

            JobResult Run(CancellationToken cancellation) => TryContinue(partition, known, requests, cancellation) is { } running
                ? JobResult.Done(() => restore = running)
                : JobResult.Waits;
        }
    }

    /// <summary>On the job's thread: finds the objects, or restores the next part. Null unless this node leads and has a plan.</summary>
    /// <exception cref="ObjectStoreException">The store does not answer.</exception>
    /// <exception cref="InvalidDataException">An object is damaged.</exception>
    private PartitionRestore? TryContinue(Partition partition, PartitionRestore? restore, int requests, CancellationToken cancellation)
    {
        LeaderEpoch epoch = partition.PublishedView.Epoch; // Read first: the step ends if the answer below is from a later epoch.
        // An append of no batches only asks where the log ends. A replica that does not lead refuses it.
        if (replicas.RestoreBatches(partition, BufferSlice.Empty, cancellation) is not { } end)
        {
            partition.Restore = null;
            return null;
        }

        try
        {
            bool hasBegun = restore is not null; // The first job reserves no memory, so it reads no records.
            restore ??= TryCreateRestore(partition, cancellation);
            if (restore is null) return null;
            // Measured is the number of partitions that the status covers.
            partition.Restore = new RestoreStatus(partition.Name.Topic, restore.BytesAfter(end), Problem: null) { Measured = 1 };
            if (hasBegun) restore.Continue(end, epoch, requests);
            return restore;
        }
        catch (Exception failure)
        {
            RestoreStatus progress = partition.Restore ?? new RestoreStatus(partition.Name.Topic, BytesLeft: 0, Problem: null);
            partition.Restore = progress with { Problem = failure.Message };
            throw;
        }
    }

    private PartitionRestore? TryCreateRestore(Partition partition, CancellationToken cancellation)
    {
        if (!node.Metadata.Image.TopicsById.TryGetValue(partition.Id.Topic, out TopicImage? topic)) return null;
        if (topic.RestoreSource is not { } source)
        {
            if (OwnBackup?.Ownership.Plan is not { } plan) return null;
            return RestoreOf(new OwnObjects(OwnBackup.Store, partition.Id, plan.Find(partition.Id), cancellation), plan.TryFind);
        }

        IObjectStore store = source.Store is { } name ? GetOrOpenStore(name) : OwnBackup!.Store;
        PartitionId from = new(source.Topic, partition.Id.Partition);
        RestoredPartition filled = Complete(RestoredPartition.ReadOutline(source.Partitions[from.Partition]), store, from, cancellation);
        if (filled.HasNewGaps) logger.Warning("{0} lacks records whose objects have left {1} since the plan", partition.Name, store.Name);
        SourceObjects objects = source.Store is null
            ? new OtherTopicObjects(store, from, filled, partition.Id, cancellation)
            : new SourceObjects(store, from, filled, cancellation) { FailsIfRewritten = true };
        return RestoreOf(objects, OutlineOf);

        PartitionRestore RestoreOf(SourceObjects read, Func<TopicPartition, RestoredPartition?> planOf) =>
            new(new RestoreContext(node, replicas, status, logger), partition, read, planOf, cancellation);
    }

    /// <summary>A listing may lack the latest objects. So a new gap counts only if later listings show it, too.</summary>
    private RestoredPartition Complete(RestoredPartition outline, IObjectStore store, PartitionId from, CancellationToken cancellation)
    {
        for (int listing = 1; ; listing++)
        {
            RestoredPartition filled = outline.CompleteOutline(store, from, cancellation);
            if (!filled.HasNewGaps || listing == ListingsMax) return filled;
            replicas.Pause(PauseBetweenListings, cancellation);
        }
    }

    private IObjectStore GetOrOpenStore(string location) =>
        _stores.GetOrAdd(location, _ => new(() => StoreLocation.Open(location))).Value;

    private RestoredPartition? OutlineOf(TopicPartition partition)
    {
        RestoreSource? source = node.Metadata.Image.Topics.GetValueOrDefault(partition.Topic)?.RestoreSource;
        string? outline = source?.Partitions.ElementAtOrDefault(partition.Partition);
        return outline is null ? null : RestoredPartition.ReadOutline(outline);
    }
}
