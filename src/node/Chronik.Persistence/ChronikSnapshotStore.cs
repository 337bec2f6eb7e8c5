using Akka.Persistence;
using Akka.Persistence.Snapshot;

namespace Chronik.Persistence;

/// <summary>
/// The snapshot store of a node's own actors, in the node's storage. Selected by <c>akka.persistence.snapshot-store.plugin =
/// "chronik.snapshot-store"</c>.
/// </summary>
/// <remarks>
/// A confirmed snapshot survives a crash. A crash during a save leaves the earlier snapshots as they were. All snapshots of a persistence
/// id are written together, so an actor should delete those that it no longer needs.
/// </remarks>
internal sealed class ChronikSnapshotStore : SnapshotStore
{
    private readonly Snapshots _snapshots = ChronikPersistence.Of(Context.System).Snapshots;
    private readonly PayloadCodec _codec = new(Context.System);

    protected override Task<SelectedSnapshot> LoadAsync(
        string persistenceId, SnapshotSelectionCriteria criteria, CancellationToken cancellationToken)
    {
        StoredSnapshot? latest = _snapshots.Of(persistenceId).LastOrDefault(snapshot => Matches(snapshot, criteria));
        if (latest is null) return Task.FromResult<SelectedSnapshot>(null!);
        SnapshotMetadata metadata = new(persistenceId, latest.SequenceNr, new DateTime(latest.Ticks, DateTimeKind.Utc));
        return Task.FromResult(new SelectedSnapshot(metadata, _codec.DecodeSnapshot(latest.Bytes)));
    }

    protected override Task SaveAsync(SnapshotMetadata metadata, object snapshot, CancellationToken cancellationToken)
    {
        StoredSnapshot stored = new(metadata.SequenceNr, metadata.Timestamp.Ticks, _codec.EncodeSnapshot(snapshot));
        return _snapshots.SaveAsync(metadata.PersistenceId, stored);
    }

    protected override Task DeleteAsync(SnapshotMetadata metadata, CancellationToken cancellationToken) => _snapshots.DeleteAsync(
        metadata.PersistenceId,
        snapshot => snapshot.SequenceNr == metadata.SequenceNr
                    && (metadata.Timestamp == DateTime.MinValue || metadata.Timestamp.Ticks == snapshot.Ticks));

    protected override Task DeleteAsync(
        string persistenceId, SnapshotSelectionCriteria criteria, CancellationToken cancellationToken) =>
        _snapshots.DeleteAsync(persistenceId, snapshot => Matches(snapshot, criteria));

    private static bool Matches(StoredSnapshot snapshot, SnapshotSelectionCriteria criteria) =>
        snapshot.SequenceNr <= criteria.MaxSequenceNr
        && snapshot.SequenceNr >= criteria.MinSequenceNr
        && snapshot.Ticks <= criteria.MaxTimeStamp.Ticks
        && (criteria.MinTimestamp is not { } min || snapshot.Ticks >= min.Ticks);
}
