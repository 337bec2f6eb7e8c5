using Chronik.Model;

namespace Chronik.Replication;

/// <summary>Looks up the target topics of deliveries in the node's metadata. Thread-safe.</summary>
internal interface IDeliveryTargets
{
    DeliveryTarget ForSchedule(string topic);

    DeliveryTarget ForLetters(string topic);

    /// <summary>0 for an unknown topic.</summary>
    int PartitionsOf(string topic);

    /// <summary>Null for a share group without dead letters.</summary>
    /// <param name="source">The topic of the failed records.</param>
    DeadLetterConfig? LettersOf(string groupId, string source);

    /// <summary>False if the user who has enabled copy.record.enable may not read the source topic.</summary>
    bool MayCopy(DeadLetterConfig letters, string source);

    /// <summary>
    /// For each of these dead-letter topics, finds the first record of a partition that is an open letter, or that one needs as its
    /// original. The search sees all letters that had arrived before this call.
    /// </summary>
    /// <param name="from">Earlier records are deleted already.</param>
    /// <param name="answer">Called once, on any thread.</param>
    void FindNeeded(IReadOnlyList<string> letterTopics, TopicPartition partition, KafkaOffset from, Action<NeededByLetters> answer);
}

/// <summary>For replicas without metadata.</summary>
internal sealed class NoDeliveryTargets : IDeliveryTargets
{
    public DeliveryTarget ForSchedule(string topic) => DeliveryTarget.Refusing(topic, "does not exist");

    public DeliveryTarget ForLetters(string topic) => ForSchedule(topic);

    public int PartitionsOf(string topic) => 0;

    public DeadLetterConfig? LettersOf(string groupId, string source) => null;

    public bool MayCopy(DeadLetterConfig letters, string source) => false;

    public void FindNeeded(
        IReadOnlyList<string> letterTopics, TopicPartition partition, KafkaOffset from, Action<NeededByLetters> answer) =>
        answer(new([]));
}
