using Chronik.Broker.Controller;
using Chronik.Broker.Partitions;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.ObjectStore;

namespace Chronik.Broker.Remote;

/// <summary>
/// Restores a cluster that has lost its disks: makes this new cluster the owner of the store, and creates the topics. The partitions'
/// leaders then restore the records. A second call continues the same plan.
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
    public Task<RestorePlan> RestoreAsync(bool validateOnly) => Task.Run(() => Restore(validateOnly));

    /// <summary>As <see cref="RestoreAsync"/>, but the store blocks the caller's thread.</summary>
    internal async Task<RestorePlan> Restore(bool validateOnly)
    {
        if (_options is null) throw new ObjectStoreException("this node has no object store: set chronik.remote.store");
        IObjectStore store = _options.Store;
        string self = _metadata.Image.ClusterId;
        int latest = StoreKeys.LatestOwner(store, default);
        string key = StoreKeys.Owner(latest);
        if (latest == 0 || store.Read(key, default) is not { } bytes)
            throw new ObjectStoreException($"{store.Name} is empty: there is nothing to restore");
        StoredOwner owner = StoredJson.ReadOwner(key, bytes);
        bool isOurs = owner.ClusterId == self;
        if (isOurs && owner.Restores is null)
            throw new ObjectStoreException($"{store.Name} has belonged to this cluster from the beginning: there is nothing to restore");
        RestorePlan plan = isOurs ? owner.Restores! : RestorePlan.Make(store, latest, default);
        await SubmitAsync(plan, validateOnly: true).ConfigureAwait(false);
        if (validateOnly) return plan;
        if (!isOurs)
        {
            StoredOwner next = new() { ClusterId = self, Restores = plan };
            if (!store.TryCreate(StoreKeys.Owner(latest + 1), StoredJson.ToBytes(next), default))
                throw new ObjectStoreException($"another cluster has just taken {store.Name}; nothing was done");
        }

        await SubmitAsync(plan, validateOnly: false).ConfigureAwait(false);
        return plan;
    }

    private async Task SubmitAsync(RestorePlan plan, bool validateOnly)
    {
        RestoreTopics command = new(
            [
                .. plan.Topics.Select(restored => new TopicToRestore(new TopicId(restored.Topic.Id), new NewTopic
                {
                    Name = restored.Topic.Name,
                    PartitionCount = restored.Topic.Partitions,
                    ReplicationFactor = restored.Topic.ReplicationFactor,
                    Configs =
                    [
                        .. restored.Topic.Configs.Where(config => config.Key != ScheduleConfigs.ResumeAt) // It was for an earlier loss.
                            .Select(config => new KeyValuePair<string, string?>(config.Key, config.Value)),
                    ],
                })),
            ],
            plan.Epoch, plan.NextProducerId, validateOnly);
        ItemResult result = (await _submit(command, CommandTimeout).ConfigureAwait(false)).Results[0];
        if (result.Error != KafkaError.None) throw new ObjectStoreException(result.Message ?? result.Error.ToString());
    }
}
