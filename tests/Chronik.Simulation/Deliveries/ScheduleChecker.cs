using Chronik.Broker.Liveness;
using Chronik.Model;
using Chronik.Protocol.RecordBatches;
using Chronik.Simulation.Checks;
using Chronik.Simulation.World;

namespace Chronik.Simulation.Deliveries;

/// <summary>Each record of one schedule must arrive once, and once more for each schedule.resume.at. None may be early.</summary>
internal sealed class ScheduleChecker
{
    /// <summary>No run waits for a record that is due after this time.</summary>
    public const long DistantMs = 30 * TimeSpan.MillisecondsPerMinute;

    private readonly Simulation _sim;
    private readonly Group _group;
    private readonly Dictionary<long, Scheduled> _byOffset = [];
    private readonly Dictionary<string, Scheduled> _byId = [];
    private readonly Dictionary<string, long> _namedAtMs = []; // The latest timestamp with each id.
    private readonly Dictionary<string, long> _lastNamedAt = []; // The virtual time of the last commit with each id.
    private readonly List<long> _resumedAtMs = [];
    private long _uncertainTo; // After a take-over, the records before this offset may be missing or repeated.

    public ScheduleChecker(Simulation sim, Group group)
    {
        (_sim, _group) = (sim, group);
        group.Check.Records.Committed += Waits;
    }

    /// <summary>The checker of the lost cluster from which the partition is restored, or null.</summary>
    public ScheduleChecker? Former { get; init; }

    /// <summary>The checkers of the topic's other partitions.</summary>
    public required Func<IEnumerable<ScheduleChecker>> Siblings { get; init; }

    /// <summary>A write with this id begins in another partition. Returns the check for the moment of its acknowledgement.</summary>
    public Action ExpectCancellation(string id)
    {
        Scheduled? record = _byId.GetValueOrDefault(id);
        long shownEnd = _group.ShownEnd; // Only a leader acknowledges, and a follower with space may be ahead of it.
        return () =>
        {
            if (record is not { IsCancelled: false } || record.DueMs <= _sim.Clocks.LatestMs) return;
            long offset = _byOffset.FirstOrDefault(one => ReferenceEquals(one.Value, record)).Key;
            if (offset >= shownEnd) return; // A full disk delays its acknowledgement, so the two writes have no order.
            if (!IsOver(offset, record)) throw Violation(offset, "still waits after another partition has acknowledged its id");
        };
    }

    public void TakenOver() => _uncertainTo = _byOffset.Keys.DefaultIfEmpty(-1).Max() + 1;

    public bool IsCancelled(long offset) => _byOffset.GetValueOrDefault(offset) is { IsCancelled: true };

    public void Resumes(long timeMs)
    {
        _resumedAtMs.Add(timeMs);
        foreach (Scheduled record in _byOffset.Values) record.Owed = record.DueMs >= timeMs ? record.Arrivals.Count + 1 : 1;
    }

    public void Arrives(Group target, in RecordBatchView batch)
    {
        _sim.Used.Add(Feature.Schedule);
        foreach (RecordView copy in batch.Records())
        {
            if (!long.TryParse(Batches.Header(copy, ScheduleHeaders.Source)?.Split('@')[1], out long offset))
                throw Violation(offset, "arrives without its source");
            if (offset < _uncertainTo) continue;
            Scheduled record = _byOffset[offset];
            int repetitions = record.Arrivals.Count(topic => topic == target.Id.Topic); // A deleted topic has lost its copies.
            string? fault = repetitions > _resumedAtMs.Count(timeMs => timeMs <= record.DueMs) ? "too often"
                : copy.Timestamp < record.DueMs ? "early"
                : _sim.Clocks.TrueMs + (2 * ClusterClock.ToleranceMs) < record.DueMs ? "early, by a wrong clock"
                : record.IsCancelledInTime ? "after its cancellation"
                : _group.Check.Records.IsAborted(offset) ? "although it was aborted"
                : !copy.Key.SequenceEqual(record.Key) ? "with another key"
                : null;
            if (fault is not null) throw Violation(offset, $"arrives {fault}");
            record.Arrivals.Add(target.Id.Topic);
        }
    }

    public void Finish()
    {
        long latestMs = _sim.Clocks.TrueMs + DistantMs;
        foreach ((long offset, Scheduled record) in _byOffset.Where(one => one.Value.DueMs < latestMs).ToArray())
        {
            if (_sim.RunUntil(() => IsOver(offset, record), _sim.Parameters.ProgressWithin)) continue;
            string fault = record.Arrivals.Count > 0 ? "is not repeated" : "never arrives";
            throw Violation(offset, $"{fault}: {_sim.Moves.ProblemsOf(_group)}");
        }
    }

