using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using Akka.Actor;
using Akka.Configuration;
using Akka.Persistence;
using Akka.Persistence.Journal;
using Chronik.Client;
using Chronik.Hosting;
using Chronik.Model;

namespace Chronik.Journal;

/// <summary>The journal plugin of Akka.Persistence. A failed write stops its actor; after a rejected one, the actor continues.</summary>
/// <remarks>
/// An incarnation is one run of a persistent actor. If two incarnations write the same sequence number, the broker refuses the second
/// write: a conflict. Sequence numbers must have no gaps, so an empty record, a filler, takes the place of a rejected event.
/// </remarks>
internal sealed class ChronikJournal(Config section) : AsyncWriteJournal
{
    public const string Identifier = "akka.persistence.journal.chronik-journal";

    private readonly ExtendedActorSystem _system = (ExtendedActorSystem)Context.System;
    private readonly JournalStore _store = JournalStore.Of(Context.System, JournalSettings.Read(section));
    private readonly ActorQueues _queues = new();
    private readonly SnapshotGaps _gaps = new(Context.System.Log.Escaping());

    // An incarnation writes nothing after a failure: if its event 5 has lost a conflict, its event 6 would follow the winner's 5. The key
    // is the WriterGuid. All events of an incarnation share that string object, so the weak entry lives as long as it is needed.
    private readonly ConditionalWeakTable<string, Exception> _failedWriters = [];

    public override Task<PersistenceHealthCheckResult> CheckHealthAsync(CancellationToken cancellationToken = default) =>
        _store.Events.CheckHealthAsync(cancellationToken);

    public override Task<long> ReadHighestSequenceNrAsync(string persistenceId, long fromSequenceNr, CancellationToken cancellationToken) =>
        _queues.RunAsync(persistenceId, async () =>
        {
            Task<long> highest = _store.Reader.ReadHighestNumberAsync(persistenceId);
            Task<ActorIndex> index = _store.Indexes.RepairAsync(persistenceId);
            await Task.WhenAll(highest, index);
            long repaired = Math.Max(await highest, (await index).LastEvent); // A repair may have written fillers meanwhile.
            _gaps.OnRecovery(persistenceId, repaired, snapshot: fromSequenceNr);
            if (repaired <= fromSequenceNr) _store.Loads.Take(persistenceId); // No replay follows.
            return repaired;
        });

    public override async Task ReplayMessagesAsync(
        IActorContext context, string persistenceId, long fromSequenceNr, long toSequenceNr, long max,
        Action<IPersistentRepresentation> recoveryCallback)
    {
        long? loadedVersion = _store.Loads.Take(persistenceId);
        if (max <= 0) return;
        ActorIndex index = await _store.Indexes.ReadAsync(persistenceId);

        // An earlier incarnation may have saved a snapshot and deleted its events after this recovery loaded an older snapshot. With
        // neither of them, the actor would continue with a wrong state.
        bool hasMissedSnapshot = index.Snapshots.Any(entry => entry.Id > loadedVersion && entry.LastEvent >= fromSequenceNr);
        if (hasMissedSnapshot && index.DeletedTo >= fromSequenceNr)
        {
            throw new ChronikJournalException(
                $"Another incarnation of {persistenceId} has saved a snapshot and deleted events during this recovery. Restart the actor.");
        }

        long from = Math.Max(fromSequenceNr, index.DeletedTo + 1);
        await foreach (StoredEvent stored in _store.Reader.ReadAsync(persistenceId, from, toSequenceNr))
        {
            if (stored.Payload?.Deserialize(_system, stored.Place) is not { } payload) continue;
            recoveryCallback(new Persistent(
                payload, stored.SequenceNr, persistenceId, stored.AdapterManifest, writerGuid: stored.Writer, timestamp: stored.Ticks));
            max--;
            if (max == 0) return;
        }
    }

    // Akka passes the writes of one actor.
    protected override Task<IImmutableList<Exception?>> WriteMessagesAsync(
        IEnumerable<AtomicWrite> messages, CancellationToken cancellationToken)
    {
        AtomicWrite[] writes = [.. messages];
        return writes.Length == 0
            ? Task.FromResult<IImmutableList<Exception?>>([])
            : _queues.RunAsync(writes[0].PersistenceId, () => WriteAsync(writes, cancellationToken));
    }

