using System.Collections.Concurrent;
using Akka.Event;
using Chronik.Client;

namespace Chronik.Journal;

/// <summary>Lets an actor continue from a snapshot that is ahead of its last event. One call at a time for each actor.</summary>
/// <remarks>
/// The journal cannot drop a snapshot of another plugin, and the broker allows no gaps in the numbers. So the actor's first write begins
/// with fillers. They start after the last event that the recovery has seen, and so conflict with any write since then. One deletion mark
/// would be smaller, but could erase such a write instead.
/// </remarks>
internal sealed class SnapshotGaps(ILoggingAdapter log)
{
    private readonly ConcurrentDictionary<string, Gap> _gaps = new();

    /// <param name="snapshot">The sequence number of the recovery's snapshot; 0 if it has none.</param>
    public void OnRecovery(string persistenceId, long highest, long snapshot)
    {
        if (snapshot > highest) _gaps[persistenceId] = new Gap(highest, snapshot);
        else if (_gaps.TryGetValue(persistenceId, out Gap gap) && gap.Highest != highest) _gaps.TryRemove(persistenceId, out _);
    }

    /// <summary>Returns the records that must precede a write. Only one write gets them.</summary>
    /// <param name="first">The write's first sequence number.</param>
    public IEnumerable<NewRecord> TakeFillers(string persistenceId, string writer, long first)
    {
        if (!_gaps.TryRemove(persistenceId, out Gap gap)) return [];
        if (first != gap.Snapshot + 1 || writer == gap.OtherWriter)
        {
            // This incarnation has not recovered from the snapshot. The gap stays, so that the one that has gets a conflict.
            _gaps[persistenceId] = gap with { OtherWriter = writer };
            return [];
        }

        log.Warning(
            "{0} continues from its snapshot, but the journal lacks its events {1} to {2}.", persistenceId, gap.Highest + 1, gap.Snapshot);
        return Enumerable.Sequence(gap.Highest + 1, gap.Snapshot, step: 1)
            .Select(number => StoredEvent.FillerOfLost(persistenceId, number, lostTo: gap.Snapshot));
    }

    private readonly record struct Gap(long Highest, long Snapshot, string? OtherWriter = null);
}
