using Chronik.Model;
using Chronik.Protocol.RecordBatches;
using Chronik.Storage;

namespace Chronik.Replication;

/// <summary>Reads a schedule's log into the records that still wait, within the node's memory, and keeps the cursor.</summary>
/// <remarks>
/// The cursor says which records are delivered. When memory is short, the later half of the waiting records is left out: they are only
/// counted, and the first of them is the horizon. The log is read again when the deliveries reach the horizon, and now and then to see
/// whether all records fit (a recount). The tail is the log after the last stable offset.
/// </remarks>
internal sealed class ScheduleReader
{
    private const int UncountedBytesMax = 64 << 10;

    private readonly GroupContext _group;
    private readonly StateMachine _machine;
    private readonly LogScanner _scanner;
    private readonly ScheduleMemory.Holder _holder;
    private readonly KeyHash _hash;
    private KafkaOffset _readTo; // The records before it are in Waiting, delivered or cancelled.
    private long _countedBytes;
    private long _halvedAt;
    private bool _hasRecounted; // A recount may run out of memory again, so only the first one comes early.

    public ScheduleReader(GroupContext group, StateMachine machine)
    {
        _group = group;
        _machine = machine;
        _hash = Instruction.HashOf(group.Id.Topic);
        _scanner = new LogScanner(group, machine, Read);
        _holder = new(group.Name.Topic, () => group.Effects.Schedule(ReplicaTask.DeliverRecords));
        Tail = new UnstableTail(group, machine, later => ApplyRemovals(later));
        Ready = new ReadyRecords(group, machine, Waiting);
    }

    public WaitingRecords Waiting { get; private set; } = new();

    public ReadyRecords Ready { get; private set; }

    public UnstableTail Tail { get; private set; }

    /// <summary>Null without an open delivery.</summary>
    public InFlightRecords? InFlight { get; set; }

    /// <summary>Includes the deliveries that are only proposed. Null until the first read.</summary>
    public ScheduleCursor? Cursor { get; private set; }

    public long Oldest => Waiting.FindOldest() ?? _readTo.Value;

    public bool HasReadAll => Cursor is not null && HasReadStable && Tail.IsRead;

    /// <summary>False until this leader has reached the end of its log once.</summary>
    public bool HasCounted { get; private set; }

    /// <summary>True if a restore has lost the cursor, and schedule.resume.at does not name a time in the past yet.</summary>
    public bool AwaitsResume => HasLostCursor && Cursor is null && !HasResumeTime;

    private bool HasResumeTime => Config.ResumeAtMs != 0 && Config.ResumeAtMs <= _group.Node.ExpiryMs;

    private ScheduleConfig Config => _group.Config.Schedule!;

    private bool HasReadStable => _readTo >= _scanner.End;

    private bool HasLostCursor => _machine.Deliveries.Cursor is null && _group.Name.Partition < _group.Config.RestoredPartitions;

    private bool HasReachedHorizon => Waiting is { LeftOut: > 0, Count: 0 } && HasReadStable;

    /// <summary>The records that are left out may fit by now, or be replaced.</summary>
    private bool ShouldRecount => Waiting.LeftOut > 0 && HasReadStable && _group.Node.Time.GetElapsedTime(_halvedAt) > RecountAfter;

    private TimeSpan RecountAfter => WouldAllFit && !_hasRecounted ? TimeSpan.FromSeconds(10) : TimeSpan.FromMinutes(10);

    private bool WouldAllFit => _group.Node.ScheduleMemory.Account.Admits(
        _group.Name.Topic, Waiting.LeftOut * (WaitingRecords.RecordBytes + WaitingIds.RecordBytes));

    /// <summary>Reads a part of the new records. True if there are more.</summary>
    /// <exception cref="StorageException">The log cannot be read.</exception>
    public bool ReadMore()
    {
        if (AwaitsResume) return false;
        if (Cursor is null) Begin();
        if (Cursor!.MustResume(Config)) ReadAgain(Cursor.Resume(Config, _machine.Log.NextOffset.Value));
        if (Oldest < _machine.Log.LogStartOffset.Value) ReadAgain(Cursor); // An operator has deleted waiting records.
        if (HasReachedHorizon) ReadAgain(Cursor, Waiting.FromHorizon(_readTo.Value));
        else if (ShouldRecount) Recount();
        try
        {
            _scanner.Step(_readTo);
        }
        catch (UnreadableRecordsException failure) when (failure.IsOutOfMemory)
        {
            ReadAgain(Cursor);
            throw;
        }

        Tail.ReadMore(_readTo);
        FitMemory();
        HasCounted |= HasReadStable;
        if (HasReadStable && Waiting.LeftOut == 0) _hasRecounted = false;
        return !HasReadStable || HasReachedHorizon || Tail is { IsRead: false, IsFull: false };
    }

