using Chronik.Model;
using Chronik.Replication;

namespace Chronik.Broker.Backup;

/// <summary>A past state of a log. The store has all records that were written in the cluster before that time.</summary>
/// <param name="Remote">The ranges at that time; null if only the start is known.</param>
internal sealed record SettledLog(KafkaOffset Start, RemoteLog? Remote)
{
    private (int Epoch, long Count)? _lastRewrite;

    /// <summary>True if the log had given up this range by then. The ranges of a later rewrite are unlisted too, but needed.</summary>
    public bool MayDelete(RemoteRange range)
    {
        if (Remote is null || !Remote.MayDelete(range)) return false;
        _lastRewrite ??= Remote.Ranges.Where(listed => listed.IsRewritten).Select(OrderOf).DefaultIfEmpty().Max();
        return !range.IsRewritten || OrderOf(range).CompareTo(_lastRewrite.Value) < 0;
    }

    private static (int Epoch, long Count) OrderOf(RemoteRange range) => (range.Epoch.Value, range.Rewrite);
}
