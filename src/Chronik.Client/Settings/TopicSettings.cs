using Chronik.Metadata;

namespace Chronik.Client;

/// <summary>Reads and changes the settings of a topic. <see cref="SettingsOwner"/> explains the parameters.</summary>
internal static class TopicSettings
{
    public const string ScheduleTarget = "schedule.target";

    /// <exception cref="ClientException">The broker refuses.</exception>
    public static Task<IReadOnlyList<SettingRow>> ReadAsync(KafkaCluster cluster, string topic, bool explains = false) =>
        Of(topic).ReadAsync(cluster, explains);

    /// <exception cref="ClientException">The broker refuses.</exception>
    public static Task AlterAsync(
        KafkaCluster cluster, string topic, IEnumerable<(string Name, string? Value)> changes, bool isDry = false) =>
        Of(topic).AlterAsync(cluster, changes, isDry);

    public static SettingsOwner Of(string topic) => new(ConfigResourceKind.Topic, topic);
}
