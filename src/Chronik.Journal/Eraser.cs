using System.Globalization;
using System.Text;
using Akka.Event;
using Chronik.Clients;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Journal;

/// <summary>Follows the deletions in the snapshots' topic, and writes the marks by which the broker erases those events.</summary>
/// <remarks>
/// The two topics are copied separately. A restore that had a mark, but not the snapshot before it, would lose the actor's whole state.
/// So a mark waits until the backup has its deletion. The topic also holds the eraser's position, which all instances of the application
/// share. It begins at 0, so a journal that switches erasure on catches up.
/// </remarks>
internal sealed class Eraser(JournalStore store, long eraseMs, ILoggingAdapter log)
{
    private const int FetchesPerReport = 100;
    private const long PauseMsMax = 5_000;

    private static readonly byte[] PositionKey = "eraser/position"u8.ToArray();

    private CancellationToken Stop => store.Events.Stop;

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

    /// <summary>An actor without events and snapshots has no state to lose, so its mark need not wait.</summary>
    public async Task EraseIfEmptyAsync(string persistenceId, ActorIndex index)
    {
        if (index is { Snapshots: [], DeletedTo: > 0 } && index.DeletedTo == await store.Reader.HighestAsync(persistenceId))
            await EraseAsync(new Deletion(persistenceId, index.DeletedTo));
    }

    /// <summary>The offset after the last record in the backup; the largest number if the topic has no backup.</summary>
    private static Task<long> CopiedEndAsync(TopicClient client, string topic) => client.RetryAsync(async () =>
    {
        IReadOnlyList<SettingRow> settings = await new SettingsOwner(ConfigResourceKind.Topic, topic).ReadAsync(client.Cluster);
        if (!IsOn("remote.storage.enable") || IsOn("remote.log.copy.disable")) return long.MaxValue;
        const int Partition = TopicClient.Partition;
        return 1 + (await PartitionOffsets.ListAsync(client.Cluster, topic, [Partition], PartitionOffsets.LastCopied))[Partition];

        bool IsOn(string name) => settings.Any(row => row.Name == name && row.Value == "true");
    });

    private async Task RunRoundAsync(TopicClient client)
    {
        long end = await store.Snapshots.EndAsync();
        await PauseAsync(); // Standbys get the records before that end meanwhile.
        Position position = await store.Snapshots.LastAsync(PositionKey, Position.Read) ?? new Position(0, 0, -1);
        if (position.HasWorkBefore(end)) end = Math.Min(end, await CopiedEndAsync(client, store.Snapshots.Name));
        if (!position.HasWorkBefore(end)) return;
        bool hasDeletions = false;
        for ((long from, int fetches) = (position.Next, 1); from < end; fetches++)
        {
            if (fetches % FetchesPerReport == 0) log.Info("Erasure has read {0} of {1} offsets of {2}.", from, end, store.Snapshots.Name);
            (List<Deletion> found, from) = TopicClient.Select<Deletion>(await client.FetchAsync(from), end, DeletionOf);
            hasDeletions |= found.Count > 0;
            await Task.WhenAll(found.GroupBy(one => one.PersistenceId).Select(same => EraseAsync(same.Last())));
        }

        // A restore must not find the position beyond deletions whose marks it lacks.
        long marksEnd = await store.Events.EndAsync();
        while (hasDeletions && await CopiedEndAsync(client, store.Events.Name) < marksEnd) await PauseAsync();
        await store.Snapshots.WriteAsync("the eraser", [position.MovedTo(end)]);
    }

    private Deletion? DeletionOf(in RecordView record)
    {
        if (ActorIndex.PersistenceIdOf(record) is not { } id) return null;
        try
        {
            return ActorIndex.Read(store.Snapshots.Name, record).DeletedTo is > 0 and long to ? new Deletion(id, to) : null;
        }
        catch (ChronikJournalException e)
        {
            log.Warning("Erasure skips a record, so that it holds up no other actor: {0}", e.Message);
            return null;
        }
    }

    private async Task EraseAsync(Deletion deletion)
    {
        // After a restore, a recovery may take a deletion back, and the actor may use its numbers again. Hence the order of these reads.
        string id = deletion.PersistenceId;
        KeyPage events = await store.Events.ReadAsync(KeyQueryKind.State, StoredEvent.KeyOf(id));
        if (deletion.To <= events.DeletedTo) return;
        Deletion? current = await store.Snapshots.LastAsync<Deletion>(ActorIndex.KeyOf(id), DeletionOf);
        long to = Math.Min(deletion.To, current?.To ?? 0);
        if (to <= events.DeletedTo || to > events.Version) return;
        try
        {
            NewRecord mark = new(StoredEvent.KeyOf(id), Value: null, [JournalHeaders.Of(DeletionMark.Name, to)], Timestamp: null);
            await store.Events.WriteAsync(id, [mark]);
        }
        catch (ChronikJournalException e) when (e.IsConflict)
        {
            if ((await store.Reader.StateAsync(id)).ErasedTo < to) throw new ChronikJournalException($"{id} is not erased: {e.Message}", e);
        }
    }

    private Task PauseAsync() => Task.Delay(TimeSpan.FromMilliseconds(Math.Min(PauseMsMax, eraseMs / 4)), Stop);

    private sealed record Deletion(string PersistenceId, long To);

    /// <param name="Next">The deletions before this offset have their marks.</param>
    /// <param name="Offset">Where the position itself is stored.</param>
    private sealed record Position(long Next, long Version, long Offset)
    {
        public static Position? Read(in RecordView record) => record.IsValueNull
            ? null
            : new(long.Parse(record.Value, CultureInfo.InvariantCulture), VersionHeader.Read(record), record.Offset.Value);

        /// <summary>The position's own record is no work, or an idle journal would write for ever.</summary>
        public bool HasWorkBefore(long end) => end > (Offset == Next ? Next + 1 : Next);

        public NewRecord MovedTo(long next) =>
            new(PositionKey, Encoding.UTF8.GetBytes($"{next}"), [JournalHeaders.Of(JournalHeaders.Version, Version + 1)], Timestamp: null);
    }
}
