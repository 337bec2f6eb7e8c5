using Akka.Actor;
using Akka.Persistence;

namespace Chronik.Journal;

/// <summary>After an actor's events, copies and compares its highest sequence number, its snapshots and its deletion.</summary>
internal sealed class ActorImport(
    ExtendedActorSystem system, PluginClient source, PluginClient target, JournalStore store, CancellationToken cancel)
{
    public async Task RunAsync(ImportedActor actor)
    {
        // The snapshot is read first. Otherwise the newest one of a running actor could seem to be ahead of the journal.
        SelectedSnapshot? newest = await source.LoadAsync(actor.Id, long.MaxValue);
        ReplayPage start = await source.ReplayAsync(actor.Id, from: 1, count: 1);
        long highest = Math.Max(start.Highest, newest?.Metadata.SequenceNr ?? 0);
        if (actor.Highest > highest) throw actor.Diverged($"has reached number {actor.Highest} in the target, but {highest} in the source");
        bool hasOtherStart = start.Events.FirstOrDefault()?.SequenceNr != actor.First;
        actor.IsBehind = hasOtherStart || await HasNewEventsAsync(actor, start.Highest);
        if (actor.IsBehind) return;

        ActorIndex index = await store.Indexes.ReadAsync(actor.Id);
        long deletedTo = actor.First is { } first ? first - 1 : highest;
        if (index.DeletedTo > deletedTo) throw actor.Diverged($"has deleted its events up to {index.DeletedTo} only in the target");
        await using ImportWriter writer = new(store.Events, cancel);
        await writer.SkipToAsync(actor, highest);
        await writer.FlushAsync();
        if (source.HasSnapshots) await CopySnapshotsAsync(actor, newest, index.Snapshots);
        if (index.DeletedTo < deletedTo) await target.DeleteEventsAsync(actor.Id, deletedTo);
        if (await store.Reader.HighestAsync(actor.Id) != highest) throw actor.Diverged("has written to the target during the import");
    }

    private async Task<bool> HasNewEventsAsync(ImportedActor actor, long highestInSource)
    {
        if (actor.Last >= highestInSource) return false;
        ReplayPage page = await source.ReplayAsync(actor.Id, actor.Last + 1, count: 1);
        return page.Events.Count > 0;
    }

    private async Task CopySnapshotsAsync(ImportedActor actor, SelectedSnapshot? next, SnapshotEntry[] earlier)
    {
        if (earlier.MaxBy(entry => entry.SequenceNr)?.Timestamp > next?.Metadata.Timestamp)
            throw actor.Diverged("has a newer snapshot in the target");

        // A snapshot store has no list, so each load asks for the snapshot before the last.
        HashSet<long> numbers = [];
        while (next is not null && numbers.Count < ChronikSnapshotStore.KeptSnapshots)
        {
            long number = next.Metadata.SequenceNr;
            if (!numbers.Add(number)) break;
            if (!earlier.Any(entry => entry.SequenceNr == number) || !await TargetHasAsync(next))
            {
                await target.SaveAsync(next);
                if (!await TargetHasAsync(next))
                    throw new ChronikJournalException($"Snapshot {number} of {actor.Id} differs after its import. Check its serializer.");
            }

            next = await source.LoadAsync(actor.Id, number - 1);
        }

        actor.Snapshots = numbers.Count;
        foreach (long deleted in earlier.Select(entry => entry.SequenceNr).Except(numbers))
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
