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
    /// <exception cref="ObjectStoreException">The message shows each outcome that differs.</exception>
    public static void RequireNeedless(RestorePlan plan)
    {
        List<RestoredTopic> topics = [.. plan.Topics.Where(topic => !TopicNames.IsInternal(topic.Topic.Name))];
        List<RestoredTopic> torn = topics.FindAll(topic => CutRecords(topic) > 0);
        List<RestoredTopic> ahead = topics.Count > 1 ? topics.FindAll(topic => KeptRecords(topic) > 0 && IsCompacted(topic)) : [];
        if (torn.Count == 0 && ahead.Count == 0) return;
        List<string> outcomes = [$"--exact skips no work, but cuts {Count(topics, LaterRecords)}"];
        if (topics.Exists(topic => KeptRecords(topic) > 0))
        {
            string risk = ahead.Count == 0 ? "" : $": compacted topics keep {Count(ahead, KeptRecords)} from after the point";
            outcomes.Add($"--point cuts {Count(torn, CutRecords)}, but a program that stores its own position may skip work{risk}");
        }

        if (torn.Count > 0) outcomes.Add("--latest cuts nothing, but transactions may come back in part, and groups may skip work");
        throw new ObjectStoreException(
            "the store has records that are newer than its restore point, so the restore needs a choice; nothing was done. "
            + $"{string.Join(". ", outcomes)}. Records that are cut stay in the store. With --dry-run, each option shows its result.");

        bool IsCompacted(RestoredTopic topic)
        {
            const string Key = TopicConfigs.CleanupPolicy;
            string? policy = topic.Topic.Configs.GetValueOrDefault(Key) ?? plan.Settings?.TopicDefaults.GetValueOrDefault(Key);
            return policy is not null && TopicConfigs.Compacts(Key, policy);
        }
    }

    private static long LaterRecords(RestoredTopic topic) => topic.Partitions.Sum(partition => partition.ExactCutRecords);

    private static long CutRecords(RestoredTopic topic) => topic.Partitions.Sum(partition => partition.CutRecords ?? 0);

    private static long KeptRecords(RestoredTopic topic) => LaterRecords(topic) - CutRecords(topic);

    /// <summary>Such as "12 records (orders: 10, prices: 2)".</summary>
    private static string Count(List<RestoredTopic> topics, Func<RestoredTopic, long> records)
    {
        List<RestoredTopic> affected = [.. topics.Where(topic => records(topic) > 0).OrderByDescending(records)];
        if (affected.Count == 0) return "no record";
        string names = string.Join(", ", affected.Take(NamesShown).Select(topic => $"{topic.Topic.Name}: {records(topic)}"));
        string more = affected.Count > NamesShown ? $", and {affected.Count - NamesShown} more topics" : "";
        long sum = affected.Sum(records);
        return $"{sum} {(sum == 1 ? "record" : "records")} ({names}{more})";
    }
}
