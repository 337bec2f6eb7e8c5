using Chronik.Model;

namespace Chronik.Replication;

/// <summary>What the node's metadata say about the topics that records are moved to. Thread-safe.</summary>
internal interface IDeliveryTargets
{
    DeliveryTarget ForSchedule(string topic);

    DeliveryTarget ForLetters(string topic);

    /// <summary>Null for a share group without dead letters.</summary>
    DeadLetterConfig? LettersOf(string groupId);

    /// <summary>False if the user who has asked for the copies may not read the topic.</summary>
    bool MayCopy(DeadLetterConfig letters, string source);
}

/// <summary>For replicas without metadata.</summary>
internal sealed class NoDeliveryTargets : IDeliveryTargets
{
    public DeliveryTarget ForSchedule(string topic) => DeliveryTarget.Refusing(topic, "does not exist");

    public DeliveryTarget ForLetters(string topic) => ForSchedule(topic);

    public DeadLetterConfig? LettersOf(string groupId) => null;

    public bool MayCopy(DeadLetterConfig letters, string source) => false;
}
