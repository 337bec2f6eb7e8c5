using Chronik.Model;

namespace Chronik.Replication.Tests;

/// <summary>The metadata of a replica under test. Every topic takes moved records, unless the test calls it missing.</summary>
internal sealed class FakeTargets : IDeliveryTargets
{
    public HashSet<string> Missing { get; } = [];

    public TopicConfig Config { get; set; } = GroupContext.UntilConfigured with { IsCompacted = false };

    /// <summary>The setting of every share group.</summary>
    public DeadLetterConfig? Letters { get; set; }

    public DeliveryTarget ForSchedule(string topic) => Missing.Contains(topic)
        ? DeliveryTarget.Refusing(topic, "does not exist")
        : new DeliveryTarget(topic, Partitions: 1, Config, null);

    public DeliveryTarget ForLetters(string topic) => ForSchedule(topic);

    public int PartitionsOf(string topic) => 1;

    public DeadLetterConfig? LettersOf(string groupId, string source) => Letters;

    public bool MayCopy(DeadLetterConfig letters, string source) => true;

    /// <summary>For each search for the records that open letters need: its answer, which the test gives.</summary>
    public List<Action<NeededByLetters>> Surveys { get; } = [];

    public void FindNeeded(
        IReadOnlyList<string> letterTopics, TopicPartition partition, KafkaOffset from, Action<NeededByLetters> answer) =>
        Surveys.Add(answer);
}
