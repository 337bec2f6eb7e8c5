using System.Diagnostics;
using System.Globalization;
using System.Text;
using Akka.Event;
using Chronik.Client;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Journal;

/// <summary>Follows the deletions in the snapshots' topic, and writes the marks by which the broker erases those events.</summary>
/// <remarks>
/// An actor deletes events by raising DeletedTo in its index, a record in the snapshots' topic. The deletion mark goes to the events'
/// topic. The two topics are backed up separately, and a restore with the mark but without the actor's snapshot would lose the actor's
/// state. So each round of the eraser writes marks only for deletions that are in the backup. The position says how far the eraser has read
/// the snapshots' topic. It is saved in that topic, for all instances of the application. It begins at 0, so a journal that switches
/// erasure on also erases the events that were deleted earlier.
/// </remarks>
internal sealed class Eraser(JournalStore store, long eraseMs, ILoggingAdapter log)
{
    private const int FetchesPerReport = 100;
    private const long PauseMsMax = 5_000;

    private static readonly TimeSpan WarningDelay = TimeSpan.FromMinutes(30);
    private static readonly byte[] PositionKey = "eraser/position"u8.ToArray();

    private long _next; // The deletions before this offset have their marks.
    private (long Next, long MarksEnd)? _unsaved; // A position to save once the backup of the events has reached MarksEnd.
    private (long End, long Since) _awaited; // An end of the snapshots' topic that _next must reach, and when the wait began.

    private CancellationToken Stop => store.Events.StopToken;

    public async Task RunAsync()
    {
        using TopicClient client = store.Snapshots.NewClient(Stop);
        while (true)
        {
            try
            {
                await RunRoundAsync(client);
            }
            catch (Exception e) when (!Stop.IsCancellationRequested)
            {
                // After a conflict, another instance has done the same work.
                if (e is not ChronikJournalException { IsConflict: true }) log.Warning("Erasure waits, and tries again: {0}", e.Message);
                await PauseAsync();
            }
        }
    }

    /// <summary>The offset after the last record in the backup; the largest number if the topic has no backup.</summary>
    private static Task<long> BackupEndAsync(TopicClient client, string topic) => client.RetryAsync(async () =>
    {
        IReadOnlyList<SettingRow> settings = await new SettingsOwner(ConfigResourceKind.Topic, topic).ReadAsync(client.Cluster);
        if (!settings.Any(row => row is { Name: "remote.storage.enable", Value: "true" })) return long.MaxValue;
        const int Partition = TopicClient.Partition;
        long lastCopied = (await PartitionOffsets.ListAsync(client.Cluster, topic, [Partition], PartitionOffsets.LastCopied))[Partition];
        return lastCopied + 1;
    });

    private async Task RunRoundAsync(TopicClient client)
    {
        long end = await store.Snapshots.ReadEndOffsetAsync();
        await PauseAsync(); // Standbys get the records before that end meanwhile.
        Position saved =
            await store.Snapshots.ReadLastRecordAsync(PositionKey, Position.Read) ?? new Position(Next: 0, Version: 0, Offset: -1);
        _next = Math.Max(_next, saved.Next);
        // Skip the record that stores the position. Otherwise each save would advance the position, and cause another save.
        if (_next == saved.Offset) _next++;
        (long Next, long MarksEnd)? fromEarlierRound = _unsaved;
        if (_next < end) await EraseToAsync(client, Math.Min(end, await BackupEndAsync(client, store.Snapshots.Name)));
        WarnIfBackupIsLate(end);

        // After a restore or a take-over, the saved position must not be beyond a deletion whose mark was lost. So a round saves only the
        // position of an earlier round, and only once the backup has the marks of that round.
        if (fromEarlierRound is not { } done || await BackupEndAsync(client, store.Events.Name) < done.MarksEnd) return;
        if (done.Next > saved.Next) await store.Snapshots.WriteAsync("the eraser", [saved.AdvancedTo(done.Next)]);
        _unsaved = null;
    }

