using Chronik.Broker.Controller;
using Chronik.Broker.Partitions;
using Chronik.Broker.Threads;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.ObjectStore;

namespace Chronik.Broker.Backup;

/// <param name="IsDry">True to change nothing, and only return the plan.</param>
/// <param name="IsForced">True to take the store even if its cluster still runs.</param>
/// <param name="From">Another store, which is only read; null for the cluster's own.</param>
/// <param name="Target">Null if the operator has chosen none: see <see cref="RestoreChoice"/>.</param>
internal sealed record RestoreRequest(bool IsDry = false, bool IsForced = false, string? From = null, RestoreTarget? Target = null);

/// <param name="Notes">How the new cluster differs from the old one.</param>
internal sealed record RestoreResult(RestorePlan Plan, IReadOnlyList<string> Notes)
{
    public long BytesPerBroker { get; init; }

    public RestoreResult With(string note) => this with { Notes = [.. Notes, note] };

    public RestoreAnswer ToAnswer() => new(Plan.ClusterId, [.. Plan.Topics.Select(NodeBackup.Describe)])
    {
        Notes = Notes,
        RestoredTo = Plan.RestoredTo,
        IsExact = Plan.IsExact,
        BytesPerBroker = BytesPerBroker,
    };
}

/// <summary>
/// Restores a cluster that has lost its disks: makes this new cluster the owner of the store, and creates the topics. The partitions'
/// leaders then restore the records. A second call continues the same plan. A trial does the same, but only reads the store.
/// </summary>
/// <remarks>
/// A trial is a restore with --from. The clusters that have owned a store are numbered, and each has an owner object there. To take the
/// store is to write the next owner object, which also holds the restore's plan (<c>Restores</c>).
/// </remarks>
internal sealed class ClusterRestore
{
    internal const string NoStore = "this node has no object store: set chronik.remote.store";

    private const string RepeatedTrial =
        "This cluster only continues its earlier trial, and lacks records that were copied since. For a new trial, use an empty broker.";

    private const string RepeatedRestore =
        "This cluster has begun this restore before. The command only completes it, and changes no partition that is restored.";

    private static readonly TimeSpan CommandTimeout = TimeSpan.FromSeconds(30);

    private readonly ObjectStoreOptions? _options;
    private readonly PublishedMetadata _metadata;
    private readonly Func<MetadataCommand, TimeSpan, Task<CommandDone>> _submit;

    /// <param name="options">The object store.</param>
    /// <param name="metadata">The new cluster's metadata.</param>
    /// <param name="submit">Sends a command to the controller.</param>
    internal ClusterRestore(
        ObjectStoreOptions? options, PublishedMetadata metadata, Func<MetadataCommand, TimeSpan, Task<CommandDone>> submit)
    {
        _options = options;
        _metadata = metadata;
        _submit = submit;
    }

    /// <summary>The cluster that this node has taken over; null if there is none.</summary>
    internal string? Predecessor { get; init; }

    /// <summary>Must be set if there is a <see cref="Predecessor"/>.</summary>
    internal SurvivorLogs? Logs { get; init; }

    /// <summary>Stopping these threads cancels a restore and waits for its end, so that a stopped node never takes the store.</summary>
    internal WorkerThreads? Workers { get; init; }

    /// <summary>The room on this node's disk beyond its reserve; null if that is unknown.</summary>
    internal Func<long?> FreeBytes { get; init; } = () => null;

    private CancellationToken Stopping => Workers?.Stopping ?? CancellationToken.None;

    /// <summary>Starts the restore, or only returns its plan. Completes when the topics exist; their records follow.</summary>
    /// <exception cref="ObjectStoreException">The restore was refused, or the store does not answer.</exception>
    /// <exception cref="TimeoutException">There is no controller, or it did not answer.</exception>
    public async Task<RestorePlan> RestoreAsync(bool validateOnly) =>
        (await RestoreAsync(new RestoreRequest(IsDry: validateOnly)).ConfigureAwait(false)).Plan;

