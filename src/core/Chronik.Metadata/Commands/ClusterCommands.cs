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
        OperatorNotes notes = new();
        // From this level on, a scheduled record's id applies to the whole topic. Existing schedules keep their ids per partition.
        if (current < FeatureLevel.Recoverable) OldSchedules.KeepIdScope(draft, draft.Image.Topics.Values, notes);
        return new ItemResult(KafkaError.None, notes.Text);

        ItemResult Invalid(string reason) => new(
            KafkaError.InvalidUpdateVersion, $"Invalid update version {change.Level} for feature {FeatureLevel.Name}. {reason}");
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
