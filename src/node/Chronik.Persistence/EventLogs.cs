using System.Collections.Concurrent;
using Chronik.Model;
using Chronik.Storage;

namespace Chronik.Persistence;

/// <summary>The event logs of a node, one per persistence id. Thread-safe.</summary>
internal sealed class EventLogs
{
    private readonly NodeStorage _storage;
    private readonly BufferPool _pool;
    private readonly ConcurrentDictionary<PartitionId, EventLog> _logs = new();

    /// <summary>Takes all recovered event logs. An actor that never starts again would otherwise keep entries in the WAL.</summary>
    public EventLogs(NodeStorage storage, BufferPool pool)
    {
        _storage = storage;
        _pool = pool;
        foreach (PartitionId partitionId in storage.Recovered.Keys
            .Where(partitionId => partitionId.Partition == PersistenceGroup.EventsPartition))
            _logs[partitionId] = new EventLog(storage, pool, partitionId, storage.TakeRecovered(partitionId));
    }

    public EventLog Of(string persistenceId) => _logs.GetOrAdd(
        PersistenceGroup.PartitionIdOf(persistenceId, PersistenceGroup.EventsPartition),
        static (partitionId, logs) => new EventLog(logs._storage, logs._pool, partitionId, null),
        this);

    /// <summary>Called when the storage wants a group's entries out of the WAL; must not block.</summary>
    public void CheckpointSoon(PartitionId partitionId)
    {
        if (_logs.TryGetValue(partitionId, out EventLog? log)) _ = Task.Run(log.CheckpointAsync);
    }
}