    /// <inheritdoc cref="RestoreAsync(bool)"/>
    internal Task<RestoreResult> RestoreAsync(RestoreRequest request)
    {
        Task<RestoreResult> restore = Task.Run(() => Restore(request));
        Workers?.Track("chronik-cluster-restore", restore);
        return restore;
    }

    /// <summary>As <see cref="RestoreAsync(RestoreRequest)"/>, but requests to the store block the caller's thread.</summary>
    internal Task<RestoreResult> Restore(RestoreRequest request) =>
        request.From is { } location ? RunTrialAsync(location, request) : TakeStoreAsync(request);

    /// <summary>
    /// True if the topic used the default retention of a cluster below level 6, which did not store its defaults. The new cluster's default
    /// could delete the only copy of the records.
    /// </summary>
    private static bool HasUnknownRetention(RestorePlan plan, RestoredTopic topic) =>
        plan.Settings is null && topic.LatestUpload is not null && !TopicNames.IsInternal(topic.Topic.Name)
        && !topic.Topic.Configs.ContainsKey(TopicConfigs.RetentionMs);

    /// <param name="id">The id in this cluster.</param>
    internal static TopicToRestore ToRestore(TopicId id, StoredTopic topic) => new(id, new NewTopic
    {
        Name = topic.Name,
        PartitionCount = topic.Partitions,
        ReplicationFactor = topic.ReplicationFactor,
        HasDefaultFactor = !topic.IsFactorChosen && topic.ReplicationFactor < ReplicationFactors.Safe,
        Configs =
        [
            .. topic.Configs.Where(config => config.Key != ScheduleConfigs.ResumeAt) // That config was set for an earlier recovery.
                .Select(config => new KeyValuePair<string, string?>(config.Key, config.Value)),
        ],
    });

    /// <param name="store">Null for this cluster's own.</param>
    internal static RestoreSource SourceOf(RestoredTopic topic, string? store) =>
        new(store, new TopicId(topic.Topic.Id), [.. topic.Partitions.Select(partition => partition.ToOutline())]);

    /// <summary>Returns the lines that say how the topics differ from the old ones.</summary>
    /// <exception cref="ObjectStoreException">The controller has refused.</exception>
    internal async Task<string[]> SubmitAsync(RestoreTopics command, OperatorNotes notes)
    {
        Task<CommandDone> done = _submit(command, CommandTimeout);
        done.Abandon(); // A stop does not wait for the controller.
        ItemResult result = (await done.WaitAsync(Stopping).ConfigureAwait(false)).Results[0];
        if (result.Error != KafkaError.None) throw new ObjectStoreException(result.Message ?? result.Error.ToString());
        return $"{result.Message}\n{notes.Text}".Split('\n', StringSplitOptions.RemoveEmptyEntries);
    }

    private static TopicToRestore ToRestore(RestorePlan plan, RestoredTopic restored, string? from)
    {
        SortedDictionary<string, string> configs = new(restored.Topic.Configs, StringComparer.Ordinal);
        if (HasUnknownRetention(plan, restored)) configs[TopicConfigs.RetentionMs] = "-1";
        TopicToRestore topic = ToRestore(new TopicId(restored.Topic.Id), restored.Topic with { Configs = configs });
        return topic with { Source = from is null ? null : SourceOf(restored, from) };
    }

    private async Task<RestoreResult> RunTrialAsync(string location, RestoreRequest request)
    {
        // This check comes before the store is opened, so that a request cannot make a cluster in use contact an arbitrary address.
        bool isRepeated = _metadata.Image.HasRestoreSources;
        if (!isRepeated) RequireUnused();
        if (StoreLocation.Refusal(location) is { } refusal)
            throw new ObjectStoreException($"the store {StoreLocation.WithoutSecrets(location)} {refusal}");
        using IObjectStore opened = StoreLocation.Open(location);
        using PatientStore store = new(opened, _options?.BusyPatience ?? PatientStore.UsualPatience);
        RestorePlanner planner = new(store, LastOwner.ReadFrom(store, Stopping).Number, ConcurrentRequests.Usual, Stopping);
        RestorePlan plan = isRepeated ? planner.PlanRestore(request.Target ?? RestoreTarget.Point) : Plan(planner, request);
        RestoreResult result = await SubmitAsync(plan, location, request.IsDry).ConfigureAwait(false);
        return isRepeated ? result.With(RepeatedTrial) : result;
    }

