using Chronik.Broker.Controller;
using Chronik.Broker.Partitions;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.ObjectStore;

namespace Chronik.Broker.Remote;

/// <param name="IsDry">True to change nothing, and only return the plan.</param>
/// <param name="IsForced">True to take the store even if its cluster still runs.</param>
/// <param name="From">Another store, which is only read; null for the cluster's own.</param>
internal sealed record RestoreRequest(bool IsDry = false, bool IsForced = false, string? From = null);

/// <param name="Notes">How the new cluster differs from the old one.</param>
internal sealed record RestoreResult(RestorePlan Plan, IReadOnlyList<string> Notes);

/// <summary>
/// Restores a cluster that has lost its disks: makes this new cluster the owner of the store, and creates the topics. The partitions'
/// leaders then restore the records. A second call continues the same plan. A trial does the same, but only reads the store.
/// </summary>
public sealed class ClusterRestore
{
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

    /// <summary>Starts the restore, or only returns its plan. Completes when the topics exist; their records follow.</summary>
    /// <exception cref="ObjectStoreException">The restore was refused, or the store does not answer.</exception>
    /// <exception cref="TimeoutException">There is no controller, or it did not answer.</exception>
    public async Task<RestorePlan> RestoreAsync(bool validateOnly) =>
        (await RestoreAsync(new RestoreRequest(IsDry: validateOnly)).ConfigureAwait(false)).Plan;

    /// <inheritdoc cref="RestoreAsync(bool)"/>
    internal Task<RestoreResult> RestoreAsync(RestoreRequest request) => Task.Run(() => Restore(request));

    /// <summary>As <see cref="RestoreAsync(RestoreRequest)"/>, but the store blocks the caller's thread.</summary>
    internal Task<RestoreResult> Restore(RestoreRequest request) =>
        request.From is { } location ? TryFromAsync(location, request.IsDry) : TakeStoreAsync(request);

    private static (int Number, StoredOwner Owner) ReadOwner(IObjectStore store)
    {
        int latest = StoreKeys.LatestOwner(store, default);
        string key = StoreKeys.Owner(latest);
        return latest > 0 && store.Read(key, default) is { } bytes
            ? (latest, StoredJson.ReadOwner(key, bytes))
            : throw new ObjectStoreException($"{store.Name} is empty: there is nothing to restore");
    }

    /// <summary>A cluster below level 6 has not stored its default retention. That of the new cluster could delete the last copy.</summary>
    private static bool HasUnknownRetention(RestorePlan plan, RestoredTopic topic) =>
        plan.Settings is null && topic.LatestUpload is not null && !TopicNames.IsInternal(topic.Topic.Name)
        && !topic.Topic.Configs.ContainsKey(TopicConfigs.RetentionMs);

    private static TopicToRestore ToRestore(RestorePlan plan, RestoredTopic restored, string? from)
    {
        StoredTopic topic = restored.Topic;
        List<KeyValuePair<string, string?>> configs =
        [
            .. topic.Configs.Where(config => config.Key != ScheduleConfigs.ResumeAt) // It was for an earlier loss.
                .Select(config => new KeyValuePair<string, string?>(config.Key, config.Value)),
        ];
        if (HasUnknownRetention(plan, restored)) configs.Add(new(TopicConfigs.RetentionMs, "-1"));
        NewTopic again = new()
        {
            Name = topic.Name,
            PartitionCount = topic.Partitions,
            ReplicationFactor = topic.ReplicationFactor,
            Configs = configs,
        };
        RestoredOffsets[] offsets = [.. restored.Partitions.Select(one => new RestoredOffsets(one.Begin.Value, one.End.Value))];
        return new TopicToRestore(new TopicId(topic.Id), again) { Source = from is null ? null : new RestoreSource(from, offsets) };
    }

