using Chronik.Metadata;
using Chronik.Model;
using Chronik.Replication;
using Chronik.Security;

namespace Chronik.Broker.Partitions;

internal sealed class NodeDeliveryTargets(NodeContext node) : IDeliveryTargets
{
    private DeliveryTargets Current => new(node.Metadata.Image, node.Self, node.Settings);

    public DeliveryTarget ForSchedule(string topic) => Current.ForSchedule(topic);

    public DeliveryTarget ForLetters(string topic) => Current.ForLetters(topic);

    /// <summary>A starting node publishes its image after its replicas are configured. An empty image would discard dead records.</summary>
    public DeadLetterConfig? LettersOf(string groupId) => DeadLetterConfigs.Parse(node.Metadata.Read.Image, groupId);

    public bool MayCopy(DeadLetterConfig letters, string source) => letters.Author is not { } author || node.Authorizer is not { } rules
        || LetterAuthor.MayRead(rules, node.Metadata.Read.Image.Security.Acls, author, source);
}
