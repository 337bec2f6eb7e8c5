using Chronik.Model;

namespace Chronik.Metadata;

/// <summary>Below level 6, each partition of a schedule has its own ids. Programs rely on that, so such a schedule keeps it.</summary>
internal static class OldSchedules
{
    private const string Note =
        "These schedules keep separate ids in each partition. To let an id apply to all partitions, run 'chronik topic config NAME "
        + $"{ScheduleConfigs.IdScope}=topic' at level 6 or higher";

    /// <summary>The caller adds the topic or the new level to the same draft, so that no write meets the other scope in between.</summary>
    public static void KeepIds(Draft draft, IEnumerable<TopicImage> topics, OperatorNotes notes)
    {
        if (draft.Image.Level < FeatureLevel.Recoverable) return;
        foreach (TopicImage topic in topics.Where(LacksScope).OrderBy(topic => topic.Name, StringComparer.Ordinal))
        {
            draft.Add(new ConfigChanged(ConfigResource.OfTopic(topic.Name), ScheduleConfigs.IdScope, ScheduleConfigs.PartitionScope));
            notes.Add(Note, topic.Name);
        }
    }

    private static bool LacksScope(TopicImage topic) =>
        ScheduleConfigs.TargetOf(topic.Configs) is not null && !topic.Configs.ContainsKey(ScheduleConfigs.IdScope);
}
