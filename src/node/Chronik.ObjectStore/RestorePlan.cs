using System.Text.Json.Serialization;
using Chronik.Model;

namespace Chronik.ObjectStore;

/// <summary>
/// The topics that a new cluster restores. The plan is made once, from one look at the store, and kept there under the new owner's name. So
/// an interrupted restore continues with the same plan.
/// </summary>
internal sealed record RestorePlan
{
    private Dictionary<Guid, RestoredTopic>? _byId;
    private Dictionary<string, RestoredTopic>? _byName;

    /// <summary>The id of the previous cluster.</summary>
    public required string ClusterId { get; init; }

    /// <summary>Every leader of the new cluster has a higher epoch.</summary>
    public required int Epoch { get; init; }

    /// <summary>The first producer id that the new cluster may give out.</summary>
    public required long NextProducerId { get; init; }

    public required IReadOnlyList<RestoredTopic> Topics
    {
        get;
        init
        {
            field = value;

            // A 'with' expression also copies the lookups of the old topics.
            _byId = null;
            _byName = null;
        }
    }

    /// <summary>Null if the previous cluster was below level 6.</summary>
    [JsonInclude]
    internal StoredSettings? Settings { get; init; }

    /// <summary>True if a surviving node has the records, so the plan only says what the store had at that time.</summary>
    [JsonInclude]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    internal bool IsTakeOver { get; init; }

    /// <summary>The time of the restore point; null if the plan has none.</summary>
    [JsonInclude]
    internal DateTimeOffset? RestoredTo { get; init; }

    /// <summary>True if every partition ends at the restore point.</summary>
    [JsonInclude]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    internal bool IsExact { get; init; }

    /// <summary>True if the plan is exact, but its point has not noted compacted topics first.</summary>
    [JsonInclude]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    internal bool MayHavePositionsAhead { get; init; }

    /// <summary>The names of the partitions that the restore point leaves out; null if there are none.</summary>
    [JsonInclude]
    internal IReadOnlyList<string>? LeftOut { get; init; }

    /// <summary>Makes the plan from the objects of an owner.</summary>
    /// <exception cref="ObjectStoreException">The store does not answer, or has nothing to restore.</exception>
    public static RestorePlan Make(IObjectStore store, int owner, CancellationToken cancellation) =>
        new RestorePlanner(store, owner, ConcurrentRequests.Usual, cancellation).PlanRestore();

    /// <summary>The restored ranges of a partition; none if the plan does not list it.</summary>
    public RestoredPartition Find(PartitionId partition) => TryFind(partition) ?? RestoredPartition.Empty;

    /// <summary>Where a partition ends; null if the plan does not list it.</summary>
    public KafkaOffset? EndOf(TopicPartition partition) => TryFind(partition)?.End;

    internal RestoredPartition? TryFind(PartitionId partition)
    {
        _byId ??= Topics.ToDictionary(topic => topic.Topic.Id);
        return _byId.GetValueOrDefault(partition.Topic.Value)?.Partitions.ElementAtOrDefault(partition.Partition);
    }

    internal RestoredPartition? TryFind(TopicPartition partition)
    {
        _byName ??= Topics.ToDictionary(topic => topic.Topic.Name);
        return _byName.GetValueOrDefault(partition.Topic)?.Partitions.ElementAtOrDefault(partition.Partition);
    }

    /// <summary>The objects of former clusters have at most this epoch; 0 for a partition that they did not have.</summary>
    internal int FormerEpochOf(PartitionId partition)
    {
        if (TryFind(partition) is not { } planned) return 0;
        return planned.Epoch ?? Epoch;
    }

    /// <summary>Leaves out the ranges of former clusters that this plan has cut off, or that come after its end.</summary>
    internal IEnumerable<RemoteRange> Keep(PartitionId partition, IEnumerable<RemoteRange> stored)
    {
        if (TryFind(partition) is not { } planned) return stored;
        int formerEpoch = FormerEpochOf(partition);
        KafkaOffset end = planned.End;
        IEnumerable<RemoteRange> ranges = stored.Where(range => !planned.HasCutOff(range));
        // If no object outside a rewrite ends where the plan ends, a range that crosses that end is shortened to it.
        bool lacksEnd = planned.Cut is null && !ranges.Any(range => range.IsUploadEndingAt(end));
        return Kept();

        IEnumerable<RemoteRange> Kept()
        {
            foreach (RemoteRange range in ranges)
            {
                if (range.Epoch.Value > formerEpoch || IsWithinPlan(range)) yield return range;
                else if (range.First < end && lacksEnd && !range.IsRewritten) yield return range with { Next = end };
            }
        }

        // A take-over cuts nothing. If its plan has a stable end, that is an earlier restore's, and the log may name objects after it.
        bool IsWithinPlan(RemoteRange range) => IsTakeOver ? range.Next <= end : planned.MayReference(range);
    }

    /// <summary>Returns the plan with a change applied to each partition.</summary>
    internal RestorePlan MapPartitions(Func<RestoredTopic, RestoredPartition, RestoredPartition> change)
    {
        return this with { Topics = [.. Topics.Select(ChangeTopic)] };

        RestoredTopic ChangeTopic(RestoredTopic topic) =>
            topic with { Partitions = [.. topic.Partitions.Select(partition => change(topic, partition))] };
    }
}

internal sealed record RestoredTopic
{
    public required StoredTopic Topic { get; init; }

    /// <summary>When a part of the topic was last uploaded; null if none was.</summary>
    public DateTimeOffset? LatestUpload { get; init; }

    public required IReadOnlyList<RestoredPartition> Partitions { get; init; }
}
