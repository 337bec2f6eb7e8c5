using System.Collections.Immutable;
using Chronik.Model;
using Chronik.Replication;

namespace Chronik.Broker.Backup;

/// <summary>What a leader remembers of its partition's cleanings.</summary>
/// <param name="Last">Null if the next cleaning is due.</param>
/// <param name="DeletedAt">The timestamp of the last request to delete.</param>
/// <param name="LastEpochs">For objects of a former cluster: the epoch of the last batch.</param>
internal sealed record CleaningRecord(LastCleaning? Last, long? DeletedAt, ImmutableDictionary<RemoteRange, LeaderEpoch> LastEpochs)
{
    public static readonly CleaningRecord None = new(null, null, []);
}

/// <param name="Wait">From the timestamp <paramref name="At"/> until more objects may go; null if none waits.</param>
internal sealed record LastCleaning(CleanedLog Log, long At, TimeSpan? Wait);

/// <summary>The values whose change makes a cleaning due.</summary>
internal readonly record struct CleanedLog(KafkaOffset StoredStart, KafkaOffset Start, bool IsEmpty, long? EraseMs)
{
    /// <summary>
    /// A log start that the store does not have yet frees no object. It is included only with key.erase.ms, because it may make an erasure
    /// overdue.
    /// </summary>
    public static CleanedLog Of(PartitionView view, CopyState state) => new(
        state.StoredStart, view.Config.EraseMs is null ? state.StoredStart : view.LogStartOffset, view.Remote.Listed.IsEmpty,
        view.Config.EraseMs);
}
