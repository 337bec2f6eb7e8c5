using Chronik.Model;

namespace Chronik.Replication;

/// <summary>What the node's metadata say about the topics that records are moved to. Thread-safe.</summary>
internal interface IMoveTargets
{
    MoveTarget ForSchedule(string topic);

    MoveTarget ForLetters(string topic);

    /// <summary>Null for a share group without dead letters.</summary>
    DeadLetterConfig? LettersOf(string groupId);
}

/// <summary>For replicas without metadata.</summary>
internal sealed class NoMoveTargets : IMoveTargets
{
    public MoveTarget ForSchedule(string topic) => MoveTarget.Refusing(topic, "does not exist");

    public MoveTarget ForLetters(string topic) => ForSchedule(topic);

    public DeadLetterConfig? LettersOf(string groupId) => null;
}
