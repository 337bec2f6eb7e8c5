using Chronik.Client;
using Chronik.Metadata;
using Chronik.Model;

namespace Chronik.Admin;

/// <summary>The settings that matter when the record of a dead letter is written to its original topic again.</summary>
/// <param name="IsKnown">False if the caller lacks DescribeConfigs. The other values are then those of a plain topic.</param>
/// <param name="Index">The setting key.index.</param>
internal sealed record OriginSettings(string Topic, bool IsKnown, bool IsCompacted, string Index, bool IsSchedule)
{
    /// <summary>Why a record in this topic cannot be for some groups only; null if it can.</summary>
    public string? WhyForAll => this switch
    {
        { IsCompacted: true } => $"{Topic} is compacted, so a group that skips a record may never get its key.",
        { IsSchedule: true } => $"{Topic} is a schedule, so all groups of its target get a record again.",
        _ => null,
    };

    public static async Task<OriginSettings> ReadAsync(KafkaCluster cluster, string topic)
    {
        try
        {
            Dictionary<string, string?> settings = (await new SettingsOwner(ConfigResourceKind.Topic, topic).ReadAsync(cluster))
                .ToDictionary(setting => setting.Name, setting => setting.Value);
            return new(
                topic, IsKnown: true, settings.GetValueOrDefault("cleanup.policy")?.Contains("compact", StringComparison.Ordinal) == true,
                settings.GetValueOrDefault(TopicConfigs.KeyIndex) ?? "off",
                IsSchedule: !string.IsNullOrEmpty(settings.GetValueOrDefault(ScheduleConfigs.Target)));
        }
        catch (ClientException e) when (e.Error == KafkaError.TopicAuthorizationFailed)
        {
            return new(topic, IsKnown: false, IsCompacted: false, Index: "off", IsSchedule: false);
        }
    }
}
