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
/// <param name="Detail">Names the topics.</param>
/// <param name="Subtopologies">Empty while source topics are missing or do not fit.</param>
/// <param name="Internal">The partitions of each internal topic, as far as they are known.</param>
internal sealed record TopologyPlan(
    StreamsStatus? Problem, string Detail, IReadOnlyList<PlannedSubtopology> Subtopologies, IReadOnlyDictionary<string, int> Internal)
{
    /// <summary>Bounds the memory and the work of an assignment.</summary>
    private const int TasksMax = 100_000;

    private const int NamesMax = 10; // In a text that each member gets with each heartbeat.

    /// <summary>Changes with the topics. Only known without a problem.</summary>
    public long Hash { get; private init; }

    public static TopologyPlan Of(StreamsGroupTopologyValue topology, ITopicCatalogue topics) => new Planner(topology, topics).Make();

    public static IEnumerable<string> SourcesOf(StreamsGroupTopologyValue.Subtopology part) =>
        part.SourceTopics.Concat(part.RepartitionSourceTopics.Select(topic => topic.Name));

    private static string Names(List<string> topics) =>
        string.Join(", ", topics.Take(NamesMax)) + (topics.Count > NamesMax ? $" and {topics.Count - NamesMax} more" : "");

    private sealed class Planner(StreamsGroupTopologyValue topology, ITopicCatalogue topics)
    {
        private readonly Dictionary<string, int> _internal = new(StringComparer.Ordinal);
        private readonly Dictionary<string, int> _largestSources = new(StringComparer.Ordinal); // By subtopology.
        private readonly ILookup<string, StreamsGroupTopologyValue.Subtopology> _writers = topology.Subtopologies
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
                foreach (StreamsGroupTopologyValue.TopicInfo changelog in part.StateChangelogTopics) _internal[changelog.Name] = tasks;
            }

            long all = subtopologies.Sum(part => (long)part.TaskCount);
            return all <= TasksMax
                ? CheckInternalTopics(subtopologies)
                : Fail(StreamsStatus.IncorrectlyPartitionedTopics, $"The application has {all} tasks, at most {TasksMax} are allowed.");
        }

        private TopologyPlan Fail(StreamsStatus problem, string detail) => new(problem, detail, [], _internal);

        /// <summary>Compares the internal topics that exist with those that are needed.</summary>
        private TopologyPlan CheckInternalTopics(List<PlannedSubtopology> subtopologies)
        {
            List<string> absent = [];
            foreach ((string name, int partitions) in _internal)
            {
                if (topics.FindTopic(name) is not { } existing) absent.Add(name);
                else if (existing.PartitionCount != partitions)
                    return Fail(StreamsStatus.IncorrectlyPartitionedTopics,
                        $"Internal topic {name} has {existing.PartitionCount} partitions, but needs {partitions}.");
            }

            return absent.Count == 0
                ? new TopologyPlan(null, "", subtopologies, _internal) { Hash = HashOfTopics() }
                : new TopologyPlan(
                    StreamsStatus.MissingInternalTopics, $"Internal topics are missing: {Names(absent)}", subtopologies, _internal);
        }

        /// <summary>Of every topic that the topology reads or writes.</summary>
        private long HashOfTopics() => TopicsHash.Of(
            topology.Subtopologies.SelectMany(SourcesOf).Concat(_internal.Keys).Distinct().Order(StringComparer.Ordinal)
                .Select(topics.FindTopic).OfType<CataloguedTopic>());

        private int PartitionCountOf(string topic) =>
            _internal.TryGetValue(topic, out int count) ? count : topics.FindTopic(topic)?.PartitionCount ?? 0;

        /// <summary>
        /// A repartition topic has the partitions that the application wants, or else as many as the largest source of the subtopologies
        /// that write to it. Returns a topic whose number does not follow from that.
        /// </summary>
        private string? SizeRepartitionTopics()
        {
            StreamsGroupTopologyValue.TopicInfo[] repartitioned =
                [.. topology.Subtopologies.SelectMany(part => part.RepartitionSourceTopics)];
            foreach (StreamsGroupTopologyValue.TopicInfo topic in repartitioned)
                if (topic.Partitions > 0) _internal[topic.Name] = topic.Partitions;
            foreach (StreamsGroupTopologyValue.TopicInfo topic in repartitioned)
            {
                bool hasNoSizeAndNoWriter = topic.Partitions <= 0 && !_writers.Contains(topic.Name);
                if (hasNoSizeAndNoWriter || SizeOf(topic.Name) == 0) return topic.Name;
            }

            return null;
        }

        private int SizeOf(string topic)
        {
            if (_internal.ContainsKey(topic) || !_writers.Contains(topic)) return PartitionCountOf(topic);
            int partitions = _writers[topic].Max(LargestSourceOf);
            _internal[topic] = partitions;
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

        /// <summary>Topics that are joined need the same number of partitions. Returns the reason if they cannot have it.</summary>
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
            int count = counts.Length == 1 ? counts[0] : repartitioned.Select(topic => _internal[topic.Name]).DefaultIfEmpty().Max();
            foreach (StreamsGroupTopologyValue.TopicInfo topic in repartitioned) _internal[topic.Name] = count;
            return null;
        }
    }
}
