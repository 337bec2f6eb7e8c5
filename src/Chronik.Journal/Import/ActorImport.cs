using Akka.Actor;
using Akka.Persistence;

namespace Chronik.Journal;

/// <summary>
/// Finishes the import of an actor whose events are copied. Gives the target journal the same highest sequence number, the same snapshots
/// and the same deleted events as the source journal.
/// </summary>
/// <remarks>
/// The source's application may still run. If an actor has written or deleted events since they were copied, it is marked as behind, and
/// left to the next run. If the target has something that the source lacks, the two have diverged, and the import fails.
/// </remarks>
internal sealed class ActorImport(
    ExtendedActorSystem system, PluginClient source, PluginClient target, JournalStore store, CancellationToken cancel)
{
    public async Task RunAsync(ImportedActor actor)
    {
        // The snapshot is read first. Otherwise the newest one of a running actor could seem to be ahead of the journal.
        SelectedSnapshot? newest = await source.LoadAsync(actor.Id, long.MaxValue);
        ReplayPage firstPage = await source.ReplayAsync(actor.Id, from: 1, count: 1);
        long highest = Math.Max(firstPage.Highest, newest?.Metadata.SequenceNr ?? 0);
        if (actor.HighestInTarget > highest)
            throw actor.DivergenceError($"has reached number {actor.HighestInTarget} in the target, but {highest} in the source");
        bool hasOtherFirstEvent = firstPage.Events.FirstOrDefault()?.SequenceNr != actor.FirstRead;
        actor.IsBehind = hasOtherFirstEvent || await HasNewEventsAsync(actor, firstPage.Highest);
        if (actor.IsBehind) return;

        ActorIndex index = await store.Indexes.ReadAsync(actor.Id);
        // The source has deleted all events before the first one that it delivered. If it delivered none, all are deleted.
        long deletedTo = actor.FirstRead is { } first ? first - 1 : highest;
        if (index.DeletedTo > deletedTo) throw actor.DivergenceError($"has deleted its events up to {index.DeletedTo} only in the target");
        // Raise the target's highest sequence number to the source's, with records that hold no events.
        await using ImportWriter writer = new(store.Events, cancel);
        await writer.SkipToAsync(actor, highest);
        await writer.FlushAsync();
        if (source.HasSnapshots) await CopySnapshotsAsync(actor, newest, index.Snapshots);
        if (index.DeletedTo < deletedTo) await target.DeleteEventsAsync(actor.Id, deletedTo);
        if (await store.Reader.ReadHighestNumberAsync(actor.Id) != highest)
            throw actor.DivergenceError("has written to the target during the import");
    }

    private async Task<bool> HasNewEventsAsync(ImportedActor actor, long highestInSource)
    {
        if (actor.LastRead >= highestInSource) return false;
        ReplayPage page = await source.ReplayAsync(actor.Id, actor.LastRead + 1, count: 1);
        return page.Events.Count > 0;
    }

    /// <summary>Copies <c>snapshot</c>, the source's newest, and the older ones. Then deletes all other snapshots in the target.</summary>
    private async Task CopySnapshotsAsync(ImportedActor actor, SelectedSnapshot? snapshot, SnapshotEntry[] inTarget)
    {
        if (inTarget.MaxBy(entry => entry.SequenceNr)?.Timestamp > snapshot?.Metadata.Timestamp)
            throw actor.DivergenceError("has a newer snapshot in the target");

        // A snapshot store cannot list its snapshots. So each load asks for the newest one below the number that was just copied.
        HashSet<long> copiedNumbers = [];
        while (snapshot is not null && copiedNumbers.Count < ChronikSnapshotStore.KeptSnapshots)
        {
            long number = snapshot.Metadata.SequenceNr;
            if (!copiedNumbers.Add(number)) break;
            if (!inTarget.Any(entry => entry.SequenceNr == number) || !await TargetHasAsync(snapshot))
            {
                await target.SaveAsync(snapshot);
                if (!await TargetHasAsync(snapshot))
                    throw new ChronikJournalException($"Snapshot {number} of {actor.Id} differs after its import. Check its serializer.");
            }

            snapshot = await source.LoadAsync(actor.Id, number - 1);
        }

        actor.Snapshots = copiedNumbers.Count;
        foreach (long deleted in inTarget.Select(entry => entry.SequenceNr).Except(copiedNumbers))
            await target.DeleteSnapshotAsync(actor.Id, deleted);
    }

    private async Task<bool> TargetHasAsync(SelectedSnapshot wanted)
    {
        SnapshotMetadata metadata = wanted.Metadata;
        return await target.LoadAsync(metadata.PersistenceId, metadata.SequenceNr) is { } found
            && found.Metadata.SequenceNr == metadata.SequenceNr
            && found.Metadata.Timestamp == metadata.Timestamp
            && StoredPayload.Of(system, found.Snapshot).Bytes.AsSpan().SequenceEqual(StoredPayload.Of(system, wanted.Snapshot).Bytes);
    }
}
