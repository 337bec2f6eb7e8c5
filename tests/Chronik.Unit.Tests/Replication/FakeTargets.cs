using Chronik.Model;

namespace Chronik.Replication.Tests;

/// <summary>The metadata of a replica under test. Every topic takes moved records, unless the test calls it missing.</summary>
internal sealed class FakeTargets : IMoveTargets
{
    public HashSet<string> Missing { get; } = [];

    public TopicConfig Config { get; set; } = GroupContext.UntilConfigured with { IsCompacted = false };

    /// <summary>The setting of every share group.</summary>
    public DeadLetterConfig? Letters { get; set; }

    public MoveTarget ForSchedule(string topic) => Missing.Contains(topic)
        ? MoveTarget.Refusing(topic, "does not exist")
        : new MoveTarget(topic, Partitions: 1, Config, null);

    public MoveTarget ForLetters(string topic) => ForSchedule(topic);

    public DeadLetterConfig? LettersOf(string groupId) => Letters;

    public bool MayCopy(DeadLetterConfig letters, string source) => true;
}
