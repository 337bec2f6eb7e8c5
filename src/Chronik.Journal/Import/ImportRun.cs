using System.Diagnostics;
using System.Text;
using Akka.Actor;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Journal;

/// <summary>The steps of one import. It stores no position: the target's records say what earlier runs have copied.</summary>
/// <remarks>
/// An import copies a source journal of another plugin to a Chronik journal, the target. Then it compares each actor's digest on both
/// sides: the sum of the hashes of its events. A filler is an empty record for a sequence number without an event.
/// </remarks>
internal sealed class ImportRun(
    ExtendedActorSystem system, JournalStore store, ImportOptions options, IProgress<ImportProgress>? progress, CancellationToken cancel)
{
    private const int ActorsAtOnce = 32; // Below the usual size of a database's connection pool.

    private readonly Dictionary<string, ImportedActor> _actors = [];
    private readonly Stopwatch _sinceReport = new();
    private readonly Lock _lock = new();
    private long _maxSourceOffset = long.MinValue;

    public static Task ForEachAsync<T>(IEnumerable<T> actors, Func<T, Task> work, CancellationToken cancel) => Parallel.ForEachAsync(
        actors, new ParallelOptions { MaxDegreeOfParallelism = ActorsAtOnce, CancellationToken = cancel }, (actor, _) => new(work(actor)));

    public async Task<ImportResult> RunAsync()
    {
        string snapshotStoreId = $"akka.persistence.snapshot-store.{options.Target}";
        PluginClient sourcePlugin = new(system, options.Journal, options.SnapshotStore, options.Timeout, cancel);
        PluginClient targetPlugin = new(
            system, ChronikImport.JournalPathOf(options.Target), sourcePlugin.HasSnapshots ? snapshotStoreId : null,
            options.Timeout, cancel);
        ImportSource source = new(system, sourcePlugin, options, cancel);
        source.RequireStoredForm();

        await ScanTargetAsync(ImportStep.ReadingTarget, RememberEarlierRun);
        foreach (string id in options.UnlistedIds) GetOrAddActor(id);
        await foreach (string id in source.IdsAsync()) GetOrAddActor(id);
        ImportResult events = await CopyEventsAsync(source);
        await CopyActorsAsync(new ActorImport(system, sourcePlugin, targetPlugin, store, cancel));
        await CompareAsync();
        return events with
        {
            Actors = _actors.Count,
            Snapshots = _actors.Values.Sum(actor => (long)actor.Snapshots),
            Behind = [.. _actors.Values.Where(actor => actor.IsBehind).Select(actor => actor.Id)],
        };
    }

    private ImportedActor GetOrAddActor(string id)
    {
        if (!_actors.ContainsKey(id)) _actors[id] = new ImportedActor(id);
        return _actors[id];
    }

    private void RememberEarlierRun(ImportedActor actor, TargetRecord record)
    {
        actor.HighestInTarget = Math.Max(actor.HighestInTarget, record.Number);
        if (record.Event is not { } imported) return;
        actor.LastOfEarlierRuns = (imported.SequenceNr, imported.Ticks);
        _maxSourceOffset = imported.SourceOffset ?? _maxSourceOffset;
    }

    private async Task<ImportResult> CopyEventsAsync(ImportSource source)
    {
        long all = 0;
        long added = 0;
        long tagged = 0;
        await using ImportWriter writer = new(store.Events, cancel);
        Report(ImportStep.CopyingEvents, done: 0, total: null);
        await foreach (ImportedEvent imported in source.EventsAsync([.. _actors.Keys]))
        {
            ImportedActor actor = GetOrAddActor(imported.PersistenceId);
            actor.FirstRead ??= imported.SequenceNr;
            actor.LastRead = imported.SequenceNr;
            actor.SourceDigest += imported.Digest();
            if (imported.SequenceNr > actor.HighestInTarget)
            {
                // An event that the source committed late can have a lower offset than events of an earlier run. Store the highest offset
                // so far, because the binary search in TranslateOffsetAsync needs offsets that never fall.
                _maxSourceOffset = Math.Max(_maxSourceOffset, imported.SourceOffset ?? long.MinValue);
                await writer.AddAsync(
                    actor, imported.SourceOffset is null ? imported : imported with { SourceOffset = _maxSourceOffset });
                added++;
            }
            else if (imported.SequenceNr >= actor.LastOfEarlierRuns.SequenceNr
                && (imported.SequenceNr, imported.Ticks) != actor.LastOfEarlierRuns)
            {
                // The target has used this number already, for an event with another time or for no event at all.
                throw actor.DivergenceError($"has another event {imported.SequenceNr}");
            }

            if (imported.Tags.Length > 0) tagged++;
            all++;
            Report(ImportStep.CopyingEvents, all, total: null);
        }

        await writer.FlushAsync();
        return new ImportResult { Events = all, NewEvents = added, TaggedEvents = tagged };
    }

    private Task CopyActorsAsync(ActorImport import)
    {
        long done = 0;
        Report(ImportStep.CopyingActors, done, _actors.Count);
        return ForEachAsync(_actors.Values, async actor =>
        {
            await import.RunAsync(actor);
            lock (_lock) Report(ImportStep.CopyingActors, ++done, _actors.Count);
        }, cancel);
    }

    private async Task CompareAsync()
    {
        await ScanTargetAsync(ImportStep.Comparing, (actor, record) =>
        {
            if (record.Number >= actor.FirstRead) actor.TargetDigest += record.Event?.Digest() ?? 0;
        });
        await ForEachAsync(_actors.Values.Where(actor => actor.TargetDigest != actor.SourceDigest), CompareAgainAsync, cancel);
    }

    /// <summary>
    /// Serializes the target's events again, and compares the digests once more. An earlier process may have written equal events as other
    /// bytes, such as a set in another order.
    /// </summary>
    private async Task CompareAgainAsync(ImportedActor actor)
    {
        long digest = 0;
        await foreach (StoredEvent stored in store.Reader.ReadAsync(actor.Id, actor.FirstRead!.Value, actor.HighestInTarget, cancel))
        {
            if (ImportedEvent.Of(stored) is not { } imported) continue;
            object payload = imported.Payload.Deserialize(system, stored.Place);
            ImportedEvent reserialized = imported with { Payload = StoredPayload.Of(system, payload) };
            digest += reserialized.Digest();
        }

        // An actor that is behind has changed in the source during this run. It may have deleted events while they were read.
        if (digest != actor.SourceDigest && !actor.IsBehind) throw actor.DivergenceError("has events with other contents, times or tags");
    }

    private async Task ScanTargetAsync(ImportStep step, Action<ImportedActor, TargetRecord> handle)
    {
        long end = await store.Events.ReadEndOffsetAsync().WaitAsync(cancel);
        Report(step, done: 0, end);
        await foreach (TargetRecord record in store.Events.ScanAsync(0, isLive: false, Read, cancel: cancel))
        {
            handle(GetOrAddActor(record.PersistenceId), record);
            Report(step, record.Offset + 1, end);
        }
    }

    private TargetRecord Read(in RecordView record)
    {
        string id = Encoding.UTF8.GetString(record.Key);
        long offset = record.Offset.Value;
        if (DeletionMark.Read(record) is { } deletedTo) return new(offset, id, deletedTo, Event: null);
        StoredEvent stored = StoredEvent.Read(store.Events.Name, record);
        if (ImportedEvent.Of(stored) is not { } imported) return new(offset, id, stored.SequenceNr, Event: null);
        // Only imported events have the Ticks header.
        if (JournalHeaders.FindText(record, JournalHeaders.Ticks) is null)
            throw new ImportedActor(id).DivergenceError($"has written event {imported.SequenceNr} to {store.Events.Name} itself");
        long? inSource = JournalHeaders.NumberOrNull(record, JournalHeaders.SourceOffset);
        return new(offset, id, imported.SequenceNr, imported with { SourceOffset = inSource });
    }

    private void Report(ImportStep step, long done, long? total)
    {
        cancel.ThrowIfCancellationRequested();
        if (done > 0 && done != total && _sinceReport.Elapsed.TotalSeconds < 1) return;
        progress?.Report(new ImportProgress(step, done, total));
        _sinceReport.Restart();
    }

    /// <param name="Event">Null for a deletion mark or a filler.</param>
    private sealed record TargetRecord(long Offset, string PersistenceId, long Number, ImportedEvent? Event);
}
