using Chronik.Model;

namespace Chronik.Metadata;

/// <summary>Sets schedule.id.scope=partition on schedules from below level 6, when their cluster is upgraded or restored.</summary>
/// <remarks>Below that level, a scheduled record's id applies only within its partition, and applications rely on that.</remarks>
internal static class OldSchedules
{
    private const string Note =
        "These schedules keep separate ids in each partition. To let an id apply to all partitions, run 'chronik topic config NAME "
        + $"{ScheduleConfigs.IdScope}=topic' at level 6 or higher";

    /// <summary>Use the draft that adds the topic or raises the level, so that no producer sees the default scope in between.</summary>
    public static void KeepIdScope(Draft draft, IEnumerable<TopicImage> topics, OperatorNotes notes)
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
