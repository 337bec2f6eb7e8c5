using System.Globalization;
using Chronik.Broker.Partitions;
using Chronik.Broker.Remote;
using Chronik.Broker.Transport;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.ObjectStore;

namespace Chronik.Broker.Backup;

/// <summary>The operators' commands for the backup of a running cluster, on any node. Thread-safe.</summary>
/// <remarks>Each throws an <see cref="ObjectStoreException"/> if it is refused, or if the store does not answer.</remarks>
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
        node.ObjectStore?.Status.Measure = Backups.Measure;
        node.ObjectStore?.Status.Points = () => Backups.Points.News;
        // A topic that says "false" itself is left out on purpose.
        node.ObjectStore?.Status.CountUncopied = () => Uncopied.Count(
            topic => topic.Configs.GetValueOrDefault(TopicConfigs.RemoteStorageEnable) != "false");
    }

    public PartitionBackups Backups { get; }

    public IReplicaCalls Replicas { get; }

    /// <summary>For the partitions that this node leads; null without a store.</summary>
    public BackupStatus? Status => _node.ObjectStore?.Describe();

    private IEnumerable<TopicImage> Uncopied => RemoteConfigs.Uncopied(_node.Metadata.Image, _node.Self, _node.Settings);

    public static RestoredTopicAnswer Describe(RestoredTopic topic)
    {
        long records = topic.Partitions.Sum(partition => RemoteRanges.CountRecords(partition.Chosen(), partition.Begin, partition.End));
        long missing = topic.Partitions.Sum(partition => RemoteRanges.CountMissing(partition.Chosen()));
        return new RestoredTopicAnswer(topic.Topic.Name, topic.Partitions.Count, records, missing, topic.LatestUpload?.ToUniversalTime())
        {
            Cut = topic.Partitions.Sum(partition => partition.CutRecords ?? 0),
        };
    }

    public static void RequireLevel(MetadataImage image, string purpose, int level = FeatureLevel.Recoverable)
    {
        if (image.Level < level) throw new ObjectStoreException($"{purpose} needs {FeatureLevel.HowToReach(level, image.Level)}");
    }

    /// <summary>Returns the cluster's number among the store's owners. It only reads.</summary>
    public static int RequireOwner(IObjectStore store, string clusterId, CancellationToken cancellation)
    {
        int latest = StoreKeys.LatestOwner(store, cancellation);
        StoredOwner owner = StoredOwner.Read(store, latest, cancellation) ?? throw new ObjectStoreException($"{store.Name} is empty");
        return owner.ClusterId == clusterId ? latest : throw new ObjectStoreException(StoreOwnership.RefusalOf(store, owner));
    }

    /// <summary>The status of the cluster, from those of its nodes.</summary>
    public BackupStatus? SumUp(IEnumerable<BackupStatus?> nodes) => BackupStatus.Of(nodes, _node.Metadata.Image, Uncopied);

    /// <summary>Returns the result, and a function for the progress until then.</summary>
    public (Task<VerifyAnswer> Result, Func<VerifyAnswer> Progress) Verify(bool readsRecords, CancellationToken cancellation)
    {
        BackupVerification verification = new(Backups, Replicas, OptionsFor("To verify the backup"), cancellation);
        Task<VerifyAnswer> result = OnOwnThread(() => verification.Run(readsRecords));
        return (result, () => verification.Progress with { Problem = _node.ObjectStore!.Status.Problem });
    }

    /// <summary>Copies all that is acknowledged now. Returns the result, and a function for the progress until then.</summary>
    public (Task<BackupAnswer> Result, Func<BackupAnswer> Progress) BackUp(CancellationToken cancellation)
    {
        ImmediateBackup backup = new(Backups, Replicas, OptionsFor("A backup on demand", FeatureLevel.Verifiable), cancellation);
        return (OnOwnThread(backup.Run), () => backup.Progress);
    }

    /// <summary>Before a stop: copies the last changes of the partitions that have a replica on this node.</summary>
    /// <param name="needsPoint">True to ask for a restore point, too.</param>
    /// <returns>A text for the log about the uncopied partitions; null if there are none.</returns>
    public Task<string?> FlushNodeAsync(TimeSpan timeout, bool needsPoint) =>
        FlushAsync(new(Backups, Replicas, BarrierScope.BeforeStop), timeout, needsPoint);

    /// <summary>Before their deletion: copies the last records of topics, so that an undo has them.</summary>
    /// <returns>A text for the log about the uncopied partitions; null if there are none.</returns>
    public Task<string?> FlushTopicsAsync(IEnumerable<TopicReference> topics, TimeSpan timeout)
    {
        MetadataImage image = _node.Metadata.Image;
        if (image.Level < FeatureLevel.Recoverable) return Task.FromResult<string?>(null); // It has no undo.
        HashSet<TopicId> ids = [.. topics.Select(IdOf)];
        return FlushAsync(new(Backups, Replicas, BarrierScope.StableRecords) { Topics = ids }, timeout, needsPoint: false);

        TopicId IdOf(TopicReference topic)
        {
            if (topic.Name is not { } name) return topic.Id;
            return image.Topics.GetValueOrDefault(name)?.Id ?? TopicId.None;
        }
    }

    /// <param name="name">Null for all topics.</param>
    public Task<List<KeptTopicAnswer>> ListAsync(string? name, CancellationToken cancellation) =>
        OnOwnThread(() => Topics(cancellation).List(name));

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
                return Topics(cancellation).Plan(request, notes);
            }
            catch (InvalidDataException damage)
            {
                throw new ObjectStoreException(damage.Message, damage);
            }
        }
    }

    private static Task<T> OnOwnThread<T>(Func<T> work) =>
        Task.Factory.StartNew(work, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);

    private async Task<string?> FlushAsync(BackupBarrier barrier, TimeSpan timeout, bool needsPoint)
    {
        if (_node.ObjectStore is not { } store || timeout <= TimeSpan.Zero || !store.Status.IsOwner) return null;
        using CancellationTokenSource limit = CancellationTokenSource.CreateLinkedTokenSource(_node.Workers.Stopping);
        limit.CancelAfter(timeout);
        PointWait point = new(Backups, Replicas, store.Options);
        try
        {
            await OnOwnThread(() => barrier.Await(store.Options.CheckInterval, () => store.Status.IsOwner, limit.Token))
                .ConfigureAwait(false);
            List<TopicPartition> left = [.. barrier.Leaderless.Where(HasBacklog).Select(mark => mark.Name)];
            if (left.Count > 0) return $"partitions with uncopied records have no leader. They are {left.Count}, such as {left[0]}";
            bool hasController = !barrier.Leaderless.Exists(mark => mark.Id == PartitionId.Metadata);
            if (!needsPoint || !hasController || !store.Status.IsOwner) return null;
            return await OnOwnThread(() => point.AwaitWhileAdvancing(limit.Token)).ConfigureAwait(false) ? null : point.Obstacle;
        }
        catch (OperationCanceledException)
        {
            if (barrier.Open.FirstOrDefault() is not { } first) return needsPoint ? point.Obstacle : null;
            string seconds = store.Options.FlushTimeout.TotalSeconds.ToString("0.###", CultureInfo.InvariantCulture);
            return $"the time for copying has run out (chronik.remote.flush-timeout: {seconds} s). Partitions left: {barrier.Open.Count}, "
                + $"such as {first.Name}: {store.Status.Problem ?? first.Obstacle}";
        }
    }

    private bool HasBacklog(BarrierMark mark) => Backups.Partitions.Find(mark.Id)?.Published is { Config.IsCopied: true } view
        && PartitionBackup.UncopiedFrom(view) < view.HighWatermark;

    private TopicRestore Topics(CancellationToken cancellation)
    {
        ObjectStoreOptions options = OptionsFor("To restore a topic");
        return new(Backups, Replicas, options, RequireOwner(options.Store, _node.Metadata.Image.ClusterId, cancellation), cancellation);
    }

    private ObjectStoreOptions OptionsFor(string purpose, int level = FeatureLevel.Recoverable)
    {
        if (_node.ObjectStore is not { } store) throw new ObjectStoreException(ClusterRestore.NoStore);
        RequireLevel(_node.Metadata.Image, purpose, level);
        return store.Options with { Store = store.Store };
    }
}
