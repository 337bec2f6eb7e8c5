using Akka.Event;
using Chronik.Broker.ObjectStore;
using Chronik.Broker.Partitions;
using Chronik.Model;
using Chronik.ObjectStore;
using Chronik.Replication;

namespace Chronik.Broker.Backup;

/// <summary>
/// Reads records that this node's replicas no longer keep from the object store, for clients, on threads of its own. It downloads parts
/// of objects, and keeps them in a <see cref="PartCache"/>. Thread-safe.
/// </summary>
internal sealed class RemoteReader : IDisposable
{
    private const int MostThreads = 32;

    // A client that waits gets a small part, because it may want only one record. Reading ahead grows to whole objects.
    private const int MostAwaitedBytes = 4 << 20;
    private const int MostAheadBytes = 16 << 20;
    private const int ReadAheadGrowthFactor = 4;
    private const int MostAheadObjects = 16;

    // After a failure the same part is not requested again for this time.
    private static readonly TimeSpan FailurePause = TimeSpan.FromSeconds(1);
    private static readonly RangeRead NodeStopping = new(null, "the node is stopping", At: 0);

    private readonly IObjectStore _store;
    private readonly ObjectStoreStatus _status;
    private readonly TimeProvider _time;
    private readonly RangeReader _rangeReader;
    private readonly ObjectStoreThreads _threads = new("chronik-remote-read", MostThreads);
    private readonly Lock _lock = new();
    private readonly PartCache _cache;
    private readonly RangeIndexes _indexes = new();

    internal RemoteReader(
        ObjectStoreOptions options, IObjectStore store, ObjectStoreStatus status, TimeProvider time, ILoggingAdapter logger)
    {
        _store = store;
        _status = status;
        _time = time;
        _rangeReader = new RangeReader(options, store, time, logger);
        _cache = new PartCache(options.CacheBytes, time);
    }

    /// <summary>The memory of the parts that are kept or being read.</summary>
    internal long CachedBytes
    {
        get
        {
            lock (_lock) return _cache.Bytes;
        }
    }

    /// <summary>Reads a whole object, without keeping it in memory. Never fails.</summary>
    public Task<RangeRead> ReadAsync(Partition partition, RemoteRange range)
    {
        TaskCompletionSource<RangeRead> result = new(TaskCreationOptions.RunContinuationsAsynchronously);
        bool runs = _threads.TryRun(() =>
        {
            RangeRead read = _rangeReader.Read($"{partition.Name}", partition.Id, range, () => IsDeleted(partition, range));
            _status.ReadForClients(read.Bytes);
            result.SetResult(read);
        });
        return runs ? result.Task : Task.FromResult(NodeStopping);
    }

    /// <summary>
    /// Releases a part that the client has read to its end. Once the client has passed the middle of the part, also starts to download the
    /// next part, if memory allows. Of small objects, it downloads several at once.
    /// </summary>
    /// <param name="reached">The offset after the batches that the client got from this range.</param>
    public void ReadAhead(Partition partition, RemoteRange range, KafkaOffset reached)
    {
        PartitionView view = partition.PublishedView;
        KafkaOffset localLogStart = view.Log.LogStartOffset;
        lock (_lock)
        {
            if (_cache.Find(partition.Id, range, new KafkaOffset(reached.Value - 1)) is not { } part) return;
            if (reached >= part.Next || reached >= localLogStart) _cache.Release(part);
            bool isBeforeMiddle = reached - part.First < (part.Next - part.First) / 2;
            if (isBeforeMiddle) return;
            int mostBytes = (int)Math.Min(ReadAheadGrowthFactor * part.Bytes, MostAheadBytes);
            KafkaOffset next = part.Next;
            long aheadBytes = 0;
            RangeSequence ranges = view.Remote.Listed;
            foreach (RemoteRange following in ranges.From(ranges.IndexOfFirstAfter(next)).Take(MostAheadObjects))
            {
                KafkaOffset from = AtLeastFirstOf(following, next);
                if (from >= localLogStart || !TryStartEarly(partition, following, from, mostBytes)) return;
                aheadBytes += following.Bytes;
                if (following.Bytes == 0 || aheadBytes >= PartCache.LeastPartBytes) return;
            }
        }
    }

    public void Dispose()
    {
        _rangeReader.Dispose();
        _threads.Dispose();
    }

