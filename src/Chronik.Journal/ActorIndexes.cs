using Chronik.Client;

namespace Chronik.Journal;

/// <summary>Reads and changes each actor's <see cref="ActorIndex"/>. An index and its snapshots change in one batch. Thread-safe.</summary>
/// <remarks>
/// Snapshots here are those of Akka.Persistence. A deleted event is only hidden by the index; an erased event is gone from the log. A
/// filler is an empty record that uses up a sequence number. <c>highest</c> is the actor's last number in the events' topic.
/// </remarks>
internal sealed class ActorIndexes(JournalTopic topic, EventReader events, JournalTopic eventsTopic, bool erases)
{
    private const int Attempts = 5;
    private const int FillersPerWrite = 100;

    private readonly ActorQueues _queues = new();

    public async Task<ActorIndex> ReadAsync(string persistenceId) =>
        await topic.ReadLastRecordAsync(ActorIndex.KeyOf(persistenceId), (in record) => ActorIndex.Read(topic.Name, record))
            ?? ActorIndex.Empty;

    /// <summary>
    /// Reads an index for a recovery. After a standby's take-over, its snapshots and its deletion may cover events that were lost. They
    /// would look valid again once the actor has reused those numbers. So this method removes them for good, or else writes fillers.
    /// </summary>
    public async Task<ActorIndex> RepairAsync(string persistenceId)
    {
        ActorIndex found = await _queues.RunAsync(persistenceId, () => ReadAsync(persistenceId));
        if (found.LastEvent == 0 || found.LastEvent <= await events.ReadHighestNumberAsync(persistenceId)) return found;
        // Events are missing. This throws if an operator has truncated the topic: the snapshots may then be all that is left.
        await events.RequireUntruncatedAsync(persistenceId);
        if (await _queues.RunAsync(persistenceId, () => TryWriteFillersAsync(persistenceId, found))) return found;
        return await ChangeAsync(persistenceId, (index, highest) =>
        {
            ActorIndex repaired = index.Without(entry => entry.LastEvent > highest);
            // Undo the deletion if the snapshot that replaced the deleted events was just removed, or if the deletion covers lost events.
            bool hasLostSnapshot = repaired != index && !repaired.Snapshots.Any(entry => entry.LastEvent >= index.DeletedTo);
            return hasLostSnapshot || index.DeletedTo > highest ? repaired with { DeletedTo = 0 } : repaired;
        });
    }

    /// <param name="change">Takes the index and the actor's highest sequence number.</param>
    /// <param name="snapshot">The snapshot that the change appends, if any.</param>
    public Task<ActorIndex> ChangeAsync(string persistenceId, Func<ActorIndex, long, ActorIndex> change, StoredPayload? snapshot = null) =>
        _queues.RunAsync(persistenceId, async () =>
        {
            for (int attempt = 1; ; attempt++)
            {
                // The index is read before the highest sequence number. Otherwise it could cover newer events, which would seem lost.
                ActorIndex before = await ReadAsync(persistenceId);
                ActorIndex after = change(before, await events.ReadHighestNumberAsync(persistenceId));
                try
                {
                    if (after != before) await WriteAsync(persistenceId, before, after, snapshot);
                    return after;
                }
                catch (ChronikJournalException e) when (e.IsConflict && attempt < Attempts)
                {
                    // Another node has changed the index meanwhile.
                }
            }
        });

    /// <summary>
    /// An actor with erased events cannot recover without its snapshot. To keep the snapshot valid, this writes fillers for the lost
    /// events. Returns false, and writes nothing, if none of the actor's events can have been erased.
    /// </summary>
    private async Task<bool> TryWriteFillersAsync(string persistenceId, ActorIndex index)
    {
        (long highest, long erasedTo) = await events.StateAsync(persistenceId);
        bool mayBeErased = erasedTo > 0 || (erases && index.DeletedTo > 0);
        if (!mayBeErased) return false;
        while (highest < index.LastEvent)
        {
            NewRecord[] fillers = new NewRecord[Math.Min(FillersPerWrite, index.LastEvent - highest)];
            for (int i = 0; i < fillers.Length; i++) fillers[i] = StoredEvent.FillerOf(persistenceId, highest + 1 + i);
            highest += fillers.Length;
            await eventsTopic.WriteAsync(persistenceId, fillers);
        }

        return true;
    }

    private Task WriteAsync(string persistenceId, ActorIndex before, ActorIndex after, StoredPayload? snapshot)
    {
        NewRecord[] added = [];
        if (snapshot is not null)
        {
            byte[] key = after.Snapshots[^1].KeyOf(persistenceId);
            added = [new(key, snapshot.Bytes, [.. snapshot.Headers(SnapshotEntry.Version)], Timestamp: null)];
        }

        IEnumerable<NewRecord> removed = before.Snapshots.Except(after.Snapshots).Select(entry => entry.TombstoneOf(persistenceId));
        NewRecord[] records = [after.RecordOf(persistenceId), .. added, .. removed];
        topic.RequireFit(records);
        return topic.WriteAsync(persistenceId, records);
    }
}
