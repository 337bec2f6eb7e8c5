namespace Chronik.Metadata;

/// <summary>Sets schedule.id.scope=partition on the schedules of an old cluster, when it is migrated or restored.</summary>
internal static class OldSchedules
{
    /// <summary>Up to this level, a scheduled record's id applies only within its partition, and applications rely on that.</summary>
    public const int Level = 5;

    private const string Note =
        "These schedules keep separate ids in each partition. To let an id apply to all partitions, run 'chronik topic config NAME "
        + $"{ScheduleConfigs.IdScope}=topic'";

    /// <summary>Use the draft that adds the topic or raises the level, so that no producer sees the default scope in between.</summary>
    public static void KeepIdScope(Draft draft, OperatorNotes notes)
    {
        foreach (TopicImage topic in draft.Image.Topics.Values.Where(LacksScope).OrderBy(topic => topic.Name, StringComparer.Ordinal))
        {
            draft.Add(new ConfigChanged(ConfigResource.OfTopic(topic.Name), ScheduleConfigs.IdScope, ScheduleConfigs.PartitionScope));
            notes.Add(Note, topic.Name);
        }
    }

    // With one partition, an id already applies to the whole topic. The default keeps that, also when partitions are added.
    private static bool LacksScope(TopicImage topic) =>
        ScheduleConfigs.SharesIds(topic) && !topic.Configs.ContainsKey(ScheduleConfigs.IdScope);
}