    /// <summary>
    /// Reads the part of an object that holds an offset, from memory if it is there. Never fails. Concurrent requests for one offset share
    /// the answer. If memory is short, parts that other clients have not read yet make room.
    /// </summary>
    internal Task<RangeRead> ReadPartAsync(Partition partition, RemoteRange range, KafkaOffset from)
    {
        lock (_lock)
            return TryReadPart(partition, range, from)
                ?? StartDownload(partition, range, AtLeastFirstOf(range, from), PartCache.LeastPartBytes);
    }

    /// <summary>As <see cref="ReadPartAsync"/>, but null if memory is short.</summary>
    internal Task<RangeRead>? TryReadPart(Partition partition, RemoteRange range, KafkaOffset from)
    {
        from = AtLeastFirstOf(range, from);
        lock (_lock)
        {
            if (UseCachedPart(partition, range, from) is { } known) return known.Result.Task;
            return _cache.SizeFor(range, MostAwaitedBytes, isEarly: false) is { } bytes
                ? StartDownload(partition, range, from, bytes)
                : null;
        }
    }

    /// <summary>Notes that a client no longer needs the part with an offset.</summary>
    internal void Release(Partition partition, RemoteRange range, KafkaOffset offset)
    {
        lock (_lock)
        {
            if (_cache.Find(partition.Id, range, AtLeastFirstOf(range, offset)) is { } part) _cache.Release(part);
        }
    }

    private static KafkaOffset AtLeastFirstOf(RemoteRange range, KafkaOffset offset) => offset > range.First ? offset : range.First;

    /// <summary>True if the range has expired or is joined. The client's next request finds the log's present state.</summary>
    private static bool IsDeleted(Partition partition, RemoteRange range) => !partition.PublishedView.Remote.Lists(range);

    /// <summary>Starts a download for which no client waits yet, unless the part is known. False if memory is short.</summary>
    private bool TryStartEarly(Partition partition, RemoteRange range, KafkaOffset from, int mostBytes)
    {
        if (UseCachedPart(partition, range, from) is not null) return true;
        if (_cache.SizeFor(range, mostBytes, isEarly: true) is not { } bytes) return false;
        StartDownload(partition, range, from, bytes);
        return true;
    }

    /// <summary>
    /// Finds the cached part that holds the offset, and marks it as used; null if it must be downloaded. A part whose download has failed
    /// is returned during <see cref="FailurePause"/>, and removed from the cache afterwards.
    /// </summary>
    private CachedPart? UseCachedPart(Partition partition, RemoteRange range, KafkaOffset offset)
    {
        if (_cache.Find(partition.Id, range, offset) is not { } part) return null;
        Task<RangeRead> read = part.Result.Task;
        bool hasFailed = read.IsCompleted && read.Result.Content is null;
        if (!hasFailed)
        {
            _cache.Use(part);
            return part;
        }

        if (_time.GetElapsedTime(read.Result.At) < FailurePause) return part;
        _cache.Remove(part);
        return UseCachedPart(partition, range, offset);
    }

    private Task<RangeRead> StartDownload(Partition partition, RemoteRange range, KafkaOffset from, int bytes)
    {
        CachedPart part = new(partition.Id, range, from, bytes);
        if (!_threads.TryRun(() => Load(partition, part))) return Task.FromResult(NodeStopping);
        _cache.Add(part); // Load cannot finish before this line: it needs the lock, which the caller holds.
        _status.SetCachedBytes(_cache.Bytes);
        return part.Result.Task;
    }

    private void Load(Partition partition, CachedPart part)
    {
        RemoteRange range = part.Key.Range;
        RangeIndex knownIndex;
        lock (_lock) knownIndex = _indexes.Of(partition.Id, range);
        RangePartReader reader = new(_store, partition.Id, range, knownIndex, partition.PublishedView.Epochs.EpochAt, Reserve);
        RangePart? found = null;
        RangeRead read = _rangeReader.Read($"{partition.Name}", partition.Id, range, () => IsDeleted(partition, range), cancellation =>
        {
            found = reader.Read(part.First, part.WantedBytes, cancellation);
            return found?.Content;
        });
        _status.ReadForClients(reader.DownloadedBytes);
        lock (_lock)
        {
            _indexes.Keep(partition.Id, range, knownIndex, reader.Index);
            _cache.Finish(part, found);
            _status.SetCachedBytes(_cache.Bytes);
            part.Result.SetResult(read with { Next = part.Next });
        }

        void Reserve(long bytes)
        {
            lock (_lock) _cache.Reserve(part, bytes);
        }
    }
}
