using Chronik.Metadata;
using Chronik.Model;
using Chronik.Security;

namespace Chronik.Gateway.Access;

/// <summary>Checks the permissions that new topics need besides Create, if the broker will deliver records from or to them.</summary>
internal sealed class CreationAccess(AccessControl control, MetadataImage image, Client client)
{
    private ILookup<string?, ConfigResource> Sources => field ??= DeliveryTargets.SourcesByTarget(image);

    /// <summary>Null if the client may create the topic.</summary>
    public ItemResult? FindRefusal(NewTopic topic)
    {
        if (!control.IsUsed) return null;
        string? target = topic.Configs.FirstOrDefault(config => config.Key == ScheduleConfigs.Target).Value?.Trim();
        if (!string.IsNullOrEmpty(target) && !control.Allows(client, AclOperation.Write, AclResourceType.Topic, target))
            return ConfigAccess.LacksWrite(ScheduleConfigs.Target, target);

        // An existing schedule or group may already name the new topic as its target.
        TargetNames targetNames = new(image.Security.Acls, Allows);
        if (targetNames.WhyNotCreate(client, topic.Name, Sources[topic.Name]) is not { } reason) return null;

        // If the topic exists, this node reports that itself. Leaving it to the controller is unsafe: the topic may be deleted there by
        // now, and the controller would then create it.
        return image.Topics.ContainsKey(topic.Name)
            ? new(KafkaError.TopicAlreadyExists, $"Topic '{topic.Name}' already exists.")
            : new(KafkaError.TopicAuthorizationFailed, reason);
    }

    private bool Allows(Client user, AclNeed need) => control.Allows(user, need.Operation, need.Type, need.Name, isAudited: false);
}
