using Chronik.Model;

namespace Chronik.Metadata;

/// <summary>Decides on <see cref="RestoreTopics"/>: creates topics whose records are in an object store.</summary>
/// <remarks>
/// A topic's <see cref="TopicToRestore.Source"/> tells the three kinds apart:
/// - No source: a lost cluster is restored from its own store, with its topic ids, settings, users, ACLs and quotas.
/// - A source with a store: a trial, which does the same from the store of another cluster.
/// - A source without a store: an undo, which creates one topic from the objects of another topic of this cluster.
/// </remarks>
internal static class RestoreCommands
{
    /// <summary>After a refusal, the caller must drop the records of the draft.</summary>
    public static ItemResult Restore(Draft draft, RestoreTopics restore)
    {
        // A repeated command does nothing. One topic proves the repetition, because all are restored together.
        if (draft.Image.Topics.Values.Any(topic => WasCreatedBy(restore, topic))) return new ItemResult(KafkaError.None, null);
        bool isUndo = restore.Topics is [{ Source: { Store: null } }];
        if (!isUndo && RefuseTopics(draft.Image) is { } message) return new ItemResult(KafkaError.InvalidRequest, message);

        if (draft.Image.NextProducerId < restore.NextProducerId) draft.Add(new ProducerIdsAllocated(restore.NextProducerId));
        OperatorNotes notes = new();
        if (RestoreSettings(draft, restore.Settings?.Records ?? [], notes) is { } damage)
            return new ItemResult(KafkaError.InvalidRequest, $"The settings cannot be restored: {damage}.");
        IReadOnlyDictionary<string, string> oldDefaults = restore.Settings?.TopicDefaults ?? MetadataImage.NoConfigs;
        List<KeyValuePair<string, string>> differingDefaults =
            [.. oldDefaults.Where(old => TopicConfigs.Find(old.Key) is not null && old.Value != ConfigCommands.DefaultOf(draft, old.Key))];
        int brokers = Math.Max(1, ReplicationFactors.UsableBrokers(draft.Image));
        TopicChangeKind kind = isUndo ? TopicChangeKind.Undo : TopicChangeKind.Restore;
        foreach (TopicToRestore wanted in restore.Topics)
        {
            NewTopic topic = AdaptTopic(draft, wanted, brokers, differingDefaults, notes);
            TopicResult created = TopicCommands.CreateOne(draft, kind, topic, () => wanted.Id);
            if (created.Error != KafkaError.None)
                return new ItemResult(created.Error, $"The topic {topic.Name} cannot be restored: {created.Message}");
            draft.Add(new TopicRestored(wanted.Id, restore.Epoch, topic.PartitionCount) { Source = wanted.Source });

            // If the factor had to be lowered, record the old one: the balancer adds the replicas when there are enough brokers.
            int factor = wanted.Topic.ReplicationFactor;
            bool needsOldFactor =
                topic.ReplicationFactor < factor && !ReplicationFactors.GrowsBeyond(topic.Name, factor, !topic.HasDefaultFactor);
            if (needsOldFactor) draft.Add(new FactorWanted(wanted.Id, factor));
        }

        // Only a backup from below level 6 has no settings.
        if (!isUndo && restore.Settings is null) OldSchedules.KeepIdScope(draft, notes);
        return new ItemResult(KafkaError.None, notes.Text);
    }

    /// <summary>Why a cluster cannot restore another one; null if it can.</summary>
    public static string? RefuseTopics(MetadataImage image) => image.Topics.Keys.Min(StringComparer.Ordinal) is { } topic
        ? $"This cluster has the topic {topic}. Topics can be restored only to a new cluster without topics. Keep clients away until "
            + "then, because they create topics."
        : null;

    /// <summary>
    /// True if this restore has created the topic. A trial is recognized by its store, because its epoch may differ when it is repeated.
    /// </summary>
    private static bool WasCreatedBy(RestoreTopics restore, TopicImage topic)
    {
        RestoreSource? source = restore.Topics is [{ } first, ..] ? first.Source : null;
        if (source?.Store is { } trialStore) return topic.RestoreSource?.Store == trialStore;
        bool isUndo = source is not null && restore.Topics.Count == 1;
        if (isUndo) return topic.Id == restore.Topics[0].Id;
        return topic.RestoreSource is null && topic.RestoredEpoch == restore.Epoch;
    }

