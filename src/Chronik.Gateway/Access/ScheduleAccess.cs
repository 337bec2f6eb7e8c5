using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol;

namespace Chronik.Gateway.Access;

/// <summary>Who creates, changes or fills a schedule makes the broker write to its target, and so needs Write there.</summary>
internal static class ScheduleAccess
{
    /// <summary>Null for a topic without a schedule.</summary>
    public static AclResource? TargetOf(TopicImage? topic) =>
        topic is not null && ScheduleConfigs.TargetOf(topic.Configs) is { } target ? AclResource.Topic(target) : null;

    /// <summary>Takes the resources out of a request whose configs the client may not change.</summary>
    public static void FilterChanges<TResponse, T>(
        this RequestAccess<TResponse> access, List<T> items, Func<T, (sbyte Type, string Name)> of, Action<TResponse, T, KafkaError> add)
        where TResponse : class, IResponseMessage
    {
        access.Filter(items, AclOperation.AlterConfigs, item => AclResource.OfConfigs(of(item).Type, of(item).Name), add);
        access.Filter(items, AclOperation.Write, item => TargetOf(TopicOf(of(item))), add);

        TopicImage? TopicOf((sbyte Type, string Name) resource) =>
            (ConfigResourceKind)resource.Type == ConfigResourceKind.Topic ? access.Metadata.Topics.GetValueOrDefault(resource.Name) : null;
    }
}
