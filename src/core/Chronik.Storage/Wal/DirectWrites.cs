using Chronik.Model;

namespace Chronik.Storage;

/// <summary>
/// Decides for each write with a <see cref="Placement"/> whether the WAL gets its batches, or only references. For references, the segment
/// must be synced first. The partition's later writes wait meanwhile; those of other partitions pass. Only the WAL's thread uses this.
/// </summary>
internal sealed class DirectWrites(StorageOptions options, WalQueue queue, SyncThreads threads, DiskSaturation disk)
{
    private const int EarlyDivisor = 10; // With the default, a batch of 16 KiB is enough.

    private readonly Dictionary<PartitionId, Waiting> _waiting = [];
    private readonly long _earlyBytes = options.DirectBytes == 0 ? 0 : Math.Max(1, options.DirectBytes / EarlyDivisor);
    private bool _isClosed;

    /// <summary>From so many waiting bytes on, a partition may be written directly now; 0 for never. Thread-safe.</summary>
    public long MinBytes => disk.IsSaturated ? _earlyBytes : options.DirectBytes;

    /// <summary>Takes out the writes that must wait, and adds those whose wait has ended.</summary>
    public void Route(List<WalWrite> writes)
    {
        int passed = 0;
        for (int i = 0; i < writes.Count; i++)
        {
            if (WaitingOf(writes[i]) is { } waiting) waiting.Add(writes[i]);
            else writes[passed++] = writes[i];
        }

        writes.RemoveRange(passed, writes.Count - passed);
        foreach ((PartitionId partitionId, Waiting waiting) in _waiting)
        {
            if (waiting.Sync is { IsDone: false }) continue;
            while (waiting.Writes.TryPeek(out WalWrite? first) && PassOrStartSync(first, waiting)) writes.Add(waiting.Take());
            if (waiting.Writes.Count == 0) _waiting.Remove(partitionId);
        }
    }

    /// <summary>Waits for the running syncs, and starts no more.</summary>
    public void Close()
    {
        _isClosed = true;
        threads.Stop();
    }

    /// <summary>The partition's queue, which a write with a placement creates. Null if the write may pass at once.</summary>
    private Waiting? WaitingOf(WalWrite write)
    {
        if (write.Placement is null && (_waiting.Count == 0 || options.PlantedFault == StorageFault.OvertakeDirect)) return null;
        if (!_waiting.TryGetValue(write.Group, out Waiting? waiting) && write.Placement is not null)
        {
            waiting = new Waiting();
            _waiting.Add(write.Group, waiting);
        }

        return waiting;
    }

    /// <summary>
    /// Sets <see cref="WalWrite.IsDirect"/>. Returns true if the write may go to the WAL now; otherwise starts a sync of its segment.
    /// </summary>
    private bool PassOrStartSync(WalWrite write, Waiting waiting)
    {
        if (write.Placement is not { } placed) return true;
        write.IsDirect = placed.Segment.Sync.IsDurableTo(placed.To);
        if (write.IsDirect || _isClosed || waiting.Sync is { HasFailed: true }) return true;

        // A sync of its own pays only for many bytes, and only while the disk is busy. On an idle disk it would double the latency.
        bool isWorthSync = waiting.Bytes >= options.DirectBytes && queue.Bytes >= options.DirectQueueBytes;
        bool isEarly = !isWorthSync && waiting.Bytes >= MinBytes && disk.TryTakeEarlySync();
        if (!isWorthSync && !isEarly) return true;
        waiting.Sync = threads.Start(placed.Segment, gathers: isEarly);
        return false;
    }

    private sealed class Waiting
    {
        public Queue<WalWrite> Writes { get; } = new();

        public long Bytes { get; private set; }

        /// <summary>The latest sync for these writes.</summary>
        public SyncJob? Sync { get; set; }

        public void Add(WalWrite write)
        {
            Writes.Enqueue(write);
            Bytes += write.QueuedBytes;
        }

        public WalWrite Take()
        {
            Bytes -= Writes.Peek().QueuedBytes;
            return Writes.Dequeue();
        }
    }
}
