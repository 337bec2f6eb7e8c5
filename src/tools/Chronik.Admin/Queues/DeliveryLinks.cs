using Chronik.Client;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol.Messages;

namespace Chronik.Admin;

/// <summary>Finds out to which topics schedules and share groups send their records.</summary>
/// <remarks>
/// A link leads from a source to a target topic. The source is a schedule (a topic with schedule.target), or a share group that has a topic
/// for its dead letters.
/// </remarks>
/// <param name="Targets">The sources with their target topics. A group may have several.</param>
/// <param name="Warning">Null unless the caller may not see some of the settings.</param>
internal sealed record DeliveryLinks(IReadOnlyList<KeyValuePair<ConfigResource, string>> Targets, string? Warning)
{
    private const short ListVersion = 1;
    private const int ResourcesAtOnce = 500;

    private static readonly RequestVersions DescribeVersions = new(1, 3);

    /// <param name="sources">The topics and groups to look at.</param>
    /// <param name="created">Topics to be created. For those that do not exist yet, all links to them are read, too.</param>
    /// <exception cref="ClientException">No broker answers.</exception>
    public static async Task<DeliveryLinks> ReadAsync(KafkaCluster cluster, ConfigResource[] sources, string[] created)
    {
        List<KeyValuePair<ConfigResource, string>> targets = [];
        if (!await Backlogs.AreKnownAsync(cluster)) return new(targets, null);
        (ConfigResource[] all, bool isHidden) = created.Length > 0 ? await ListAsync(cluster) : ([], false);
        string[] missing = [.. created.Where(name => !all.Contains(new ConfigResource(ConfigResourceKind.Topic, name)))];
        IEnumerable<ConfigResource> candidates = sources.Union(missing.Length > 0 ? all : []);
        foreach (ConfigResource[] chunk in candidates.Chunk(ResourcesAtOnce))
        {
            DescribeConfigsRequest request = new() { Resources = [.. chunk.Select(QuestionOf)] };
            foreach (DescribeConfigsResponse.DescribeConfigsResult result in (await cluster.AskAnyAsync(request, DescribeVersions)).Results)
            {
                isHidden |= (KafkaError)result.ErrorCode is KafkaError.TopicAuthorizationFailed or KafkaError.GroupAuthorizationFailed;
                ConfigResource source = new((ConfigResourceKind)result.ResourceType, result.ResourceName);
                foreach (string target in ConfigValues.List(result.Configs is [{ Value: { } names }] ? names : ""))
                    if (sources.Contains(source) || missing.Contains(target)) targets.Add(new(source, target));
            }
        }

        return new(targets, isHidden ? "you lack DescribeConfigs to see whether schedules or dead letters demand more permissions" : null);
    }

    /// <summary>All links that the caller may see. A caller who may not list the groups with settings gets only schedules.</summary>
    /// <exception cref="ClientException">No broker answers.</exception>
    public static async Task<DeliveryLinks> ReadAllAsync(KafkaCluster cluster)
    {
        if (!await Backlogs.AreKnownAsync(cluster)) return new([], null);
        (ConfigResource[] all, bool isHidden) = await ListAsync(cluster);
        if (isHidden)
            all = [.. (await cluster.MetadataAsync(null)).Topics.Select(one => new ConfigResource(ConfigResourceKind.Topic, one.Name!))];
        return await ReadAsync(cluster, all, created: []);
    }

    private static DescribeConfigsRequest.DescribeConfigsResource QuestionOf(ConfigResource source) => new()
    {
        ResourceType = (sbyte)source.Kind,
        ResourceName = source.Name,
        ConfigurationKeys = [source.Kind == ConfigResourceKind.Topic ? ScheduleConfigs.Target : DeadLetterConfigs.Topic],
    };

    /// <summary>Lists all topics, and the groups with settings. IsHidden is true if the broker refuses the list.</summary>
    private static async Task<(ConfigResource[], bool IsHidden)> ListAsync(KafkaCluster cluster)
    {
        ListConfigResourcesRequest request = new() { ResourceTypes = [(sbyte)ConfigResourceKind.Topic, (sbyte)ConfigResourceKind.Group] };
        ListConfigResourcesResponse answer = await cluster.AskAnyAsync(request, ListVersion);
        return (
            [.. answer.ConfigResources.Select(one => new ConfigResource((ConfigResourceKind)one.ResourceType, one.ResourceName))],
            answer.ErrorCode != 0);
    }
}