    /// <summary>The new cluster's own values win. Otherwise an old password could lock out the operator who restores.</summary>
    /// <returns>Why a record cannot be used; null if all can.</returns>
    private static string? RestoreSettings(Draft draft, IReadOnlyList<byte[]> records, OperatorNotes notes)
    {
        MetadataImage newCluster = draft.Image;
        HashSet<string> users = [.. newCluster.Security.Credentials.Keys.Select(user => user.Name)];
        try
        {
            foreach (MetadataRecord record in records.Select(bytes => MetadataRecordCodec.Read(bytes)))
            {
                if (!MetadataBackup.Includes(record)) return $"{record.GetType().Name} is no part of a backup";
                if (NameIfAlreadySet(record) is { } name) notes.Add("The new cluster keeps its own value", name);
                else if (record is not AclAdded acl || !newCluster.Security.Acls.Contains(acl.Rule)) draft.Add(record);
            }

            return null;
        }
        catch (MetadataFormatException damage)
        {
            return damage.Message;
        }

        string? NameIfAlreadySet(MetadataRecord record) => record switch
        {
            ScramChanged { User.Name: var user } when users.Contains(user) => $"the password of {user}",
            ConfigChanged config when newCluster.ConfigsOf(config.Resource).ContainsKey(config.Key) =>
                $"{config.Key} of {config.Resource}",
            QuotaChanged quota when newCluster.Security.LimitOf(quota.Entity, quota.Key) is not null => $"a quota {quota.Key}",
            _ => null,
        };
    }

    /// <summary>
    /// Makes a topic behave as in the old cluster, as far as the new one can. Old defaults that differ from the new ones become the topic's
    /// own configs. Otherwise a shorter default retention, for example, would delete restored records.
    /// </summary>
    private static NewTopic AdaptTopic(
        Draft draft, TopicToRestore wanted, int brokers, List<KeyValuePair<string, string>> differingDefaults, OperatorNotes notes)
    {
        NewTopic topic = wanted.Topic;
        List<KeyValuePair<string, string?>> configs = [];
        foreach ((string key, string? value) in topic.Configs)
        {
            if (WhyDropped(draft, wanted, key, value) is { } cause) notes.Add($"{key}={value} is dropped, because {cause}", topic.Name);
            else configs.Add(new(key, value));
        }

        foreach ((string key, string oldDefault) in differingDefaults.Where(old => !configs.Exists(config => config.Key == old.Key)))
        {
            if (key == TopicConfigs.RemoteStorageEnable && !NeedsCopy(draft, topic, oldDefault)) continue;
            string value = key == TopicConfigs.RetentionMs && OutlastedRetention(topic, oldDefault) ? "-1" : oldDefault;
            configs.Add(new(key, value));
            notes.Add($"{key}={value} is set, because the new cluster has another default", topic.Name);
        }

        if (topic.ReplicationFactor > brokers) notes.Add($"The replication factor is lowered to {brokers}", topic.Name);
        return topic with { Configs = configs, ReplicationFactor = Math.Min(topic.ReplicationFactor, brokers) };
    }

    /// <summary>True if the old retention has spared jobs, keys or open letters, which it would not as the topic's own.</summary>
    private static bool OutlastedRetention(NewTopic topic, string oldDefault) =>
        oldDefault == TopicConfigs.Find(TopicConfigs.RetentionMs)!.Default
        || topic.Configs.Any(config => config is { Key: DeadLetterConfigs.Consent, Value: "true" });

    /// <summary>
    /// True if the old default of remote.storage.enable must be set, to keep the topic in the backup. An old default of false is not set,
    /// so that the new default can add the topic to the backup.
    /// </summary>
    private static bool NeedsCopy(Draft draft, NewTopic topic, string oldDefault) =>
        oldDefault == "true" && draft.Context.Settings.HasObjectStore && !TopicNames.IsInternal(topic.Name);

    /// <summary>Why the restored topic cannot keep one of its configs; null if it can.</summary>
    private static string? WhyDropped(Draft draft, TopicToRestore wanted, string key, string? value)
    {
        if (ConfigCommands.RefuseDataCenter(draft, key, value ?? "") is not null) return "no broker is in this data centre";
        // Only a trial drops remote.storage.enable. A real restore must keep it, or the cluster would stop backing up the topic.
        bool lacksStore = wanted.Source is not null && !draft.Context.Settings.HasObjectStore;
        return lacksStore && key == TopicConfigs.RemoteStorageEnable && value == "true" ? "the new cluster has no object store" : null;
    }
}