    private bool IsOver(long offset, Scheduled record)
    {
        if (record.Arrivals.Count >= record.Owed || record.IsCancelled || _group.Check.Records.IsAborted(offset)) return true;
        if (offset < _uncertainTo || offset < _group.GivenUpTo || offset < _group.Check.Records.Former?.Start) return true;

        bool wasDone = Former?.IsDone(offset) == true;
        if (wasDone && _resumedAtMs.Count == 0) return true;

        // Retention may delete a record after its first delivery.
        return (wasDone || record.Arrivals.Count > 0) && offset < _sim.Leader(_group.Index)?.View.LogStartOffset.Value;
    }

    /// <summary>True if a restored cursor may pass a record. <see cref="PositionChecker"/> looks for the delivery in the store.</summary>
    private bool IsDone(long offset) => _byOffset.GetValueOrDefault(offset) is { IsCancelled: true } or { Arrivals.Count: > 0 }
        || offset < _uncertainTo || offset < _group.GivenUpTo || Former?.IsDone(offset) == true;

    private void Waits(in RecordBatchView batch)
    {
        if (batch.IsControl || batch.RecordCount == 0) return;
        foreach (RecordView record in batch.Records())
        {
            string? id = Batches.Header(record, ScheduleHeaders.Id);
            string? cancelled = Batches.Header(record, ScheduleHeaders.Cancel);
            if (long.TryParse(Batches.Header(record, ScheduleHeaders.CancelOffset), out long offset))
            {
                CancelForOtherPartition(offset);
                continue;
            }

            if ((id ?? cancelled) is { } named) Name(named, batch.MaxTimestamp, isReplacement: id is not null);
            if (cancelled is not null) continue;
            bool hasTime = long.TryParse(Batches.Header(record, ScheduleHeaders.DeliverAt), out long atMs);
            long dueMs = hasTime ? Math.Max(atMs, batch.MaxTimestamp) : batch.MaxTimestamp + _group.FirstConfig.Schedule!.DelayMs;
            Scheduled added = _byOffset[record.Offset.Value] = new(dueMs, [.. record.Key], id, batch.MaxTimestamp, _sim.Now);
            if (id is not null) _byId[id] = added;
        }
    }

    private void Name(string id, long appendedMs, bool isReplacement)
    {
        _namedAtMs[id] = Math.Max(appendedMs, _namedAtMs.GetValueOrDefault(id));
        _lastNamedAt[id] = _sim.Now;
        if (!_byId.Remove(id, out Scheduled? old)) return;
        bool mayBeRepeated = isReplacement && old.DueMs <= appendedMs;
        bool isOnlyReused = mayBeRepeated && old.Arrivals.Count >= old.Owed;
        if (!isOnlyReused) Cancel(old, isCertain: !mayBeRepeated);
    }

    /// <summary>Only brokers cancel by offset here, and only for a newer record with the same id.</summary>
    private void CancelForOtherPartition(long offset)
    {
        if (!_byOffset.TryGetValue(offset, out Scheduled? record)) return;

        // An open move outlasts the deletion of its record, but not its timestamp. If a clock was set back, only the order shows the cause.
        bool isDeleted = offset < _group.ProposedStart;
        bool hasCause = record.Id is { } id && Siblings().Any(other => other._namedAtMs.GetValueOrDefault(id) >= record.AppendedMs
            || (isDeleted && other._lastNamedAt.GetValueOrDefault(id) >= record.CommittedAt));
        bool isUncertain = Former is not null || record.AppendedMs > _sim.Clocks.TrueMs + ClusterClock.ToleranceMs;
        if (!hasCause && !isUncertain) throw Violation(offset, "is cancelled, although no newer record has its id");
        Cancel(record, isCertain: true);
    }

    private void Cancel(Scheduled record, bool isCertain)
    {
        record.IsCancelled = true;
        record.IsCancelledInTime |= isCertain && _sim.Clocks.LatestMs < record.DueMs;
    }

    private SimulationFailure Violation(long offset, string what) => new($"group {_group.Check.Name}: the record at {offset} {what}");

    private sealed record Scheduled(long DueMs, byte[] Key, string? Id, long AppendedMs, long CommittedAt)
    {
        public bool IsCancelled { get; set; }

        public bool IsCancelledInTime { get; set; }

        /// <summary>The topic of each copy.</summary>
        public List<TopicId> Arrivals { get; } = [];

        /// <summary>The least number of copies.</summary>
        public int Owed { get; set; } = 1;
    }
}
