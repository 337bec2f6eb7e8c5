using System.Runtime.CompilerServices;

namespace Chronik.Metadata;

/// <summary>
/// Finds the topics without which a restored topic would lose work: its schedule's target, its dead letters, and its journal's snapshots.
/// They matter where the brokers' default excludes topics, so a source is a topic that sets remote.storage.enable=true itself.
/// </summary>
internal static class CopyFollowers
{
    private const string Events = "-events";
    private const string Snapshots = "-snapshots";

    private static readonly ConditionalWeakTable<MetadataImage, HashSet<string>> ByImage = [];

    /// <summary>The names of the topics that follow a copied source. A follower's own remote.storage.enable is not considered.</summary>
    public static IReadOnlySet<string> Of(MetadataImage image) => ByImage.GetValue(image, Find);

    private static HashSet<string> Find(MetadataImage image)
    {
        HashSet<string> followers = [];
        HashSet<string> sources = [];
        foreach (TopicImage topic in image.Topics.Values)
        {
            if (topic.Configs.GetValueOrDefault(TopicConfigs.RemoteStorageEnable) != "true") continue;
            sources.Add(topic.Name);
            if (ScheduleConfigs.TargetOf(topic.Configs) is { } target) followers.Add(target);
            if (topic.Name.EndsWith(Events, StringComparison.Ordinal) && topic.Configs.ContainsKey(TopicConfigs.KeyIndex))
                followers.Add(topic.Name[..^Events.Length] + Snapshots);
        }

        if (sources.Count == 0) return followers;
        sources.UnionWith(followers);
        followers.UnionWith([.. image.Topics.Values.Where(MayHaveLettersOfSource).Select(topic => topic.Name)]);
        return followers;

        // The metadata do not say which topics a group reads. So only a name such as dlq.orders ties letters to one topic.
        bool MayHaveLettersOfSource(TopicImage topic)
        {
            if (!DeadLetterConfigs.Consents(topic)) return false;
            string queue = DeadLetterConfigs.QueueOf(topic.Name);
            return queue == topic.Name || sources.Contains(queue) || !image.Topics.ContainsKey(queue);
        }
    }
}
