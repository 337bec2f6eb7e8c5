using System.Globalization;
using Chronik.Broker.Partitions;
using Chronik.Broker.Transport;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.ObjectStore;

namespace Chronik.Broker.Backup;

/// <summary>The operators' commands for the backup of a running cluster, on any node. Thread-safe.</summary>
/// <remarks>Each command throws an <see cref="ObjectStoreException"/> if it is refused, or if the store does not answer.</remarks>
internal sealed class NodeBackup
{
    private readonly NodeContext _node;
    private readonly ClusterRestore _restore;

    public NodeBackup(NodeContext node, LocalPartitions partitions, NodeRpcClient peers, ClusterRestore restore)
    {
        _node = node;
        _restore = restore;
        Backups = new PartitionBackups(node, partitions);
        Replicas = new ReplicaCalls(node, Backups, peers);
        // The store's status gets its values from these functions: the backup's lag, and the controller's report on restore points.
        node.ObjectStore?.Status.MeasureLag = Backups.MeasureLag;
        node.ObjectStore?.Status.Points = () => Backups.Points.ControllerReport;
        // An excluded topic is uncopied on purpose, so only paused ones are counted.
        node.ObjectStore?.Status.CountUncopied = () => UncopiedTopics.Count(
            topic => RemoteConfigs.IsRemote(node.Metadata.Image, topic, node.Self, node.Settings));
    }

    public PartitionBackups Backups { get; }

    public IReplicaCalls Replicas { get; }

    /// <summary>The backup's status for the partitions that this node leads; null without a store.</summary>
    public BackupStatus? Status => _node.ObjectStore?.Describe();

    private IEnumerable<TopicImage> UncopiedTopics => RemoteConfigs.Uncopied(_node.Metadata.Image, _node.Self, _node.Settings);

    public static RestoredTopicAnswer Describe(RestoredTopic topic)
    {
        long records = topic.Partitions.Sum(partition => RemoteRanges.CountRecords(partition.Chosen(), partition.Begin, partition.End));
        long missing = topic.Partitions.SelectMany(partition => partition.FindGaps()).Sum(gap => gap.Last - gap.First + 1);
        return new RestoredTopicAnswer(topic.Topic.Name, topic.Partitions.Count, records, missing, topic.LatestUpload?.ToUniversalTime())
        {
            Cut = topic.Partitions.Sum(partition => partition.CutRecords ?? 0),
        };
    }

    /// <summary>
    /// Throws unless the cluster is the store's current owner. The clusters that have owned a store are numbered; returns this cluster's
    /// number. Writes nothing to the store.
    /// </summary>
    public static int RequireOwner(IObjectStore store, string clusterId, CancellationToken cancellation)
    {
        int latest = StoreKeys.LatestOwner(store, cancellation);
        StoredOwner owner = StoredOwner.Read(store, latest, cancellation) ?? throw new ObjectStoreException($"{store.Name} is empty");
        return owner.ClusterId == clusterId ? latest : throw new ObjectStoreException(StoreOwnership.RefusalOf(store, owner));
    }

    /// <summary>The status of the cluster, from those of its nodes.</summary>
    public BackupStatus? CombineStatuses(IEnumerable<BackupStatus?> nodes) =>
        BackupStatus.Aggregate(nodes, _node.Metadata.Image, UncopiedTopics);

    /// <summary>Starts to verify the backup. Returns the result, and a function for the progress until then.</summary>
    public (Task<VerifyAnswer> Result, Func<VerifyAnswer> Progress) Verify(bool readsRecords, CancellationToken cancellation)
    {
        BackupVerification verification = new(Backups, Replicas, RequireStore(), cancellation);
        Task<VerifyAnswer> result = OnOwnThread(() => verification.Run(readsRecords));
        return (result, () => verification.Progress with { Problem = _node.ObjectStore!.Status.Problem });
    }

    /// <summary>Copies all that is acknowledged now. Returns the result, and a function for the progress until then.</summary>
    public (Task<BackupAnswer> Result, Func<BackupAnswer> Progress) BackUp(CancellationToken cancellation)
    {
        ImmediateBackup backup = new(Backups, Replicas, RequireStore(), cancellation);
        return (OnOwnThread(backup.Run), () => backup.Progress);
    }

    /// <summary>Before a stop: copies the last changes of the partitions that have a replica on this node.</summary>
    /// <param name="needsPoint">True to ask for a restore point, too.</param>
    /// <returns>A text for the log about the uncopied partitions; null if there are none.</returns>
    public Task<string?> FlushNodeAsync(TimeSpan timeout, bool needsPoint) =>
        FlushAsync(new(Backups, Replicas, BarrierScope.BeforeStop), timeout, needsPoint);