    /// <summary>Takes the next records out for their delivery. Returns the cursor to store with it.</summary>
    public ScheduleCursor TakeForDelivery(List<WaitingRecord> records, Delivery delivery)
    {
        long repeatsTo = Cursor!.RepeatsTo;
        HashSet<long> withoutId = [.. records.Select(record => record.Offset).Where(at => at < repeatsTo && !Waiting.HasId(at))];
        foreach (WaitingRecord record in records) Waiting.Remove(record.Offset);
        InFlight = new InFlightRecords(delivery, _hash, _readTo.Value) { WithoutId = withoutId };
        return Cursor = Cursor.Advance(Oldest, _readTo.Value, records[^1]);
    }

    public void End()
    {
        CountMemory(0);
        Ready.End();
        Tail.End();
    }

    private void Begin()
    {
        // Treats all stable records that were due before now as delivered. ReadMore then goes back to schedule.resume.at.
        ScheduleCursor allDueSoFar = new(0, _scanner.End.Value, new WaitingRecord(_group.Node.ExpiryMs, -1), 0);
        ScheduleCursor cursor = HasLostCursor ? allDueSoFar : _machine.Deliveries.Cursor ?? ScheduleCursor.Start;
        if (_machine.Deliveries.Open.TryGetValue(DeliveryChange.Schedule, out Delivery? open)) InFlight = new(open, _hash, cursor.Mark);

        // Only the log after a repeated record tells whether it still has its id.
        if (InFlight?.All.Min(record => record.Offset) is { } first && first < cursor.RepeatsTo)
            cursor = cursor with { Oldest = Math.Min(cursor.Oldest, first) };
        ReadAgain(cursor);
    }

    private void ReadAgain(ScheduleCursor cursor, WaitingRecords? into = null)
    {
        Cursor = cursor;
        Waiting = into ?? new();
        _readTo = new KafkaOffset(Math.Max(cursor.Oldest, _machine.Log.LogStartOffset.Value));
        Ready.End();
        Ready = new ReadyRecords(_group, _machine, Waiting);
        Tail.End();
        Tail = new UnstableTail(_group, _machine, later => ApplyRemovals(later));
    }

    private void Recount()
    {
        _hasRecounted = true;
        ReadAgain(Cursor!);
    }

    private void FitMemory()
    {
        CountMemory(Waiting.Bytes);
        while (Waiting.Count > 1 && _group.Node.ScheduleMemory.IsTooMuch(_countedBytes))
        {
            Waiting.Halve();
            _halvedAt = _group.Node.Time.GetTimestamp();
            CountMemory(Waiting.Bytes);
        }
    }

    private void CountMemory(long bytes)
    {
        _group.Node.ScheduleMemory.Resize(_holder, bytes);
        _countedBytes = bytes;
    }

    /// <summary>Returns the size of the records without compression.</summary>
    private long Read(in RecordBatchView batch, bool isVisible)
    {
        long bytes = 0;
        WaitingRecord? first = null;
        if (isVisible || (_group.Has(ReplicaFault.DeliverAborted) && !batch.IsControl))
        {
            foreach (RecordView record in batch.BoundedRecords())
            {
                bytes += record.Bytes;
                if (record.Offset < _readTo) continue;
                Instruction read = Instruction.Read(record, _hash, batch.MaxTimestamp, Config.DelayMs);
                if (Add(read) && (first is null || read.Place.DueMs < first.Value.DueMs)) first = read.Place;
                _readTo = record.Offset + 1;
                if (Waiting.Bytes - _countedBytes > UncountedBytesMax) FitMemory();
            }
        }

        if (first is not null) Ready.Add(first.Value, batch.RecordCount);
        _readTo = batch.NextOffset;
        return bytes;
    }

    /// <summary>True if the record waits.</summary>
    private bool Add(in Instruction record)
    {
        int waitingBefore = Waiting.Count;
        ApplyRemovals(record);
        if (record.IsCancellation && Waiting.Count == waitingBefore) Waiting.AssumeOneCancelled();
        bool isDelivered = _group.Has(ReplicaFault.SkipBehind) ? Cursor!.HasPassed(record.Place) : Cursor!.IsDelivered(record.Place);
        if (record.IsCancellation || isDelivered || Tail.Removes(record.Id, record.Place.Offset)) return false;
        Waiting.Add(record);
        return true;
    }

    private void ApplyRemovals(in Instruction later)
    {
        if (!later.Removes) return;
        // After a resume, records are delivered again. An old record may have reused the id of one that was delivered by then. It must not
        // replace that one now.
        bool sparesDue = !later.IsCancellation && later.Place.Offset < Cursor!.RepeatsTo;
        Waiting.ApplyRemovals(later, sparesDue);
        if (sparesDue) InFlight?.GiveIdTo(later);
        else InFlight?.ApplyRemovals(later);
    }
}
