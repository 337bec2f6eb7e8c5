using System.Runtime.InteropServices;
using Chronik.Model;

namespace Chronik.Replication;

/// <summary>
/// A partition's records in one share group, as its leader sees them: which are finished, which are free, and which member holds the others
/// until when. Gets the time handed in.
/// </summary>
/// <remarks>
/// Every change takes one pass over the parts, however many records it names. <see cref="ShareTerms.MaxInFlight"/> limits the parts.
/// <code>
///   free --Acquire--> held --accepted--------------------------------------> finished
///     ^                |  '--rejected, or at the delivery limit--> dead --letter--^
///     '---- pause -----'  released, or the lock is over; no pause if the member is gone, unless the group has order
/// </code>
/// <para>A part is a sequence of neighbouring records in the same state. A dead record waits for its dead letter.</para>
/// </remarks>
internal sealed class RecordLocks
{
    /// <summary>Limits the state of a group whose letters cannot be written. Further dead records get letters without the text.</summary>
    private const int ExceptionsMax = 1_000;

    private List<LockedRange> _parts = []; // From Start to End, without gaps. Neighbours are in different states.
    private List<LockedRange> _nextParts = []; // Change builds the new list here. Empty between calls.
    private KafkaOffset _logStart = KafkaOffset.Zero;

    public RecordLocks(ShareState state)
    {
        Start = state.Start;
        Dropped = state.Dropped.Count;
        foreach (ShareRange range in state.Ranges)
        {
            if (range.First > End) _parts.Add(new LockedRange(End, range.First));
            _parts.Add(LockedRange.Of(range));
        }
    }

    /// <summary>Every record before it is finished, and that is proposed to the log.</summary>
    public KafkaOffset Start { get; private set; }

    /// <summary>No record from here on was delivered.</summary>
    public KafkaOffset End => _parts.Count > 0 ? _parts[^1].Next : Start;

    public ShareTerms Terms { get; set; } = ShareTerms.Default;

    /// <summary>True if records were finished or given back, and <see cref="TakeChanges"/> was not called since.</summary>
    public bool HasChanges { get; private set; }

    /// <summary>True if the log should get a lock, and <see cref="TakeChanges"/> was not called since.</summary>
    public bool HasNewLocks { get; private set; }

    /// <summary>How many records the group has given up without a letter, or has not finished before their deletion.</summary>
    public long Dropped { get; private set; }

    /// <summary>When the next lock or pause is over; null without any.</summary>
    public long? NextDueMs
    {
        get
        {
            long due = long.MaxValue;
            foreach (LockedRange part in _parts)
                if (part.LockedUntilMs != 0) due = Math.Min(due, part.LockedUntilMs);
            return due == long.MaxValue ? null : due;
        }
    }

    public bool IsAnyHeld => _parts.Exists(part => part.Holder is not null && !part.IsInherited);

    public IEnumerable<ShareRange> Dead => _parts.Where(part => part.Death != ShareDeath.None).Select(part => part.ToWritten());

    public ReadOnlySpan<LockedRange> Parts => CollectionsMarshal.AsSpan(_parts);

    /// <summary>True if records from <see cref="End"/> on may be added.</summary>
    public bool HasRoom => InFlight < Terms.MaxInFlight;

    private long InFlight => Count(part => !part.IsFinished);

    /// <summary>The state of one record. One outside the parts has no holder and no deliveries.</summary>
    public LockedRange At(KafkaOffset offset) => offset >= Start && offset < End ? _parts[Parts.CountBefore(offset)] : default;

    /// <summary>The first record in a range that a member holds; null if there is none.</summary>
    public KafkaOffset? FindHeld(KafkaOffset first, KafkaOffset next)
    {
        for (int at = Parts.CountBefore(first); at < _parts.Count && _parts[at].First < next; at++)
            if (_parts[at].Holder is not null) return _parts[at].First > first ? _parts[at].First : first;
        return null;
    }

    public long Count(Func<LockedRange, bool> matches)
    {
        long records = 0;
        foreach (LockedRange part in _parts)
            if (matches(part)) records += part.Next - part.First;
        return records;
    }

    /// <summary>Forgets records that were deleted from the log, and counts the unfinished ones. False if there are none.</summary>
    public bool AdvanceLogStart(KafkaOffset logStart)
    {
        if (logStart <= _logStart) return false;
        _logStart = logStart;
        if (logStart <= Start) return false;
        long unfinished = logStart - Start;
        foreach (LockedRange part in _parts)
            if (part.IsFinished && part.First < logStart) unfinished -= (part.Next < logStart ? part.Next : logStart) - part.First;
        Dropped += unfinished % RecoveryGaps.Offsets; // Leaves out the offsets that a restore or a take-over has skipped.
        _parts.RemoveAll(part => part.Next <= logStart);
        if (_parts.Count > 0) _parts[0] = _parts[0] with { First = logStart };
        Start = logStart;
        return true;
    }

