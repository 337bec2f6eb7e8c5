using Chronik.Metadata;
using Chronik.Model;
using Chronik.Replication;
using Chronik.Security;

namespace Chronik.Broker.Partitions;

/// <inheritdoc cref="IDeliveryTargets.FindNeeded"/>
internal delegate void LetterSurvey(
    IReadOnlyList<string> letterTopics, TopicPartition partition, KafkaOffset from, Action<NeededByLetters> answer);

/// <summary>Looks up the target topics of scheduled records and dead letters in this node's metadata.</summary>
internal sealed class NodeDeliveryTargets(NodeContext node) : IDeliveryTargets
{
    private DeliveryTargets Current => new(node.Metadata.Image, node.Self, node.Settings);

    public DeliveryTarget ForSchedule(string topic) => Current.ForSchedule(topic);

    public DeliveryTarget ForLetters(string topic) => Current.ForDeadLetters(topic);

    public int PartitionsOf(string topic) => node.Metadata.Image.Topics.GetValueOrDefault(topic)?.Partitions.Length ?? 0;

    /// <remarks>
    /// Uses the image that was read last, because a starting node publishes it only after its replicas are configured. With the empty
    /// published image, they would discard dead records.
    /// </remarks>
    public DeadLetterConfig? LettersOf(string groupId, string source) =>
        DeadLetterConfigs.Parse(node.Metadata.LastRead.Image, groupId, source);

    public bool MayCopy(DeadLetterConfig letters, string source)
    {
        if (letters.Author is not { } author || node.Authorizer is not { } authorizer) return true;
        return LetterAuthor.MayRead(authorizer, node.Metadata.LastRead.Image.Security.Acls, author, source);
    }

    public void FindNeeded(
        IReadOnlyList<string> letterTopics, TopicPartition partition, KafkaOffset from, Action<NeededByLetters> answer) =>
        node.FindNeededByLetters(letterTopics, partition, from, answer);
}
