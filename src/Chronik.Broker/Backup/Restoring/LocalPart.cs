using Chronik.Metadata;
using Chronik.Model;
using Chronik.ObjectStore;

namespace Chronik.Broker.Backup;

/// <summary>Decides which records of a restored partition come to the brokers' disks: those that its local retention would keep.</summary>
internal static class LocalPart
{
    /// <param name="defaults">The values of the configs that the topic does not set.</param>
    public static RestoredPartition Choose(RestoredTopic topic, RestoredPartition plan, IReadOnlyDictionary<string, string>? defaults)
    {
        (long ms, long bytes) = RemoteConfigs.LocalLimits(ValueOf);
        // The store's clock decides, and the last range always comes: a cluster that still runs may replace its object.
        long nowMs = topic.LatestUpload?.ToUnixTimeMilliseconds() ?? 0;
        IReadOnlyList<RemoteRange> ranges = plan.Chosen();
        long left = ranges.Sum(range => range.Bytes);
        long? start = null;
        for (int i = 0; i < ranges.Count - 1 && ranges[i].Next == ranges[i + 1].First && !ranges[i].IsRewritten; i++)
        {
            if (!plan.MayName(ranges[i])) break;
            left -= ranges[i].Bytes;
            bool isOld = ms >= 0 && nowMs - ranges[i].MaxTimestamp > ms;
            bool isSurplus = bytes >= 0 && left >= bytes;
            if (!isOld && !isSurplus) break;
            start = ranges[i].Next.Value;
        }

        return plan with { LocalStart = start };

        // Only a local retention leaves records in the store. The topic's retention deletes them in both places, later.
        string ValueOf(string key) => key is TopicConfigs.RetentionMs or TopicConfigs.RetentionBytes
            ? "-1"
            : topic.Topic.Configs.GetValueOrDefault(key) ?? defaults?.GetValueOrDefault(key) ?? TopicConfigs.Find(key)!.Default;
    }
}
