using Chronik.Metadata;
using Chronik.ObjectStore;

namespace Chronik.Broker.Backup;

/// <summary>Decides whether a restore needs the operator's choice between skipping work and dropping copied records.</summary>
/// <remarks>
/// Records after the restore point are harmless, with two exceptions. Their transactions may be incomplete. And in a compacted topic, they
/// may be a program's position, whose output in another topic the store lacks.
/// </remarks>
internal static class RestoreChoice
{
    private const int NamesShown = 5;

    /// <summary>Throws unless the plan keeps all copied records of the users' topics, and skips no work.</summary>
    /// <param name="plan">Made for <see cref="RestoreTarget.Point"/>.</param>
    /// <exception cref="ObjectStoreException">The message shows both outcomes.</exception>
    public static void RequireNeedless(RestorePlan plan)
    {
        List<RestoredTopic> topics = [.. plan.Topics.Where(topic => !TopicNames.IsInternal(topic.Topic.Name))];
        List<RestoredTopic> later = topics.FindAll(topic => LaterRecords(topic) > 0);
        List<RestoredTopic> torn = topics.FindAll(topic => topic.Partitions.Any(partition => partition.CutRecords > 0));
        List<RestoredTopic> ahead = topics.Count > 1 ? later.FindAll(IsCompacted) : [];
        if (torn.Count == 0 && ahead.Count == 0) return;
        List<string> risks = ["groups may skip work"];
        if (torn.Count > 0) risks.Add($"transactions may come back in part ({List(torn)})");
        if (ahead.Count > 0) risks.Add($"a program's position in a compacted topic may be ahead of its output ({List(ahead)})");
        long records = later.Sum(LaterRecords);
        throw new ObjectStoreException(
            "the store has records that are newer than its restore point, so the restore needs a choice; nothing was done. "
            + $"--exact skips no work, but cuts {records} copied records ({List(later)}); 'chronik topic restore' can still get them. "
            + $"--latest keeps these {records} records, but {string.Join(", and ", risks)}. With --dry-run, each shows its result.");

        bool IsCompacted(RestoredTopic topic)
        {
            const string Key = TopicConfigs.CleanupPolicy;
            string? policy = topic.Topic.Configs.GetValueOrDefault(Key) ?? plan.Settings?.TopicDefaults.GetValueOrDefault(Key);
            return policy is not null && TopicConfigs.Compacts(Key, policy);
        }
    }

    private static long LaterRecords(RestoredTopic topic) => topic.Partitions.Sum(partition => partition.ExactCutRecords);

    private static string List(List<RestoredTopic> topics) =>
        string.Join(", ", topics.OrderByDescending(LaterRecords).Take(NamesShown).Select(one => $"{one.Topic.Name}: {LaterRecords(one)}"))
        + (topics.Count > NamesShown ? $", and {topics.Count - NamesShown} more topics" : "");
}