    /// <summary>
    /// Writes the marks for the deletions before <c>end</c>. Advances <c>_next</c>, and sets <c>_unsaved</c> if it is null.
    /// </summary>
    private async Task EraseToAsync(TopicClient client, long end)
    {
        for (int fetches = 1; _next < end; fetches++)
        {
            if (fetches % FetchesPerReport == 0) log.Info("Erasure has read {0} of {1} offsets of {2}.", _next, end, store.Snapshots.Name);
            (List<Deletion> found, long next) = TopicClient.Select<Deletion>(await client.FetchAsync(_next), end, DeletionOf);
            await Task.WhenAll(found.GroupBy(deletion => deletion.PersistenceId).Select(ofActor => EraseAsync(ofActor.Last())));
            _next = next;
            if (_next >= end) _unsaved ??= (_next, await store.Events.ReadEndOffsetAsync());
        }
    }

    private void WarnIfBackupIsLate(long end)
    {
        bool isLate = _next < _awaited.End && Stopwatch.GetElapsedTime(_awaited.Since) > WarningDelay;
        if (isLate) log.Warning("Erasure waits for the backup of {0}, which lacks offset {1}.", store.Snapshots.Name, _next);
        if (isLate || _next >= _awaited.End) _awaited = (end, Stopwatch.GetTimestamp());
    }

    private Deletion? DeletionOf(in RecordView record)
    {
        if (ActorIndex.PersistenceIdOf(record) is not { } id) return null;
        try
        {
            long deletedTo = ActorIndex.Read(store.Snapshots.Name, record).DeletedTo;
            return deletedTo > 0 ? new Deletion(id, deletedTo) : null;
        }
        catch (ChronikJournalException e)
        {
            log.Warning("Erasure skips a record, so that it holds up no other actor: {0}", e.Message);
            return null;
        }
    }

    private async Task EraseAsync(Deletion deletion)
    {
        // After a restore, a recovery may undo a deletion, and the actor may reuse those sequence numbers. So read the highest number
        // (events.Version) first, and the current deletion second: if new events exist by the first read, the second shows the undo.
        string id = deletion.PersistenceId;
        KeyPage events = await store.Events.ReadAsync(KeyQueryKind.State, StoredEvent.KeyOf(id));
        if (deletion.To <= events.DeletedTo) return;
        Deletion? current = await store.Snapshots.ReadLastRecordAsync<Deletion>(ActorIndex.KeyOf(id), DeletionOf);
        long to = Math.Min(Math.Min(deletion.To, events.Version), current?.To ?? 0);
        if (to <= events.DeletedTo) return;
        try
        {
            await store.Events.WriteAsync(id, [StoredEvent.DeletionMarkOf(id, to)]);
        }
        catch (ChronikJournalException e) when (e.IsConflict)
        {
            // The conflict is harmless if another instance of the application has written the mark.
            if ((await store.Reader.StateAsync(id)).ErasedTo < to) throw new ChronikJournalException($"{id} is not erased: {e.Message}", e);
        }
    }

    // A deletion may wait for more than one round, so a pause takes at most a quarter of the time for erasure.
    private Task PauseAsync() => Task.Delay(TimeSpan.FromMilliseconds(Math.Min(PauseMsMax, eraseMs / 4)), Stop);

    private sealed record Deletion(string PersistenceId, long To);

    /// <param name="Next">The deletions before this offset have their marks.</param>
    /// <param name="Offset">Where the position itself is stored.</param>
    private sealed record Position(long Next, long Version, long Offset)
    {
        public static Position? Read(in RecordView record) => record.IsValueNull
            ? null
            : new(long.Parse(record.Value, CultureInfo.InvariantCulture), VersionHeader.Read(record), record.Offset.Value);

        public NewRecord AdvancedTo(long next) =>
            new(PositionKey, Encoding.UTF8.GetBytes($"{next}"), [JournalHeaders.Of(JournalHeaders.Version, Version + 1)], Timestamp: null);
    }
}
