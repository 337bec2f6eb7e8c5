using Chronik.Broker.Partitions;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.ObjectStore;

namespace Chronik.Broker.Backup;

/// <summary>The topics that a restore point needs now: those with a copy, and the log of the transaction coordinators.</summary>
internal sealed class PointTopics
{
    private readonly MetadataImage _image;
    private readonly List<TopicImage> _topics;

    public PointTopics(NodeContext node)
    {
        _image = node.Metadata.Image;
        _topics = [.. _image.Topics.Values.Where(IsNeeded).OrderBy(topic => topic.Name, StringComparer.Ordinal)];
        PartitionCounts = _topics.ToDictionary(IdOf, topic => topic.Partitions.Length);
        CompactedCounts = _topics.Where(IsCompacted).ToDictionary(IdOf, topic => topic.Partitions.Length);

        // Records refer to schemas, so those must be noted last.
        bool IsCompacted(TopicImage topic) => !TopicNames.IsInternal(topic.Name) && topic.Name != TopicNames.Schemas
            && TopicConfigs.Compacts(
                TopicConfigs.CleanupPolicy, TopicConfigs.Value(_image, topic, node.Self, node.Settings, TopicConfigs.CleanupPolicy));

        bool IsNeeded(TopicImage topic) =>
            topic.Name == TopicNames.TransactionState || RemoteConfigs.IsRemote(_image, topic, node.Self, node.Settings);
    }

    /// <summary>The number of partitions, by topic id.</summary>
    public Dictionary<Guid, int> PartitionCounts { get; }

    /// <summary>The same for the compacted topics of users.</summary>
    public Dictionary<Guid, int> CompactedCounts { get; }

    public IEnumerable<TopicImage> Copied => _topics.Where(topic => topic.Name != TopicNames.TransactionState);

    public IEnumerable<Guid> Uncopied => _image.Topics.Values.Select(IdOf).Except(Copied.Select(IdOf)).Order();

    public IEnumerable<string> UncopiedNames => Uncopied.Select(id => _image.TopicsById[new TopicId(id)].Name);

    public static bool TakesPart(string topic, PointStep step) => step switch
    {
        PointStep.Hold or PointStep.Release => topic == TopicNames.TransactionState,
        PointStep.NoteOffsets => topic == TopicNames.ConsumerOffsets,
        PointStep.NoteEnds => topic is not (TopicNames.TransactionState or TopicNames.ConsumerOffsets),
        _ => true,
    };

    public static IEnumerable<PartitionId> PartitionsOf(TopicImage topic) =>
        Enumerable.Range(0, topic.Partitions.Length).Select(number => new PartitionId(topic.Id, number));

    public IEnumerable<PartitionId> PartitionsIn(PointStep step) => _topics
        .Where(topic => step == PointStep.NoteCompacted ? CompactedCounts.ContainsKey(IdOf(topic)) : TakesPart(topic.Name, step))
        .SelectMany(PartitionsOf);

    public bool Exists(Guid topic) => _image.TopicsById.ContainsKey(new TopicId(topic));

    /// <summary>The state with which a partition from a trial or from 'topic restore' will begin; null for other partitions.</summary>
    public PartitionPoint? OutlineOf(PartitionId id)
    {
        if (_image.TopicsById[id.Topic].RestoreSource?.Partitions.ElementAtOrDefault(id.Partition) is not { } outline) return null;
        RestoredPartition plan = RestoredPartition.ReadOutline(outline);
        return new(0, plan.End.Value, plan.End.Value) { IsPaused = true, Positions = plan.Positions ?? StoredPositions.None };
    }

    public string NameOf(PartitionId id) =>
        $"{_image.TopicsById.GetValueOrDefault(id.Topic)?.Name ?? TopicNames.ClusterMetadata}-{id.Partition}";

    private static Guid IdOf(TopicImage topic) => topic.Id.Value;
}
