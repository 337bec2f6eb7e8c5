using Chronik.Client;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;

namespace Chronik.Admin;

/// <summary>A group with settings of its own. The settings may come before the group's first member, and outlive its deletion.</summary>
/// <param name="Settings">The names of these settings.</param>
internal sealed record ConfiguredGroup(string Group, IReadOnlyList<string> Settings)
{
    /// <summary>The state of a group that has only settings.</summary>
    public const string State = "Configured";

    private const short ListVersion = 1;

    /// <summary>The kind that the settings are for: <see cref="GroupRoster.Share"/> or <see cref="GroupRoster.Consumer"/>.</summary>
    public string Kind => Settings.Any(IsForShareGroups) ? GroupRoster.Share : GroupRoster.Consumer;

    public string CommandToRemove =>
        ShellCommand.LineWithName(["group", "config"], Group, Settings.SelectMany(name => new[] { "--reset", name }));

    /// <summary>Null if the group has no settings of its own, or if the broker does not show them to the caller.</summary>
    public static async Task<ConfiguredGroup?> FindAsync(KafkaCluster cluster, string group)
    {
        // Groups have settings since Kafka 4.0. A broker without the newer kinds of groups may not understand the question at all.
        ClientConnection broker = await cluster.AnyBrokerAsync();
        if (!await broker.ServesAsync(ApiKey.ConsumerGroupHeartbeat, version: 0)) return null;
        SettingsOwner owner = new(ConfigResourceKind.Group, group);
        try
        {
            string[] own = [.. (await owner.ReadAsync(cluster)).Where(row => row.Source == owner.OwnSource).Select(row => row.Name)];
            return own.Length > 0 ? new ConfiguredGroup(group, own) : null;
        }
        catch (ClientException e) when (e.Error is KafkaError.GroupAuthorizationFailed or KafkaError.InvalidRequest)
        {
            return null; // A consumer need not have DescribeConfigs. Kafka 3.7 to 3.9 take the question for an invalid one.
        }
    }

    /// <summary>The ids of the groups that have only settings. None unless the caller has DescribeConfigs on the cluster.</summary>
    /// <param name="existing">The groups that their coordinators have listed.</param>
    public static async Task<string[]> ListOthersAsync(KafkaCluster cluster, IEnumerable<GroupEntry> existing)
    {
        ClientConnection broker = await cluster.AnyBrokerAsync();
        if (!await broker.ServesAsync(ApiKey.ListConfigResources, ListVersion)) return [];

        // No broker lists the groups of a partition without a leader, so those would seem to have only settings.
        MetadataResponse.MetadataResponseTopic offsets = (await cluster.MetadataAsync([TopicNames.ConsumerOffsets])).Topics[0];
        if (offsets.PartitionsWithLeader().Length < offsets.Partitions.Count) return [];
        ListConfigResourcesRequest request = new() { ResourceTypes = [(sbyte)ConfigResourceKind.Group] };
        ListConfigResourcesResponse answer = await cluster.AskAnyAsync(request, ListVersion);
        return [.. answer.ConfigResources.Select(one => one.ResourceName).Except(existing.Select(one => one.Group))];
    }

    private static bool IsForShareGroups(string setting) =>
        setting.StartsWith("share.", StringComparison.Ordinal) || setting is QueueKeys.LetterTopic or QueueKeys.LetterCopies;
}
