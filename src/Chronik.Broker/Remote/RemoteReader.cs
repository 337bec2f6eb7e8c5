using Akka.Event;
using Chronik.Broker.ObjectStore;
using Chronik.Broker.Partitions;
using Chronik.Model;
using Chronik.ObjectStore;

namespace Chronik.Broker.Remote;

/// <summary>
/// Reads records that this node's replicas no longer keep from the object store, for clients, on threads of its own.
/// Recently read objects stay in memory. Thread-safe.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class RemoteReader : IDisposable
{
    private const int ClientThreads = 4;

    // After a failure the same object is not requested again for this time.
    private static readonly TimeSpan FailurePause = TimeSpan.FromSeconds(1);

    private readonly ObjectStoreOptions _options;
    private readonly ObjectStoreStatus _status;
    private readonly TimeProvider _time;
    private readonly RangeReader _ranges;
    private readonly ObjectStoreThreads _clients = new("chronik-remote-read", ClientThreads);
    private readonly Lock _lock = new();
    private readonly Dictionary<(PartitionId, RemoteRange), LinkedListNode<Reading>> _readings = [];
    private readonly LinkedList<Reading> _byUse = []; // The most recently used is last.
    private long _bytes;

    internal RemoteReader(
        ObjectStoreOptions options, IObjectStore store, ObjectStoreStatus status, TimeProvider time, ILoggingAdapter logger)
    {
        _options = options;
        _status = status;
        _time = time;
        _ranges = new RangeReader(options, store, time, logger);
    }

    /// <summary>
    /// Reads an object for a client, from memory if it is there. Never fails. Concurrent requests for one object share the answer.
    /// </summary>
    public Task<RangeRead> ReadAsync(Partition partition, RemoteRange range)
    {
        Reading reading;
        lock (_lock)
        {
            if (_readings.TryGetValue((partition.Id, range), out LinkedListNode<Reading>? known))
            {
                _byUse.Remove(known);
                if (!IsOver(known.Value))
                {
                    _byUse.AddLast(known);
                    return known.Value.Result.Task;
                }
            }

            reading = new Reading(partition.Id, range);
            _readings[(partition.Id, range)] = _byUse.AddLast(reading);
        }

        bool runs = _clients.TryRun(() =>
        {
            RangeRead read =
                _ranges.Read($"{partition.Name}", partition.Id, range, () => partition.Published.LogStartOffset >= range.Next);
            reading.Result.SetResult(read);
            _status.ReadForClients(read.Bytes);
            MakeRoom(read.Bytes);
        });
        if (!runs) reading.Result.SetResult(new RangeRead(null, "the node is stopping", 0));
        return reading.Result.Task;
    }

    /// <summary>Reads the next object ahead when a client has passed the middle of this one and memory allows it.</summary>
    public void ReadAhead(Partition partition, RemoteRange range, KafkaOffset reached)
    {
        if (reached.Value - range.First.Value < (range.Next.Value - range.First.Value) / 2 || _options.CacheBytes < 4 * range.Bytes) return;
        if (partition.Published.Remote.FindFrom(range.Next) is { } next && next.First < partition.Published.Log.LogStartOffset)
            _ = ReadAsync(partition, next);
    }

    public void Dispose()
    {
        _ranges.Dispose();
        _clients.Dispose();
    }

    private bool IsOver(Reading reading) =>
        reading.Result.Task is { IsCompletedSuccessfully: true, Result: { Content: null, At: var failed } }
        && _time.GetElapsedTime(failed) >= FailurePause;

    /// <summary>Drops the least recently used objects when the cache exceeds its limit.</summary>
    private void MakeRoom(long bytes)
    {
        lock (_lock)
        {
            _bytes += bytes;
            for (LinkedListNode<Reading>? node = _byUse.First; node is not null && _bytes > _options.CacheBytes;)
            {
                LinkedListNode<Reading> reading = node;
                node = node.Next;
                if (reading.Value.Result.Task is not { IsCompletedSuccessfully: true } read) continue;
                _bytes -= read.Result.Bytes;
                _byUse.Remove(reading);
                _readings.Remove((reading.Value.Group, reading.Value.Range));
            }

            _status.Cached(_bytes);
        }
    }

    private sealed class Reading(PartitionId partitionId, RemoteRange range)
    {
        public PartitionId Group => partitionId;

        public RemoteRange Range => range;

        public TaskCompletionSource<RangeRead> Result { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
    }
}