    private async Task<RestoreResult> TryFromAsync(string location, bool isDry)
    {
        // First, so that a request cannot make a cluster in use contact any address.
        if (!_metadata.Image.HasRestoreSources) RequireUnused();
        if (StoreLocation.Refusal(location) is { } refusal) throw new ObjectStoreException($"the store {location} {refusal}");
        using IObjectStore store = StoreLocation.Open(location);
        RestorePlan plan = RestorePlan.Make(store, ReadOwner(store).Number, default);
        return await SubmitAsync(plan, location, isDry).ConfigureAwait(false);
    }

    private async Task<RestoreResult> TakeStoreAsync(RestoreRequest request)
    {
        if (_options is null) throw new ObjectStoreException("this node has no object store: set chronik.remote.store");
        IObjectStore store = _options.Store;
        string self = _metadata.Image.ClusterId;
        (int latest, StoredOwner owner) = ReadOwner(store);
        bool isOurs = owner.ClusterId == self;
        if (isOurs && owner.Restores is null)
            throw new ObjectStoreException($"{store.Name} has belonged to this cluster from the beginning: there is nothing to restore");
        // Before the plan, because the old cluster may copy its last records meanwhile.
        if (!isOurs && !request.IsDry && !request.IsForced) await RequireStoppedAsync(_options, latest, owner).ConfigureAwait(false);
        RestorePlan plan = isOurs ? owner.Restores! : RestorePlan.Make(store, latest, default);
        RestoreResult checkedOnly = await SubmitAsync(plan, from: null, validateOnly: true).ConfigureAwait(false);
        if (request.IsDry) return checkedOnly;
        if (!isOurs)
        {
            StoredOwner next = new() { Format = StoredJson.FormatOf(plan.Settings), ClusterId = self, Restores = plan };
            if (!store.TryCreate(StoreKeys.Owner(latest + 1), StoredJson.ToBytes(next), default))
                throw new ObjectStoreException($"another cluster has just taken {store.Name}; nothing was done");
        }

        return await SubmitAsync(plan, from: null, validateOnly: false).ConfigureAwait(false);
    }

    private void RequireUnused()
    {
        if (RestoreCommands.RefuseTopics(_metadata.Image) is { } inUse) throw new ObjectStoreException(inUse);
    }

    private async Task RequireStoppedAsync(ObjectStoreOptions options, int number, StoredOwner owner)
    {
        RequireUnused(); // This refusal need not wait.
        if (!await SignsOfLife.AppearAsync(options.Store, number, TimeProvider.System, options.SignInterval).ConfigureAwait(false)) return;
        throw new ObjectStoreException(
            $"cluster {owner.ClusterId} still runs, and uses {options.Store.Name}; nothing was done. To try its backup, run 'chronik "
            + "cluster restore --from STORE', which only reads. To replace that cluster, stop it first, or add --force.");
    }

    private async Task<RestoreResult> SubmitAsync(RestorePlan plan, string? from, bool validateOnly)
    {
        RestoreTopics command =
            new([.. plan.Topics.Select(topic => ToRestore(plan, topic, from))], plan.Epoch, plan.NextProducerId, validateOnly)
            {
                Settings = plan.Settings is { } stored ? new SettingsToRestore(stored.Records, stored.TopicDefaults) : null,
            };
        ItemResult result = (await _submit(command, CommandTimeout).ConfigureAwait(false)).Results[0];
        if (result.Error != KafkaError.None) throw new ObjectStoreException(result.Message ?? result.Error.ToString());
        RestoreNotes notes = new();
        foreach (RestoredTopic topic in plan.Topics.Where(topic => HasUnknownRetention(plan, topic)))
            notes.Add($"{TopicConfigs.RetentionMs}=-1 is set, because the old cluster's default is unknown", topic.Topic.Name);
        if (plan.Settings is null) notes.Add("The store of a cluster below level 6 lacks", "settings, users, ACLs and quotas");
        return new RestoreResult(plan, $"{result.Message}\n{notes.Text}".Split('\n', StringSplitOptions.RemoveEmptyEntries));
    }
}
