using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol;

namespace Chronik.Gateway.Access;

/// <summary>
/// Authorizes changes of configs. A change needs AlterConfigs, and Write on any topic to which it makes the broker write. If a group's
/// dead letters contain the original records, it also needs Read on the group.
/// </summary>
internal static class ConfigAccess
{
    /// <summary>Takes the resources out of a request whose configs the client may not change.</summary>
    /// <param name="changeOf">The resource, and the values that it gets. A removed config has the value null.</param>
    public static void FilterChanges<TResponse, T>(
        this RequestAccess<TResponse> access, List<T> items, Func<T, ConfigReplacement> changeOf, Action<TResponse, T, ItemResult> add)
        where TResponse : class, IResponseMessage => access.Filter(items, item => RefusalOf(changeOf(item), access), add);

    /// <summary>The refusal is the same whether the target exists or not.</summary>
    public static ItemResult LacksWrite(string key, string target) =>
        new(KafkaError.TopicAuthorizationFailed, $"this also needs Write on the topic {target}, because {key} names it");

    private static ItemResult? RefusalOf<TResponse>(ConfigReplacement change, RequestAccess<TResponse> access)
        where TResponse : class, IResponseMessage
    {
        if (AclResource.OfConfigs((sbyte)change.Resource.Kind, change.Resource.Name) is not { } resource) return null;
        if (!access.Allows(AclOperation.AlterConfigs, resource)) return new ItemResult(resource.Error, null);

        // The topics to which the broker will write, and the config that names them.
        (string key, string[] targets) = resource.Type switch
        {
            AclResourceType.Topic when ScheduleAccess.TargetOf(TopicOf(access.Metadata, resource)) is { Name: [_, ..] name } =>
                (ScheduleConfigs.Target, [name]),
            AclResourceType.Group => (DeadLetterConfigs.Topic, LetterTopicsOf(access.Metadata, change)),
            _ => ("", []),
        };
        if (targets.Length == 0) return null;
        foreach (string target in targets)
            if (!access.Allows(AclOperation.Write, AclResource.Topic(target))) return LacksWrite(key, target);

        bool copiesRecords = resource.Type == AclResourceType.Group && CopiesRecordsAfter(access.Metadata, change);
        if (!copiesRecords || access.Allows(AclOperation.Read, resource)) return null;
        return new ItemResult(resource.Error, $"this also needs Read on the group, because of {DeadLetterConfigs.Copies}");
    }

    private static TopicImage? TopicOf(MetadataImage image, AclResource topic) => image.Topics.GetValueOrDefault(topic.Name);

    private static bool CopiesRecordsAfter(MetadataImage image, ConfigReplacement change)
    {
        string? value = image.ConfigsOf(change.Resource).GetValueOrDefault(DeadLetterConfigs.Copies);
        foreach ((string key, string? wanted) in change.Configs)
            if (key == DeadLetterConfigs.Copies) value = wanted;
        return bool.TryParse(value, out bool isOn) && isOn;
    }

    /// <summary>The dead letter topics that this change sets, or starts to copy records to. Empty if it does neither.</summary>
    private static string[] LetterTopicsOf(MetadataImage image, ConfigReplacement change)
    {
        bool copies = false;
        foreach ((string key, string? value) in change.Configs)
        {
            if (key == DeadLetterConfigs.Topic) return ConfigValues.List(value ?? ""); // The controller refuses a repeated key.
            copies |= key == DeadLetterConfigs.Copies && bool.TryParse(value, out bool isOn) && isOn;
        }

        return copies ? DeadLetterConfigs.TopicsOf(image, change.Resource.Name) : [];
    }
}
