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
    private readonly Lazy<(int, long)> _lastOrder =
        new(() => Remote!.Listed.Where(listed => listed.Number > 0).Select(listed => listed.Order).DefaultIfEmpty().Max());

    /// <summary>True if the log no longer needed this range at the snapshot. False for the ranges of a later rewrite or join.</summary>
    public bool MayDelete(RemoteRange range) =>
        Remote is not null && Remote.MayDelete(range) && (range.Number == 0 || range.Order.CompareTo(_lastOrder.Value) < 0);
}
