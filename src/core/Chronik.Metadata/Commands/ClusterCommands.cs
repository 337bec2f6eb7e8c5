using Chronik.Model;

namespace Chronik.Metadata;

/// <summary>Decides on the commands for the whole cluster: its id, its feature level, and producer ids.</summary>
internal static class ClusterCommands
{
    public static ItemResult Form(Draft draft, FormCluster form)
    {
        string current = draft.Image.ClusterId;
        if (form.ClusterId.Length == 0) return new ItemResult(KafkaError.InvalidRequest, "The cluster id is empty.");
        if (current.Length > 0 && current != form.ClusterId)
            return new ItemResult(KafkaError.InconsistentClusterId, $"The cluster id is {current}, not {form.ClusterId}.");
        if (current.Length == 0) draft.Add(new ClusterFormed(form.ClusterId));
        return new ItemResult(KafkaError.None, null);
    }

    /// <summary>
    /// All registered brokers must support the level, also those that are down: they have to read the new records when they return.
    /// </summary>
    public static ItemResult ChangeLevel(Draft draft, ChangeLevel change)
    {
        int current = draft.Image.Level;
        if (change.Level < FeatureLevel.Oldest || change.Level > FeatureLevel.Newest)
            return Invalid($"The controller speaks {ProtocolVersions.Current}.");
        if (change.Level < current)
            return Invalid($"The cluster is at {current}, and brokers of a lower level cannot read its data.");
        List<string> lacking =
        [
            .. draft.Image.Brokers.Values
                .Where(broker => !broker.Protocol.Includes(change.Level))
                .OrderBy(broker => broker.Id.Value)
                .Select(broker => $"broker {broker.Id} speaks {broker.Protocol}"),
        ];
        if (lacking.Count > 0) return Invalid($"Not every registered broker speaks it: {string.Join(", ", lacking)}.");
        if (change.Level > current) draft.Add(new LevelChanged(change.Level));
        return new ItemResult(KafkaError.None, null);

        ItemResult Invalid(string reason) => new(
            KafkaError.InvalidUpdateVersion, $"Invalid update version {change.Level} for feature {FeatureLevel.Name}. {reason}");
    }

    /// <summary>
    /// Records the level of the controller's data directory, if the log has a lower one. That happens in a new cluster, and when the nodes
    /// have migrated their directories. Returns a note for the operator, or null.
    /// </summary>
    public static string? AdoptLevel(Draft draft, int level)
    {
        int current = draft.Image.Level;
        if (current >= level) return null;
        draft.Add(new LevelChanged(level));
        OperatorNotes notes = new();
        if (current <= OldSchedules.Level) OldSchedules.KeepIdScope(draft, notes);
        return notes.Text;
    }

    public static ProducerIdsResult AllocateProducerIds(Draft draft, AllocateProducerIds allocate)
    {
        long first = draft.Image.NextProducerId;
        if (allocate.Count < 1 || allocate.Count > long.MaxValue - first)
        {
            string message = $"Cannot allocate {allocate.Count} producer ids from {first}.";
            return new ProducerIdsResult(KafkaError.InvalidRequest, message, First: -1, Count: 0);
        }

        draft.Add(new ProducerIdsAllocated(first + allocate.Count));
        return new ProducerIdsResult(KafkaError.None, null, first, allocate.Count);
    }
}