    private async Task<RestoreResult> TakeStoreAsync(RestoreRequest request)
    {
        if (_options is null) throw new ObjectStoreException(NoStore);
        string ownClusterId = _metadata.Image.ClusterId;
        using PatientStore store = new(_options.Store, _options.BusyPatience);
        LastOwner last = LastOwner.ReadFrom(store, Stopping);
        bool isOurs = last.Owner.ClusterId == ownClusterId;
        // A cluster that finds newer records than its own closes the store, with an object that takes the next owner number.
        bool isClosed = last.Next > last.Number + 1;
        if (isOurs && isClosed)
            throw new ObjectStoreException($"{last.Store.Name} has newer records than this cluster: restore it into a new cluster");
        if (isOurs && last.Owner.Restores is null)
            throw new ObjectStoreException(
                $"{last.Store.Name} has belonged to this cluster from the beginning: there is nothing to restore");
        if (isOurs && last.Owner.Restores!.IsTakeOver) return TakeOverResult(last.Owner.Restores.ClusterId, "has");
        if (last.Owner.ClusterId == Predecessor) return await FollowTakeOverAsync(request, last).ConfigureAwait(false);
        if (isOurs && request.Target == RestoreTarget.Latest && last.Owner.Restores!.RestoredTo is not null)
            throw new ObjectStoreException($"this cluster is restored to a restore point, so --latest is too late. {PlanNotes.CutAdvice}");
        if (isOurs && request.Target == RestoreTarget.Exact && !last.Owner.Restores!.IsExact)
            throw new ObjectStoreException("this cluster has begun its restore without --exact, so that option is too late");
        if (!isOurs)
        {
            if (!request.IsDry) RequireUnused(); // First, because the next check takes several heartbeats.

            // Before the plan, because the old cluster may copy its last records meanwhile.
            await RequireOwnerStoppedAsync(request, last).ConfigureAwait(false);
        }

        RestorePlan plan = isOurs
            ? last.Owner.Restores!
            : WithLocalParts(Plan(new RestorePlanner(last.Store, last.Number, _options.Transfers, Stopping), request));
        RestoreResult dryRun = await SubmitAsync(plan, from: null, validateOnly: true).ConfigureAwait(false);
        if (request.IsDry) return isOurs ? dryRun.With(RepeatedRestore) : dryRun;
        if (!isOurs) last.Replace(ownClusterId, plan, Stopping);

        // The cluster may be lost again before its controller has published a restore point, so the first point is written here. The
        // restore's command raises NextProducerId, so a lower value shows that the command has not been applied yet.
        bool needsFirstPoint = _metadata.Image.NextProducerId < plan.NextProducerId;
        if (needsFirstPoint) RestorePoint.InitialFor(plan).Write(last.Store, isOurs ? last.Number : last.Next, Stopping);
        RestoreResult result = await SubmitAsync(plan, from: null, validateOnly: false).ConfigureAwait(false);
        return isOurs ? result.With(RepeatedRestore) : result;
    }

    private static RestorePlan Plan(RestorePlanner planner, RestoreRequest request)
    {
        RestorePlan plan = planner.PlanRestore(request.Target ?? RestoreTarget.Point);
        if (request.Target is null) RestoreChoice.RequireNeedless(plan);
        return plan;
    }

    private static RestorePlan WithLocalParts(RestorePlan plan) =>
        plan.MapPartitions((topic, partition) => LocalPart.Choose(topic, partition, plan.Settings?.TopicDefaults));

