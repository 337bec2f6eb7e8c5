using Chronik.Model;

namespace Chronik.Replication;

/// <summary>What the node's metadata say about the topics that records are moved to. Thread-safe.</summary>
internal interface IMoveTargets
{
    MoveTarget ForSchedule(string topic);

    MoveTarget ForLetters(string topic);

    /// <summary>Null for a share group without dead letters.</summary>
    DeadLetterConfig? LettersOf(string groupId);

    /// <summary>False if the user who has asked for the copies may not read the topic.</summary>
    bool MayCopy(DeadLetterConfig letters, string source);
}

/// <summary>For replicas without metadata.</summary>
internal sealed class NoMoveTargets : IMoveTargets
{
    public MoveTarget ForSchedule(string topic) => MoveTarget.Refusing(topic, "does not exist");

    public MoveTarget ForLetters(string topic) => ForSchedule(topic);

    public DeadLetterConfig? LettersOf(string groupId) => null;

    public bool MayCopy(DeadLetterConfig letters, string source) => false;
}
