using Chronik.Client;

namespace Chronik.Hosting;

/// <summary>The offset that the next commit stores for a partition.</summary>
internal readonly record struct UncommittedOffset(int Number, AssignedPartition Partition, long Done);

/// <summary>The records of a group's member, from their fetch to their commit. Thread-safe.</summary>
/// <remarks>
/// Here, a delivery is a record that the application has taken, and a page holds the records of one fetch. Each partition has four offsets,
/// which say how far its records are fetched, taken by the application, done (acknowledged without a gap) and
/// committed.
/// </remarks>
/// <param name="maxInFlight">The limit for taken records that are not done, even if they are acknowledged.</param>
internal sealed class Deliveries(int maxInFlight)
{
    private const int PagesMax = 2; // One is fetched while the application works on the other.

    private readonly Lock _lock = new();
    private readonly Signal _changed = new();
    private readonly Signal _needsFetch = new();
    private readonly Dictionary<int, AssignedPartition> _partitions = [];
    private readonly Queue<Queue<ReadRecord>> _pages = new();
    private Guid _topicId;
    private int _generation; // Rises when the fetched records are dropped, so that running fetches are ignored. Not Kafka's generation.
    private int _inFlight;
    private bool _isPaused;
    private bool _isDraining;

    private bool IsFetchNeeded => _partitions.Count > 0 && _pages.Count < PagesMax;

    /// <param name="changed">If there is no record: completes when another call makes sense.</param>
    public Delivery? TryTake(out Task changed)
    {
        lock (_lock)
        {
            bool hasRecord = !_isPaused && !_isDraining && _inFlight < maxInFlight && _pages.Count > 0;
            changed = hasRecord ? Task.CompletedTask : _changed.Next;
            return hasRecord ? Take() : null;
        }
    }

    public void Acknowledge(Delivery delivery)
    {
        AssignedPartition partition = delivery.Partition;
        lock (_lock)
        {
            Traces.EndSpan(delivery.Span);
            delivery.IsAcknowledged = true;
            bool wasFull = _inFlight == maxInFlight;
            while (partition.InFlight.TryPeek(out Delivery? oldest) && oldest.IsAcknowledged)
            {
                partition.InFlight.Dequeue();
                partition.DoneOffset = oldest.Record.Offset + 1;
                _inFlight--;
            }

            if (wasFull || _isDraining) _changed.Set();
        }
    }

    /// <summary>Gives out no more records. Completes when all taken ones are acknowledged.</summary>
    public async Task DrainAsync()
    {
        lock (_lock) _isDraining = true;
        while (NextChange() is { } change) await change.ConfigureAwait(false);

        Task? NextChange()
        {
            lock (_lock) return _inFlight == 0 ? null : _changed.Next;
        }
    }

    /// <summary>The first record without an acknowledgement of each partition.</summary>
    public Delivery[] FindOldest()
    {
        lock (_lock) return [.. _partitions.Values.SelectMany(partition => partition.InFlight.Take(1))];
    }

    /// <summary>No record is taken during a pause, because another member may read the partitions by now.</summary>
    public void SetPaused(bool isPaused)
    {
        lock (_lock)
        {
            if (_isPaused && !isPaused) _changed.Set();
            _isPaused = isPaused;
        }
    }

    /// <summary>Drops the partitions that a rebalance has taken away, so that no later commit names them.</summary>
    public void KeepOnly(HashSet<int> partitions)
    {
        lock (_lock) RevokeAndDropPages(SpanError.Revoked, (number, _) => !partitions.Contains(number));
    }