    /// <summary>Copies the last records and positions of topics that are about to be deleted, for 'topic restore'.</summary>
    /// <returns>A text for the log about the uncopied partitions; null if there are none.</returns>
    public Task<string?> FlushTopicsAsync(IEnumerable<TopicReference> topics, TimeSpan timeout)
    {
        MetadataImage image = _node.Metadata.Image;
        HashSet<TopicId> ids = [.. topics.Select(IdOf)];
        return FlushAsync(new(Backups, Replicas, BarrierScope.BeforeDeletion) { Topics = ids }, timeout, needsPoint: false);

        TopicId IdOf(TopicReference topic)
        {
            if (topic.Name is not { } name) return topic.Id;
            return image.Topics.GetValueOrDefault(name)?.Id ?? TopicId.None;
        }
    }

    /// <summary>Lists the topics that 'topic restore' can bring back from the store.</summary>
    /// <param name="name">Null for all topics.</param>
    public Task<List<KeptTopicAnswer>> ListAsync(string? name, CancellationToken cancellation) =>
        OnOwnThread(() => CreateTopicRestore(cancellation).List(name));

    /// <summary>Completes when the new topic exists; its records follow.</summary>
    public async Task<RestoreAnswer> RestoreAsync(TopicRestoreRequest request, CancellationToken cancellation)
    {
        OperatorNotes notes = new();
        (RestoreTopics command, RestoredTopic topic) = await OnOwnThread(() => Plan()).ConfigureAwait(false);
        string[] lines = await _restore.SubmitAsync(command, notes).ConfigureAwait(false);
        return new RestoreAnswer(_node.Metadata.Image.ClusterId, [Describe(topic)]) { Notes = lines };

        (RestoreTopics, RestoredTopic) Plan()
        {
            try
            {
                return CreateTopicRestore(cancellation).Plan(request, notes);
            }
            catch (InvalidDataException damage)
            {
                throw new ObjectStoreException(damage.Message, damage);
            }
        }
    }

    private static Task<T> OnOwnThread<T>(Func<T> work) =>
        Task.Factory.StartNew(work, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);

    /// <summary>
    /// Waits until the store has all that the barrier asks for, and then for a restore point if one is needed. Returns a text for the log
    /// that says what is missing; null if there is nothing to report.
    /// </summary>
    private async Task<string?> FlushAsync(BackupBarrier barrier, TimeSpan timeout, bool needsPoint)
    {
        if (_node.ObjectStore is not { } store || timeout <= TimeSpan.Zero || !store.Status.IsOwner) return null;
        using CancellationTokenSource limit = CancellationTokenSource.CreateLinkedTokenSource(_node.Workers.Stopping);
        limit.CancelAfter(timeout);
        PointWait pointWait = new(Backups, Replicas, store.Options);
        try
        {
            await OnOwnThread(() => barrier.Await(store.Options.CheckInterval, () => store.Status.IsOwner, limit.Token))
                .ConfigureAwait(false);
            List<TopicPartition> leaderless = [.. barrier.Leaderless.Where(HasBacklog).Select(mark => mark.Name)];
            if (leaderless.Count > 0)
                return $"partitions with uncopied records have no leader. They are {leaderless.Count}, such as {leaderless[0]}";
            // Only the controller, which leads the metadata's log, can publish a restore point.
            bool hasController = !barrier.Leaderless.Exists(mark => mark.Id == PartitionId.Metadata);
            if (!needsPoint || !hasController || !store.Status.IsOwner) return null;
            return await OnOwnThread(() => pointWait.AwaitWhileAdvancing(limit.Token)).ConfigureAwait(false) ? null : pointWait.Obstacle;
        }
        catch (OperationCanceledException)
        {
            if (barrier.Pending.FirstOrDefault() is not { } first) return needsPoint ? pointWait.Obstacle : null;
            int pendingCount = barrier.Pending.Count;
            string seconds = store.Options.FlushTimeout.TotalSeconds.ToString("0.###", CultureInfo.InvariantCulture);
            return $"the time for copying has run out (chronik.remote.flush-timeout: {seconds} s). Partitions left: {pendingCount}, "
                + $"such as {first.Name}: {store.Status.Problem ?? first.Obstacle}";
        }
    }

    private bool HasBacklog(BarrierMark mark) => Backups.Partitions.Find(mark.Id)?.PublishedView is { Config.IsCopied: true } view
        && view.UncopiedFrom() < view.HighWatermark;

    private TopicRestore CreateTopicRestore(CancellationToken cancellation)
    {
        ObjectStoreOptions options = RequireStore();
        return new(Backups, Replicas, options, RequireOwner(options.Store, _node.Metadata.Image.ClusterId, cancellation), cancellation);
    }

    private ObjectStoreOptions RequireStore()
    {
        if (_node.ObjectStore is not { } store) throw new ObjectStoreException(ClusterRestore.NoStore);
        return store.Options with { Store = new PatientStore(store.Store, store.Options.BusyPatience) };
    }
}
