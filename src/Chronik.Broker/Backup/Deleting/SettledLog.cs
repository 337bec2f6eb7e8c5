using Chronik.Model;
using Chronik.Replication;

namespace Chronik.Broker.Backup;

/// <summary>
/// A snapshot of a log whose deletions may take effect in the store, because the store has all records that the cluster had then. See
/// <see cref="DeletionGate"/>.
/// </summary>
/// <param name="Remote">The ranges at that time; null if only the start is known.</param>
internal sealed record SettledLog(KafkaOffset Start, RemoteLog? Remote)
{
    private (int Epoch, long Count)? _lastRewrite;

    /// <summary>True if the log no longer needed this range at the snapshot. False for the ranges of a later rewrite.</summary>
    public bool MayDelete(RemoteRange range)
    {
        if (Remote is null || !Remote.MayDelete(range)) return false;
        _lastRewrite ??= Remote.Ranges.Where(listed => listed.IsRewritten).Select(OrderOf).DefaultIfEmpty().Max();
        return !range.IsRewritten || OrderOf(range).CompareTo(_lastRewrite.Value) < 0;
    }

    private static (int Epoch, long Count) OrderOf(RemoteRange range) => (range.Epoch.Value, range.Rewrite);
}