    /// <summary>The first record that a member may get; null if there is none.</summary>
    /// <param name="limit">No member may get records from here on.</param>
    public KafkaOffset? FindFree(KafkaOffset limit)
    {
        foreach (LockedRange part in _parts)
            if (part.IsFree) return part.First < limit ? part.First : null;
        return End < limit && HasRoom ? End : null;
    }

    /// <summary>Gives free records to a member: whole batches, or an exact number of records.</summary>
    /// <param name="member">Holds them from now on.</param>
    /// <param name="found">Batches of the log, in order.</param>
    /// <param name="maxRecords">Stop once the member has this many records.</param>
    /// <param name="isExact">True if the member must not get more than that.</param>
    /// <param name="nowMs">The time.</param>
    /// <param name="order">Decides whose turn it is, and learns the keys in the batches; null for a group without order.</param>
    /// <param name="response">Carries the records to the member; null if the delivery counts at once.</param>
    /// <returns>The records, with the number of their deliveries.</returns>
    public IReadOnlyList<ShareRange> Acquire(
        ShareMember member, IReadOnlyList<FoundBatch> found, int maxRecords, bool isExact, long nowMs, KeyOrder? order = null,
        PendingResponse? response = null)
    {
        RecordChoice choice = new(Terms, maxRecords, isExact, order);
        long inFlight = InFlight;
        int at = 0;
        foreach (FoundBatch batch in found)
        {
            if (choice.IsFull) break;
            bool isWholeBatchAdded = ExtendTo(batch, ref inFlight);
            order?.Learn(batch);
            while (at < _parts.Count && _parts[at].Next <= batch.First) at++;
            if (!choice.TryAdd(batch, Parts[at..]) || !isWholeBatchAdded) break;
        }

        List<ShareRange> taken = choice.Ranges;
        Change(taken, (part, range) =>
        {
            if (!part.IsFree) return part;
            if (range.IsFinished) return part.Finish();
            return part.Lock(member, nowMs + Terms.LockMs, response) with { Deliveries = range.Deliveries };
        });
        taken.RemoveAll(range => range.IsFinished);
        return taken;
    }

    /// <summary>Records what a member did. False, without any effect, if it does not hold all of these records.</summary>
    /// <param name="acknowledgements">In order, without overlaps.</param>
    public bool TryAcknowledge(ShareMember member, IReadOnlyList<Acknowledgement> acknowledgements, long nowMs)
    {
        if (!Holds(member, acknowledgements)) return false;
        bool hasExceptions = acknowledgements.Any(one => one.Exception is not null);
        int exceptionsLeft = hasExceptions ? ExceptionsMax - _parts.Count(part => part.Exception is not null) : 0;
        Change(acknowledgements, (part, acknowledgement) =>
        {
            string? exception = exceptionsLeft > 0 ? acknowledgement.Exception : null;
            LockedRange changed = acknowledgement.Type switch
            {
                AcknowledgeType.Release when acknowledgement.IsReturn => part.Return(),
                AcknowledgeType.Release => part.GiveBack(Terms, nowMs, exception),
                AcknowledgeType.Reject => part.Fail(Terms, ShareDeath.Rejected, exception),
                AcknowledgeType.Renew => part.Lock(member, nowMs + Terms.LockMs),
                _ => part.Finish(),
            };
            if (changed.Exception is not null) exceptionsLeft--;
            return changed;
        });
        return true;
    }

    /// <summary>Takes all records back from a member.</summary>
    /// <param name="pauseFromMs">When their pause begins; null for none.</param>
    public void Release(ShareMember member, long? pauseFromMs = null) =>
        Change(part => part.Holder == member ? part.TakeBack(Terms, pauseFromMs) : part);

    /// <summary>Takes records back whose lock is over, and frees those whose pause is.</summary>
    public void Expire(long nowMs) => Change(part =>
    {
        if (part.LockedUntilMs > nowMs) return part;

        // On a slow link, the member could otherwise never answer in time.
        if (part.Response is { IsSent: false, Progress: var progress } && progress != part.SeenProgress)
            return part with { LockedUntilMs = nowMs + Terms.LockMs, SeenProgress = progress };
        return part.Holder is null ? part with { LockedUntilMs = 0 } : part.TakeBack(Terms, nowMs);
    });

    /// <summary>The log has no times. So a new leader begins each pause again, which is late but never early.</summary>
    public void PauseAgain(long nowMs) => Change(part => part.IsFree ? part.Pause(Terms, nowMs) : part);

