using System.Collections.Concurrent;
using Chronik.Model;
using Chronik.Storage;

namespace Chronik.Persistence;

/// <param name="SequenceNr">The last event that the snapshot covers.</param>
/// <param name="Ticks">When it was made, in UTC ticks.</param>
internal sealed record StoredSnapshot(long SequenceNr, long Ticks, byte[] Bytes);

/// <summary>
/// The snapshots of a node's own actors. Each persistence id has a storage group without entries, whose checkpoint holds all its snapshots.
/// A checkpoint is replaced as a whole, so a crash leaves either the new snapshots or the earlier ones. Thread-safe.
/// </summary>
internal sealed class Snapshots
{
    private const byte StateVersion = 0;

    private readonly NodeStorage _storage;
    private readonly ConcurrentDictionary<PartitionId, SnapshotSet> _sets = new();

    public Snapshots(NodeStorage storage)
    {
        _storage = storage;
        foreach (PartitionId partitionId in storage.Recovered.Keys)
        {
            if (partitionId.Partition != PersistenceGroup.SnapshotsPartition) continue;
            ReadOnlyMemory<byte> state = storage.TakeRecovered(partitionId)?.Checkpoint?.State ?? default;
            _sets[partitionId] = new SnapshotSet { Stored = ReadState(partitionId, state) };
        }
    }

    /// <summary>Oldest first.</summary>
    public IReadOnlyList<StoredSnapshot> Of(string persistenceId) =>
        _sets.TryGetValue(PersistenceGroup.PartitionIdOf(persistenceId, PersistenceGroup.SnapshotsPartition), out SnapshotSet? set)
            ? set.Stored
            : [];

    /// <summary>Saves a snapshot, in place of one with the same sequence number. Completes when it is durable.</summary>
    public Task SaveAsync(string persistenceId, StoredSnapshot snapshot) => ChangeAsync(
        persistenceId,
        stored => [.. stored.Where(old => old.SequenceNr != snapshot.SequenceNr).Append(snapshot).OrderBy(old => old.SequenceNr)]);

    /// <summary>Deletes the matching snapshots. Completes when that is durable.</summary>
    public Task DeleteAsync(string persistenceId, Predicate<StoredSnapshot> match) =>
        ChangeAsync(persistenceId, stored => [.. stored.Where(snapshot => !match(snapshot))]);

    private async Task ChangeAsync(string persistenceId, Func<IReadOnlyList<StoredSnapshot>, StoredSnapshot[]> change)
    {
        PartitionId partitionId = PersistenceGroup.PartitionIdOf(persistenceId, PersistenceGroup.SnapshotsPartition);
        SnapshotSet set = _sets.GetOrAdd(partitionId, static _ => new SnapshotSet());
        await set.ChangeLock.WaitAsync().ConfigureAwait(false);
        try
        {
            StoredSnapshot[] changed = change(set.Stored);
            if (changed.SequenceEqual(set.Stored)) return;
            await _storage.CheckpointAsync(partitionId, LogIndex.Zero, StateOf(changed)).ConfigureAwait(false);
            set.Stored = changed;
        }
        finally
        {
            set.ChangeLock.Release();
        }
    }

    private static byte[] StateOf(StoredSnapshot[] snapshots)
    {
        using MemoryStream state = new();
        using BinaryWriter writer = new(state);
        writer.Write(StateVersion);
        writer.Write(snapshots.Length);
        foreach (StoredSnapshot snapshot in snapshots)
        {
            writer.Write(snapshot.SequenceNr);
            writer.Write(snapshot.Ticks);
            writer.Write(snapshot.Bytes.Length);
            writer.Write(snapshot.Bytes);
        }

        return state.ToArray();
    }

    private static StoredSnapshot[] ReadState(PartitionId partitionId, ReadOnlyMemory<byte> state)
    {
        using BinaryReader reader = new(new MemoryStream(state.ToArray()));
        byte version = reader.ReadByte();
        if (version > StateVersion)
            throw new StorageException(
                $"the snapshots of group {partitionId} are of version {version}; this broker reads up to {StateVersion}");
        StoredSnapshot[] snapshots = new StoredSnapshot[reader.ReadInt32()];
        for (int i = 0; i < snapshots.Length; i++)
            snapshots[i] = new StoredSnapshot(reader.ReadInt64(), reader.ReadInt64(), reader.ReadBytes(reader.ReadInt32()));
        return snapshots;
    }

    private sealed class SnapshotSet
    {
        public SemaphoreSlim ChangeLock { get; } = new(1);

        public volatile StoredSnapshot[] Stored = [];
    }
}
