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
        (long retentionMs, long retentionBytes) = RemoteConfigs.LocalLimits(ConfigValueOf);
        // The last upload stands for the present time, so that no node's clock decides.
        long nowMs = topic.LatestUpload?.ToUnixTimeMilliseconds() ?? 0;
        IReadOnlyList<RemoteRange> ranges = plan.Chosen();
        long bytesLeft = ranges.Sum(range => range.Bytes);
        long? localStart = null;

        // The last range is always downloaded: a cluster that still runs may replace its object.
        for (int i = 0; i < ranges.Count - 1; i++)
        {
            // A range stays only in the store if the restored log can reuse its object, and the local retention would delete it.
            bool precedesGap = ranges[i].Next != ranges[i + 1].First;
            if (precedesGap || ranges[i].IsRewritten || !plan.MayReference(ranges[i])) break;
            bytesLeft -= ranges[i].Bytes;
            bool isOld = retentionMs >= 0 && nowMs - ranges[i].MaxTimestamp > retentionMs;
            bool isSurplus = retentionBytes >= 0 && bytesLeft >= retentionBytes;
            if (!isOld && !isSurplus) break;
            localStart = ranges[i].Next.Value;
        }

        return plan with { LocalStart = localStart };

        // The topic's total retention counts as unlimited (-1) here, because only a local retention leaves records in the store alone. The
        // total retention deletes records later, both on disk and in the store.
        string ConfigValueOf(string key) => key is TopicConfigs.RetentionMs or TopicConfigs.RetentionBytes
            ? "-1"
            : topic.Topic.Configs.GetValueOrDefault(key) ?? defaults?.GetValueOrDefault(key) ?? TopicConfigs.Find(key)!.Default;
    }
}
