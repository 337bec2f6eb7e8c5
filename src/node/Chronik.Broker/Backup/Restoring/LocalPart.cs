using Chronik.Metadata;
using Chronik.Model;
using Chronik.ObjectStore;

namespace Chronik.Broker.Backup;

/// <summary>
/// Decides which records of a restored partition come to the brokers' disks: those that its retention would keep there. That matters also
/// without tiering, because the store has all records that have expired since the restore point. They expire again after the restore.
/// </summary>
internal static class LocalPart
{
    /// <param name="defaults">The values of the configs that the topic does not set; null if they are unknown.</param>
    public static RestoredPartition Choose(RestoredTopic topic, RestoredPartition plan, IReadOnlyDictionary<string, string>? defaults)
    {
        if (TopicNames.IsInternal(topic.Topic.Name)) return plan; // Coordinators read only the local log.
        (long retentionMs, long retentionBytes) = RemoteConfigs.LocalLimits(ConfigValueOf);
        // The last upload stands for the present time, so that no node's clock decides.
        long nowMs = topic.LatestUpload?.ToUnixTimeMilliseconds() ?? 0;
        IReadOnlyList<RemoteRange> ranges = plan.Chosen();
        long bytesLeft = ranges.Sum(range => range.Bytes);
        long? localStart = null;

        // The last range is always downloaded: a cluster that still runs may replace its object.
        foreach (RemoteRange range in ranges.SkipLast(1))
        {
            // A range stays only in the store if the restored log can reuse its object, and the local retention would delete it.
            if (range.IsRewritten || !plan.MayReference(range)) break;
            bytesLeft -= range.Bytes;
            bool isOld = retentionMs >= 0 && nowMs - range.MaxTimestamp > retentionMs;
            bool isSurplus = retentionBytes >= 0 && bytesLeft >= retentionBytes;
            if (!isOld && !isSurplus) break;
            localStart = range.Next.Value;
        }

        return plan with { LocalStart = localStart };

        // A topic whose default retention is unknown is restored without a limit.
        string ConfigValueOf(string key) => topic.Topic.Configs.GetValueOrDefault(key) ?? defaults?.GetValueOrDefault(key)
            ?? (key == TopicConfigs.RetentionMs ? "-1" : TopicConfigs.Find(key)!.Default);
    }
}
