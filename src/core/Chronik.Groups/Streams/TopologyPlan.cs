using Chronik.Model;
using Chronik.Protocol.Messages;

namespace Chronik.Groups;

/// <summary>The status codes in a heartbeat response. The numbers are Kafka's.</summary>
internal enum StreamsStatus : sbyte
{
    StaleTopology = 0,

    MissingSourceTopics = 1,

    IncorrectlyPartitionedTopics = 2,

    MissingInternalTopics = 3,

    ShutdownApplication = 4,

    AssignmentDelayed = 5,
}

/// <summary>The number of a subtopology's tasks.</summary>
/// <param name="HasState">Whether its tasks keep state, which standby tasks copy.</param>
internal readonly record struct PlannedSubtopology(string Id, int TaskCount, bool HasState);

/// <summary>
/// What a topology needs: its tasks, and internal topics with fitting numbers of partitions. Follows from the topology and the cluster's
/// topics alone.
/// </summary>
/// <param name="Problem">Why no task can be assigned yet; null when all topics are there.</param>
/// <param name="Detail">The problem as a text for the members.</param>
/// <param name="Subtopologies">Empty while source topics are missing or do not fit.</param>
/// <param name="Internal">The number of partitions that each internal topic needs, as far as it is known.</param>
internal sealed record TopologyPlan(
    StreamsStatus? Problem, string Detail, IReadOnlyList<PlannedSubtopology> Subtopologies, IReadOnlyDictionary<string, int> Internal)
{
    /// <summary>Bounds the memory and the work of an assignment.</summary>
    private const int TasksMax = 100_000;

    private const int NamesMax = 10; // Limits the topic names in Detail, which each heartbeat response repeats.

    /// <summary>A hash of the source and internal topics; 0 if the plan has a problem.</summary>
    public long Hash { get; private init; }

    public static TopologyPlan Of(StreamsGroupTopologyValue topology, ITopicCatalogue topics) => new Planner(topology, topics).Make();

    public static IEnumerable<string> SourcesOf(StreamsGroupTopologyValue.Subtopology part) =>
        part.SourceTopics.Concat(part.RepartitionSourceTopics.Select(topic => topic.Name));

    private static string Names(List<string> topics) =>
        string.Join(", ", topics.Take(NamesMax)) + (topics.Count > NamesMax ? $" and {topics.Count - NamesMax} more" : "");

    /// <summary>
    /// Works out the size, that is, the number of partitions, of each internal topic: first of the repartition topics, which connect
    /// subtopologies, and then of the changelog topics.
    /// </summary>
    private sealed class Planner(StreamsGroupTopologyValue topology, ITopicCatalogue topics)
    {
        private readonly Dictionary<string, int> _internalSizes = new(StringComparer.Ordinal);
        private readonly Dictionary<string, int> _largestSources = new(StringComparer.Ordinal); // By subtopology.
        private readonly ILookup<string, StreamsGroupTopologyValue.Subtopology> _writersByTopic = topology.Subtopologies
            .SelectMany(part => part.RepartitionSinkTopics.Select(topic => (topic, part)))
            .ToLookup(write => write.topic, write => write.part, StringComparer.Ordinal);

        public TopologyPlan Make()
        {
            IEnumerable<string> sources = topology.Subtopologies.SelectMany(part => part.SourceTopics).Distinct();
            List<string> missing = [.. sources.Where(topic => topics.FindTopic(topic) is null)];
            if (missing.Count > 0)
                return Fail(StreamsStatus.MissingSourceTopics, $"Source topics are missing: {Names(missing)}");
            if (SizeRepartitionTopics() is { } unknown)
                return Fail(StreamsStatus.IncorrectlyPartitionedTopics, $"Nothing says how many partitions {unknown} needs.");
            foreach (StreamsGroupTopologyValue.Subtopology part in topology.Subtopologies)
                foreach (StreamsGroupTopologyValue.CopartitionGroup group in part.CopartitionGroups)
                    if (Copartition(part, group) is { } unequal)
                        return Fail(StreamsStatus.IncorrectlyPartitionedTopics, unequal);

            List<PlannedSubtopology> subtopologies = [];
            foreach (StreamsGroupTopologyValue.Subtopology part in topology.Subtopologies)
            {
                int tasks = SourcesOf(part).Max(PartitionCountOf);
                subtopologies.Add(new PlannedSubtopology(part.SubtopologyId, tasks, part.StateChangelogTopics.Count > 0));
                foreach (StreamsGroupTopologyValue.TopicInfo changelog in part.StateChangelogTopics) _internalSizes[changelog.Name] = tasks;
            }

            long all = subtopologies.Sum(part => (long)part.TaskCount);
            return all <= TasksMax
                ? CheckInternalTopics(subtopologies)
                : Fail(StreamsStatus.IncorrectlyPartitionedTopics, $"The application has {all} tasks, at most {TasksMax} are allowed.");
        }

        private TopologyPlan Fail(StreamsStatus problem, string detail) => new(problem, detail, [], _internalSizes);

        /// <summary>Compares the internal topics that exist with those that are needed.</summary>
        private TopologyPlan CheckInternalTopics(List<PlannedSubtopology> subtopologies)
        {
            List<string> absent = [];
            foreach ((string name, int partitions) in _internalSizes)
            {
                if (topics.FindTopic(name) is not { } existing) absent.Add(name);
                else if (existing.PartitionCount != partitions)
                    return Fail(StreamsStatus.IncorrectlyPartitionedTopics,
                        $"Internal topic {name} has {existing.PartitionCount} partitions, but needs {partitions}.");
            }

            return absent.Count == 0
                ? new TopologyPlan(null, "", subtopologies, _internalSizes) { Hash = HashOfTopics() }
                : new TopologyPlan(
                    StreamsStatus.MissingInternalTopics, $"Internal topics are missing: {Names(absent)}", subtopologies, _internalSizes);
        }

        /// <summary>Of every topic that the topology reads or writes.</summary>
        private long HashOfTopics() => TopicsHash.Of(
            topology.Subtopologies.SelectMany(SourcesOf).Concat(_internalSizes.Keys).Distinct().Order(StringComparer.Ordinal)
                .Select(topics.FindTopic).OfType<CataloguedTopic>());

        private int PartitionCountOf(string topic) =>
            _internalSizes.TryGetValue(topic, out int count) ? count : topics.FindTopic(topic)?.PartitionCount ?? 0;

        /// <summary>
        /// Stores the size of each repartition topic: the size that the application asks for, or else that of the largest source of the
        /// subtopologies that write to the topic. Returns a topic whose size cannot be derived, or null.
        /// </summary>
        private string? SizeRepartitionTopics()
        {
            StreamsGroupTopologyValue.TopicInfo[] repartitioned =
                [.. topology.Subtopologies.SelectMany(part => part.RepartitionSourceTopics)];
            foreach (StreamsGroupTopologyValue.TopicInfo topic in repartitioned)
                if (topic.Partitions > 0) _internalSizes[topic.Name] = topic.Partitions;
            foreach (StreamsGroupTopologyValue.TopicInfo topic in repartitioned)
            {
                bool hasNoSizeAndNoWriter = topic.Partitions <= 0 && !_writersByTopic.Contains(topic.Name);
                if (hasNoSizeAndNoWriter || SizeOf(topic.Name) == 0) return topic.Name;
            }

            return null;
        }

        /// <summary>
        /// Returns a topic's size. For a repartition topic without one, derives the size from its writers, and stores it.
        /// </summary>
        private int SizeOf(string topic)
        {
            if (_internalSizes.ContainsKey(topic) || !_writersByTopic.Contains(topic)) return PartitionCountOf(topic);
            int partitions = _writersByTopic[topic].Max(LargestSourceOf);
            _internalSizes[topic] = partitions;
            return partitions;
        }

        /// <summary>The number of partitions of a subtopology's largest source topic.</summary>
        private int LargestSourceOf(StreamsGroupTopologyValue.Subtopology part)
        {
            if (_largestSources.TryGetValue(part.SubtopologyId, out int known)) return known;
            _largestSources[part.SubtopologyId] = 0; // Ends the recursion if the subtopology reads what it writes.
            int partitions = SourcesOf(part).Max(SizeOf);
            _largestSources[part.SubtopologyId] = partitions;
            return partitions;
        }

        /// <summary>
        /// Topics that are joined need the same size. Gives the repartition topics the size of the topics whose size is fixed, or else the
        /// largest size among themselves. Returns an error text if the fixed sizes differ.
        /// </summary>
        private string? Copartition(StreamsGroupTopologyValue.Subtopology part, StreamsGroupTopologyValue.CopartitionGroup group)
        {
            StreamsGroupTopologyValue.TopicInfo[] repartitioned =
                [.. group.RepartitionSourceTopics.Select(index => part.RepartitionSourceTopics[index])];
            List<string> fixedTopics =
            [
                .. group.SourceTopics.Select(index => part.SourceTopics[index]),
                .. repartitioned.Where(topic => topic.Partitions > 0).Select(topic => topic.Name),
            ];
            int[] counts = [.. fixedTopics.Select(PartitionCountOf).Distinct()];
            if (counts.Length > 1) return $"These topics must have the same number of partitions: {Names(fixedTopics)}";
            int count = counts.Length == 1 ? counts[0] : repartitioned.Select(topic => _internalSizes[topic.Name]).DefaultIfEmpty().Max();
            foreach (StreamsGroupTopologyValue.TopicInfo topic in repartitioned) _internalSizes[topic.Name] = count;
            return null;
        }
    }
}