    protected override Task DeleteMessagesToAsync(string persistenceId, long toSequenceNr, CancellationToken cancellationToken) =>
        _queues.RunAsync(persistenceId, () => _store.Indexes.ChangeAsync(persistenceId, (index, highest) =>
            index with { DeletedTo = Math.Max(index.DeletedTo, Math.Min(toSequenceNr, highest)) }));

    private static IImmutableList<IPersistentRepresentation> EventsOf(AtomicWrite write) =>
        (IImmutableList<IPersistentRepresentation>)write.Payload;

    private async Task<IImmutableList<Exception?>> WriteAsync(AtomicWrite[] writes, CancellationToken cancel)
    {
        string persistenceId = writes[0].PersistenceId;
        string writer = EventsOf(writes[0])[0].WriterGuid ?? "";
        if (_failedWriters.TryGetValue(writer, out Exception? firstFailure))
            throw new ChronikJournalException($"An earlier write of {persistenceId} has failed: {firstFailure.Message}", firstFailure);
        try
        {
            await _store.Events.OpenAsync();
            List<NewRecord[]> groups = [];
            ImmutableArray<Exception?> rejections = [.. writes.Select(write => Serialize(write, groups))];
            IEnumerable<NewRecord> fillers = _gaps.TakeFillers(persistenceId, writer, writes[0].LowestSequenceNr);
            foreach (NewRecord[] records in Join(fillers.Chunk(1).Concat(groups)))
            {
                cancel.ThrowIfCancellationRequested();
                await WriteBatchAsync(persistenceId, records);
            }

            return rejections;
        }
        catch (Exception e) when (writer.Length > 0)
        {
            _failedWriters.AddOrUpdate(writer, e);
            throw;
        }
    }

    private async Task WriteBatchAsync(string persistenceId, NewRecord[] records)
    {
        try
        {
            await _store.Events.WriteAsync(persistenceId, records);
        }
        catch (ChronikJournalException e) when (e.IsConflict)
        {
            // The broker has one error for a number that is taken and for one that is too high. If this read fails, the conflict stands.
            Task<KeyPage> state = _store.Events.ReadAsync(KeyQueryKind.State, StoredEvent.KeyOf(persistenceId));
            await state.Quietly();
            long previous = JournalHeaders.VersionOf(records[0]) - 1;
            if (!state.IsCompletedSuccessfully || (await state).Version >= previous) throw;
            throw new ChronikJournalException(
                $"{persistenceId} is ahead of the journal: {_store.Events.Name} lacks its event {previous}. "
                + "The topic may have been emptied or restored. Restart the actor, so that it recovers again.");
        }
    }

    /// <summary>
    /// Adds the write's records to <c>groups</c> as one group, which must stay in one batch, and returns null. If the write is rejected,
    /// adds fillers instead, and returns the reason.
    /// </summary>
    private Exception? Serialize(AtomicWrite write, List<NewRecord[]> groups)
    {
        try
        {
            long now = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();
            NewRecord[] records = [.. EventsOf(write).Select(persistent => StoredEvent.RecordOf(_system, persistent, now))];
            _store.Events.RequireFit(records);
            groups.Add(records);
            return null;
        }
        catch (Exception e)
        {
            foreach (IPersistentRepresentation rejected in EventsOf(write))
                groups.Add([StoredEvent.FillerOf(rejected.PersistenceId, rejected.SequenceNr)]);
            return e;
        }
    }

    /// <summary>Joins small groups up to the size of a batch.</summary>
    private IEnumerable<NewRecord[]> Join(IEnumerable<NewRecord[]> groups)
    {
        List<NewRecord> joined = [];
        long bytes = 0;
        foreach (NewRecord[] group in groups)
        {
            long size = PartitionBatch.SizeOf(group);
            if (bytes > 0 && bytes + size > _store.Events.BatchBytes)
            {
                yield return [.. joined];
                joined.Clear();
                bytes = 0;
            }

            joined.AddRange(group);
            bytes += size;
        }

        yield return [.. joined];
    }
}
