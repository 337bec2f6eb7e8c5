using Akka.Actor;
using Akka.Configuration;
using Akka.Persistence;
using Akka.Persistence.Snapshot;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Journal;

/// <summary>The snapshot store plugin of Akka.Persistence.</summary>
internal sealed class ChronikSnapshotStore(Config section) : SnapshotStore
{
    // Each save writes the whole index, so an actor that never deletes snapshots would outgrow max.message.bytes.
    public const int KeptSnapshots = 100;

    private readonly ExtendedActorSystem _system = (ExtendedActorSystem)Context.System;
    private readonly JournalStore _store =
        JournalStore.Of(Context.System, JournalSettings.ReadAtPath(Context.System, JournalSettings.WritePluginOf(section)));

    public override Task<PersistenceHealthCheckResult> CheckHealthAsync(CancellationToken cancellationToken = default) =>
        _store.Snapshots.CheckHealthAsync(cancellationToken);

    protected override async Task<SelectedSnapshot?> LoadAsync(
        string persistenceId, SnapshotSelectionCriteria criteria, CancellationToken cancellationToken)
    {
        SnapshotEntry? missing = null;
        while (true)
        {
            ActorIndex index = await _store.Indexes.RepairAsync(persistenceId);
            _store.Loads.Note(persistenceId, index.Version);
            SnapshotEntry? entry = index.Snapshots.Where(saved => Matches(saved, criteria)).MaxBy(saved => saved.SequenceNr);
            if (entry is null) return null;
            if (entry == missing)
                throw new ChronikJournalException($"Snapshot {entry.SequenceNr} of {persistenceId} is missing in {_store.Snapshots.Name}.");
            if (await _store.Snapshots.ReadLastRecordAsync(entry.KeyOf(persistenceId), Deserialize) is { } snapshot)
                return new SelectedSnapshot(new SnapshotMetadata(persistenceId, entry.SequenceNr, entry.Timestamp), snapshot);
            // An earlier incarnation of the actor may just have deleted this snapshot. Read the index again, and fail only if it still
            // lists the snapshot.
            missing = entry;
        }
    }

    protected override Task SaveAsync(SnapshotMetadata metadata, object snapshot, CancellationToken cancellationToken) =>
        _store.Indexes.ChangeAsync(metadata.PersistenceId, (index, highest) =>
        {
            SnapshotEntry added = new(
                Id: index.Version + 1, metadata.SequenceNr, metadata.Timestamp, LastEvent: Math.Min(highest, metadata.SequenceNr));
            IEnumerable<SnapshotEntry> others = index.Snapshots.Where(entry => entry.SequenceNr != added.SequenceNr);
            return index with { Snapshots = [.. others.OrderBy(entry => entry.SequenceNr).TakeLast(KeptSnapshots - 1), added] };
        }, StoredPayload.Of(_system, snapshot));

    protected override Task DeleteAsync(SnapshotMetadata metadata, CancellationToken cancellationToken)
    {
        // MinValue means that the caller has given no time, so a snapshot of any time matches.
        DateTime latest = metadata.Timestamp == DateTime.MinValue ? DateTime.MaxValue : metadata.Timestamp;
        SnapshotSelectionCriteria criteria = new(metadata.SequenceNr, latest, metadata.SequenceNr);
        return DeleteAsync(metadata.PersistenceId, criteria, cancellationToken);
    }

    protected override Task DeleteAsync(string persistenceId, SnapshotSelectionCriteria criteria, CancellationToken cancellationToken) =>
        _store.Indexes.ChangeAsync(persistenceId, (index, _) => index.Without(entry => Matches(entry, criteria)));

    private static bool Matches(SnapshotEntry entry, SnapshotSelectionCriteria criteria) =>
        entry.SequenceNr >= criteria.MinSequenceNr && entry.SequenceNr <= criteria.MaxSequenceNr
        && entry.Timestamp >= (criteria.MinTimestamp ?? DateTime.MinValue) && entry.Timestamp <= criteria.MaxTimeStamp;

    private object? Deserialize(in RecordView record)
    {
        RecordPlace place = new(_store.Snapshots.Name, record.Offset.Value);
        return record.IsValueNull ? null : StoredPayload.Read(record, place).Deserialize(_system, place);
    }
}
