using Akka.Event;
using Chronik.Broker.ObjectStore;
using Chronik.Broker.Partitions;
using Chronik.Model;
using Chronik.ObjectStore;

namespace Chronik.Broker.Remote;

/// <summary>
/// Reads records that this node's replicas no longer keep from the object store, one whole object at a time, on threads of its own.
/// Recently read objects stay in memory. Thread-safe.
/// </summary>
public sealed class RemoteReader : IDisposable
{
    private const int ClientThreads = 4;
    private const int ReplicaThreads = 2;
    private const int MostReported = 100;

    // After a failure the same object is not requested again for this time.
    private static readonly TimeSpan FailurePause = TimeSpan.FromSeconds(1);

    // The same problem is logged at most once in this time.
    private static readonly TimeSpan ReportPause = TimeSpan.FromMinutes(1);

    private readonly ObjectStoreOptions _options;
    private readonly IObjectStore _store;
    private readonly ObjectStoreStatus _status;
    private readonly TimeProvider _time;
    private readonly ILoggingAdapter _logger;
    private readonly ObjectStoreThreads _clients = new("chronik-remote-read", ClientThreads);
    private readonly ObjectStoreThreads _replicas = new("chronik-remote-fill", ReplicaThreads);
    private readonly CancellationTokenSource _stop = new();
    private readonly Lock _lock = new();
    private readonly Dictionary<(PartitionId, RemoteRange), LinkedListNode<Reading>> _readings = [];
    private readonly LinkedList<Reading> _byUse = []; // The most recently used is last.
    private readonly Dictionary<string, long> _reported = []; // Logged problems, with the time.
    private long _bytes;

    internal RemoteReader(
        ObjectStoreOptions options, IObjectStore store, ObjectStoreStatus status, TimeProvider time, ILoggingAdapter logger)
    {
        _options = options;
        _store = store;
        _status = status;
        _time = time;
        _logger = logger;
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
            RangeRead read = Read($"{partition.Name}", partition.Id, range, () => partition.Published.LogStartOffset >= range.Next);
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

    /// <summary>Reads an object for a replica that is being filled, without keeping it in memory. Never fails.</summary>
    internal Task<RangeRead> ReadForReplicaAsync(PartitionId partitionId, RemoteRange range)
    {
        TaskCompletionSource<RangeRead> result = new(TaskCreationOptions.RunContinuationsAsynchronously);
        bool runs = _replicas.TryRun(() =>
        {
            RangeRead read = Read($"{partitionId}", partitionId, range, () => false);
            _status.Restored(read.Bytes);
            result.SetResult(read);
        });
        return runs ? result.Task : Task.FromResult(new RangeRead(null, "the node is stopping", 0));
    }

    public void Dispose()
    {
        _stop.Cancel();
        _clients.Dispose();
        _replicas.Dispose();
    }

    private bool IsOver(Reading reading) =>
        reading.Result.Task is { IsCompletedSuccessfully: true, Result: { Content: null, At: var failed } }
        && _time.GetElapsedTime(failed) >= FailurePause;

    private RangeRead Read(string name, PartitionId partitionId, RemoteRange range, Func<bool> isDeleted)
    {
        string key = StoreKeys.Range(partitionId, range);
        using CancellationTokenSource deadline = CancellationTokenSource.CreateLinkedTokenSource(_stop.Token);
        deadline.CancelAfter(_options.ReadDeadline);
        try
        {
            if (_store.Read(key, deadline.Token) is { } bytes) return new RangeRead(RangeObject.Open(bytes, partitionId, range), null, 0);
            return isDeleted()
                ? new RangeRead(null, null, _time.GetTimestamp())
                : Fail($"{name} lacks the records {range.First} to {range.Next}: {key} is not in {_store.Name}. Put it back.");
        }
        catch (InvalidDataException damage)
        {
            return Fail($"{name}: {key} in {_store.Name} is damaged: {damage.Message}. Put an intact copy in its place.");
        }
        catch (OperationCanceledException)
        {
            return Fail($"{_store.Name} did not answer within {_options.ReadDeadline.TotalSeconds:0} s: old records cannot be read now");
        }
        catch (Exception failure)
        {
            return Fail($"old records cannot be read now: {failure.Message}");
        }
    }

    private RangeRead Fail(string trouble)
    {
        long now = _time.GetTimestamp();
        bool isNews;
        lock (_lock)
        {
            isNews = !_reported.TryGetValue(trouble, out long at) || _time.GetElapsedTime(at, now) >= ReportPause;
            if (_reported.Count >= MostReported) _reported.Clear();
            if (isNews) _reported[trouble] = now;
        }

        if (isNews && !_stop.IsCancellationRequested) _logger.Warning("{0}", trouble);
        return new RangeRead(null, trouble, now);
    }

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

/// <summary>The result of reading an object.</summary>
/// <param name="Content">The object's records; null when it could not be read.</param>
/// <param name="Trouble">The reason for a failure; null also when the records were deleted meanwhile.</param>
/// <param name="At">The time of the failure, as a timestamp.</param>
public sealed record RangeRead(RangeContent? Content, string? Trouble, long At)
{
    internal int Bytes => Content?.Batches.Length ?? 0;
}