    /// <summary>Takes the result of a rebalance. A partition that stays continues after the records that were taken.</summary>
    /// <param name="committed">The group's offset in each partition of this member; -1 if it has none.</param>
    public void Assign(IReadOnlyDictionary<int, long> committed)
    {
        lock (_lock)
        {
            // A partition that stays also starts afresh if another member has read further, or if the group's offset was deleted.
            RevokeAndDropPages(SpanError.Revoked, (number, assigned) =>
                !committed.TryGetValue(number, out long offset) || assigned.IsReplacedBy(offset));
            foreach ((int number, long offset) in committed)
            {
                _partitions.TryAdd(number, new AssignedPartition(Math.Max(0, offset)));
                AssignedPartition assigned = _partitions[number];
                if (assigned.CommittedOffset != AssignedPartition.OfOldTopic) assigned.CommittedOffset = Math.Max(0, offset);
            }
        }
    }

    /// <summary>
    /// Reads from offset 0 after the topic was deleted and created again. The next commit replaces the old topic's offsets.
    /// </summary>
    public void Restart(Guid topicId)
    {
        lock (_lock)
        {
            int[] assigned = [.. _partitions.Keys];
            _topicId = topicId;
            Close();
            foreach (int number in assigned)
                _partitions[number] = new AssignedPartition(0) { CommittedOffset = AssignedPartition.OfOldTopic };
        }
    }

    public void Close()
    {
        lock (_lock) RevokeAndDropPages(SpanError.NotAcknowledged, (_, _) => true);
    }

    /// <summary>Waits until more records are needed. Returns where to fetch them; no position after the timeout.</summary>
    public async Task<(int Generation, Dictionary<int, long> Positions)> NextFetchAsync(TimeSpan timeout, CancellationToken stop)
    {
        Task needed;
        lock (_lock) needed = IsFetchNeeded ? Task.CompletedTask : _needsFetch.Next;
        await needed.WaitAsync(timeout, stop).Quietly();
        lock (_lock)
        {
            if (!IsFetchNeeded) return (_generation, []);
            return (_generation, _partitions.ToDictionary(entry => entry.Key, entry => entry.Value.FetchedOffset));
        }
    }

    /// <summary>Takes fetched records, unless a rebalance has come between.</summary>
    public void Add(int generation, Guid topicId, Queue<ReadRecord> page, Dictionary<int, long> next)
    {
        lock (_lock)
        {
            if (generation != _generation) return;
            _topicId = topicId;
            foreach ((int number, long offset) in next) _partitions[number].FetchedOffset = offset;
            if (page.Count == 0) return;
            _pages.Enqueue(page);
            _changed.Set();
        }
    }

    public List<UncommittedOffset> FindUncommitted(out Guid topicId)
    {
        lock (_lock)
        {
            topicId = _topicId;
            List<UncommittedOffset> uncommitted = [];
            foreach ((int number, AssignedPartition partition) in _partitions)
            {
                if (partition.DoneOffset != partition.CommittedOffset) uncommitted.Add(new(number, partition, partition.DoneOffset));
            }

            return uncommitted;
        }
    }

    private Delivery Take()
    {
        ReadRecord record = _pages.Peek().Dequeue();
        if (_pages.Peek().Count == 0)
        {
            _pages.Dequeue();
            _needsFetch.Set();
        }

        AssignedPartition partition = _partitions[record.Partition];
        Delivery delivery = new(this, partition, record);
        partition.TakenOffset = record.Offset + 1;
        partition.InFlight.Enqueue(delivery);
        _inFlight++;
        return delivery;
    }

    /// <summary>Removes the matching partitions, and drops all pages. The other partitions fetch their dropped records again.</summary>
    private void RevokeAndDropPages(SpanError cause, Func<int, AssignedPartition, bool> isRevoked)
    {
        foreach ((int number, AssignedPartition partition) in _partitions.Where(entry => isRevoked(entry.Key, entry.Value)).ToList())
        {
            _partitions.Remove(number);
            partition.IsRevoked = true;
            while (partition.InFlight.TryDequeue(out Delivery? delivery))
            {
                Traces.EndSpan(delivery.Span, cause);
                _inFlight--;
            }
        }

        foreach (AssignedPartition partition in _partitions.Values) partition.FetchedOffset = partition.TakenOffset;
        _generation++;
        _pages.Clear();
        _needsFetch.Set();
        _changed.Set();
    }
}