    /// <summary>The surviving node has the topics, so only the store changes its owner.</summary>
    private async Task<RestoreResult> FollowTakeOverAsync(RestoreRequest request, LastOwner last)
    {
        await RequireOwnerStoppedAsync(request, last).ConfigureAwait(false);
        if (!Logs!.AreLoaded)
        {
            throw new ObjectStoreException(
                $"this node is still starting its partitions, such as those of {Logs.StartingTopic ?? "the metadata"}; "
                + "nothing was done. Try again. If this lasts, look whether the disk is full.");
        }

        if (!request.IsDry) last.ReplaceAfterTakeOver(_metadata.Image.ClusterId, Logs, _options!.Transfers, Stopping);
        return TakeOverResult(last.Owner.ClusterId, request.IsDry ? "would get" : "has");
    }

    private static RestoreResult TakeOverResult(string oldCluster, string verb) => new(
        new RestorePlan { ClusterId = oldCluster, Epoch = 0, NextProducerId = 0, Topics = [] },
        [$"This cluster has taken over {oldCluster}, and {verb} its store. Nothing is restored: the brokers have the topics."]);

    private void RequireUnused()
    {
        if (RestoreCommands.RefuseTopics(_metadata.Image) is { } inUse) throw new ObjectStoreException(inUse);
    }

    private async Task RequireOwnerStoppedAsync(RestoreRequest request, LastOwner last)
    {
        if (request.IsDry || request.IsForced) return;
        TimeSpan interval = _options!.HeartbeatInterval;
        Task<bool> runs = StoreHeartbeat.IsOwnerAliveAsync(last.Store, last.Number, TimeProvider.System, interval, Stopping);
        if (!await runs.ConfigureAwait(false)) return;
        throw new ObjectStoreException(
            $"cluster {last.Owner.ClusterId} still runs, and uses {last.Store.Name}; nothing was done. To try its backup, run 'chronik "
            + "cluster restore --from STORE', which only reads. To replace that cluster, stop it first, or add --force.");
    }

    private async Task<RestoreResult> SubmitAsync(RestorePlan plan, string? from, bool validateOnly)
    {
        RestoreTopics command =
            new([.. plan.Topics.Select(topic => ToRestore(plan, topic, from))], plan.Epoch, plan.NextProducerId, validateOnly)
            {
                Settings = plan.Settings is { } stored ? new SettingsToRestore(stored.Records, stored.TopicDefaults) : null,
            };
        OperatorNotes notes = new();
        foreach (RestoredTopic topic in plan.Topics.Where(topic => HasUnknownRetention(plan, topic)))
            notes.Add($"{TopicConfigs.RetentionMs}=-1 is set, because the old cluster's default is unknown", topic.Topic.Name);
        foreach (RestoredTopic topic in plan.Topics)
        {
            notes.AddGaps(topic, knowsDeletions: plan.Settings is not null);
            notes.AddPointCuts(topic);
            notes.AddWaitingSchedule(topic);
        }

        foreach (string partition in plan.LeftOut ?? [])
            notes.Add("Transactions may be torn, and groups and schedules may skip work, because the restore point leaves out", partition);
        if (plan.MayHavePositionsAhead)
            notes.Add("A position in a topic may be ahead of its output", "the restore point is from below level 8, or from a restore");
        if (plan.Settings is null) notes.Add("The store of a cluster below level 6 lacks", "settings, users, ACLs and quotas");
        long bytes = BytesPerBroker(plan);
        if (_metadata.Image.NextProducerId < plan.NextProducerId) notes.AddLackOfRoom(bytes, FreeBytes()); // Not for a repetition.
        return new RestoreResult(plan, await SubmitAsync(command, notes).ConfigureAwait(false)) { BytesPerBroker = bytes };
    }

    /// <summary>The disk space that a broker needs, if the replicas are spread evenly.</summary>
    private long BytesPerBroker(RestorePlan plan)
    {
        int brokers = Math.Max(1, _metadata.Image.Brokers.Count);
        return plan.Topics.Sum(BytesOfReplicas) / brokers;

        long BytesOfReplicas(RestoredTopic topic) =>
            topic.Partitions.Sum(partition => partition.LocalBytes) * Math.Min(topic.Topic.ReplicationFactor, brokers);
    }
}