    public void EndInheritedLocksAt(long endMs) => Change(part => part.IsInherited ? part with { LockedUntilMs = endMs } : part);

    public void Finish(IReadOnlyList<ShareRange> dead) => Change(dead, (part, _) => part.Finish());

    /// <summary>Finishes the records in some ranges that are free or paused.</summary>
    public void FinishUnheld(IReadOnlyList<ShareRange> ranges) =>
        Change(ranges, (part, _) => part is { Holder: null, IsFinished: false, Death: ShareDeath.None } ? part.Finish() : part);

    /// <summary>Gives up the dead records without their letters.</summary>
    public void DropDead() => Change(part => part.Death != ShareDeath.None ? part.Drop() : part);

    /// <summary>What has changed since the last call, for the partition's log.</summary>
    public IReadOnlyList<ShareRange> TakeChanges()
    {
        List<ShareRange> changes = [];
        foreach (LockedRange part in _parts)
            if (part.IsUnwritten) changes.Add(part.ToWritten());
        HasChanges = false;
        HasNewLocks = false;
        Change(part => part with { IsUnwritten = false });
        if (_parts.Count == 0 || !_parts[0].IsFinished) return changes;
        Start = _parts[0].Next;
        _parts.RemoveAt(0);
        return changes;
    }

    /// <summary>
    /// Adds the records of a batch that were never delivered. A batch with very many is delivered in pieces, or a client could make the
    /// state of its records grow without a limit.
    /// </summary>
    /// <returns>False if not all of them may be delivered now.</returns>
    private bool ExtendTo(FoundBatch batch, ref long inFlight)
    {
        if (batch.Next <= End) return true;
        KafkaOffset next = batch.Next;
        if (batch.HasRecords)
        {
            // While the limit is not reached, one batch may exceed it, by adding up to MaxInFlight records.
            long maxRecords = inFlight < Terms.MaxInFlight ? Terms.MaxInFlight : 0;
            if (next - End > maxRecords) next = End + maxRecords;
            inFlight += next - End;
        }

        if (next > End) _parts.Add(new LockedRange(End, next));
        return next == batch.Next;
    }

    private bool Holds(ShareMember member, IReadOnlyList<Acknowledgement> acknowledgements)
    {
        int at = 0;
        foreach (Acknowledgement acknowledgement in acknowledgements)
        {
            KafkaOffset from = acknowledgement.First > _logStart ? acknowledgement.First : _logStart;
            if (from >= acknowledgement.Next) continue; // The records were deleted meanwhile.
            if (from < Start || acknowledgement.Next > End) return false;
            while (_parts[at].Next <= from) at++;
            for (int i = at; i < _parts.Count && _parts[i].First < acknowledgement.Next; i++)
                if (!_parts[i].BelongsTo(member, acknowledgement.Delivery)) return false;
        }

        return true;
    }

    private void Change(Func<LockedRange, LockedRange> change) =>
        Change([new ShareRange(Start, End, 0, IsFinished: false)], (part, _) => change(part));

    /// <summary>Changes the parts in some ranges, and cuts parts where a range begins or ends.</summary>
    /// <param name="ranges">In order, without overlaps.</param>
    private void Change<T>(IReadOnlyList<T> ranges, Func<LockedRange, T, LockedRange> change) where T : IOffsetRange
    {
        int at = 0;
        foreach (LockedRange whole in _parts)
        {
            for (LockedRange rest = whole; rest.First < rest.Next;)
            {
                while (at < ranges.Count && ranges[at].Next <= rest.First) at++;
                bool isInRange = at < ranges.Count && ranges[at].First <= rest.First;
                KafkaOffset end = rest.Next;
                if (at < ranges.Count) end = isInRange ? ranges[at].Next : ranges[at].First;
                if (end > rest.Next) end = rest.Next;
                LockedRange part = rest with { Next = end };
                Add(isInRange ? change(part, ranges[at]) : part);
                rest = rest with { First = end };
            }
        }

        (_parts, _nextParts) = (_nextParts, _parts);
        _nextParts.Clear();
    }

    /// <summary>Adds a changed part, and joins it with its neighbour if both are in the same state.</summary>
    private void Add(LockedRange part)
    {
        if (part.IsDropped) Dropped += part.Next - part.First;
        part = part with { IsDropped = false };
        HasChanges |= part.IsUnwritten && part.Holder is null;
        HasNewLocks |= part.IsUnwritten && part.Holder is not null;
        bool hasSameState = _nextParts.Count > 0 && _nextParts[^1] with { First = part.First, Next = part.Next } == part;
        if (hasSameState)
            _nextParts[^1] = _nextParts[^1] with { Next = part.Next };
        else _nextParts.Add(part);
    }
}
