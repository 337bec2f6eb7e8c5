using Chronik.Model;
using Chronik.Protocol.Compression;
using Chronik.Protocol.RecordBatches;
using Chronik.Storage;

namespace Chronik.Replication;

/// <summary>
/// Delivers the waiting records of a partition with schedule.target, during one leadership. It delivers only once it has read its whole
/// log, so that each acknowledged cancellation counts.
/// </summary>
internal sealed class Schedule(GroupContext group, StateMachine machine) : IDeliverySource
{
    private const string NeedsResume = "the topic was restored. Set schedule.resume.at to the time in the past from which to deliver";
    private const long ClockCheckMs = 1_000; // No event tells a schedule that the nodes agree on the time.

    private readonly ScheduleReader _reader = new(group, machine);

    public long Waiting => _reader.Waiting.Count + LeftOut;

    /// <summary>The waiting records that do not fit into memory.</summary>
    public long LeftOut => _reader.Waiting.LeftOut;

    public string Topic => group.Config.Schedule!.Target;

    /// <summary>False until this leader has read to the end of its log once. Until then, <c>Waiting</c> is incomplete.</summary>
    public bool HasCounted => _reader.HasCounted;

    public bool IsReading => !_reader.HasReadAll && !group.Has(ReplicaFault.DeliverBeforeRead);

    /// <summary>Retention must keep the records from here on.</summary>
    public KafkaOffset Oldest => new(InFlight.Select(record => record.Offset).Append(_reader.Oldest).Min());

    private IEnumerable<WaitingRecord> InFlight => _reader.InFlight?.All ?? [];

    private long NowMs => group.Node.ExpiryMs;

    public string? Problem => _reader switch
    {
        { AwaitsResume: true } => NeedsResume,
        { Tail: { IsRead: false, IsFull: true } } => $"an open transaction must end first: {group.Node.ScheduleMemory.Shortage}",
        _ => null,
    };

    public IReadOnlyList<WaitingRecord> Next(int count) =>
        count == 0 ? [] : [.. InFlight.Concat(_reader.Waiting.Next(count)).DistinctBy(record => record.Offset).Take(count)];

    public DeliveryTarget Find(string topic) => group.Node.Targets.ForSchedule(topic);

    /// <summary>Reads a part of the new records, or of those that are due soon. True if there may be more.</summary>
    /// <exception cref="StorageException">The log cannot be read.</exception>
    public bool ReadMore() => _reader.ReadMore() || _reader.Ready.TryReadAhead(NowMs);

    public void End() => _reader.End();

    public FoundIds FindIds(IReadOnlyList<KeyId> ids)
    {
        if (!_reader.HasReadAll) return new([], Problem ?? "its leader still reads the log");
        if (LeftOut > 0) return new([], group.Node.ScheduleMemory.Shortage);
        List<FoundId> found = [];
        List<NamedRecord> records = [];
        foreach ((int index, KeyId id) in ids.Index())
        {
            records.Clear();
            _reader.InFlight?.Find(id, machine.Log, records);
            _reader.Waiting.Ids.Find(id, records);
            _reader.Tail.Ids.Find(id, records);
            foreach (NamedRecord record in records)
                if (!_reader.Tail.Removes(id, record.Offset)) found.Add(new FoundId(index, group.Name.Partition, record));
        }

        return new(found) { ClockMs = group.Node.IsClockDisputed() ? 0 : group.Node.NowMs };
    }

    public TimeSpan? DueIn()
    {
        if (IsReading || _reader.Waiting.Next(1) is not [var first]) return null;
        long remainingMs = first.DueMs - NowMs;
        long maxWaitMs = group.Node.MayClockBeAhead ? ClockCheckMs : long.MaxValue;
        return TimeSpan.FromMilliseconds(Math.Clamp(remainingMs, 0, maxWaitMs));
    }

    public (DeliveryChange? Change, string? Problem) Take(Func<DeliveryTarget, DeliveryBatch> newBatch)
    {
        DeliveryTarget target = Find(Topic);
        if (target.Config is null) return (null, target.Problem);
        long nowMs = NowMs;
        // The planted fault also takes the records that are due within 100 ms.
        long dueByMs = group.Has(ReplicaFault.DeliverEarly) ? nowMs + 100 : nowMs;
        List<WaitingRecord> due = _reader.Waiting.Next(DeliveryBatch.RecordsMax, dueByMs);
        string? obstacle = Fill(target, newBatch, due, nowMs, out DeliveryBatch? batch);
        if (batch is not { Count: > 0 }) return (null, obstacle);
        group.Node.Meters.DeliveredLate(TimeSpan.FromMilliseconds(nowMs - due[0].DueMs));
        Delivery delivery = batch.Build();
        ScheduleCursor cursor = _reader.TakeForDelivery(due[..batch.Count], delivery);
        return (new DeliveryChange(DeliveryChange.Schedule, delivery) { Cursor = cursor }, null);
    }

    /// <summary>Removes cancelled records from the open delivery; null if none is left.</summary>
    public Delivery? Trim(Delivery open) => _reader.InFlight!.Trim(open);

    public string? FindObstacle(TopicConfig target) =>
        target.IsCompacted && _reader.InFlight!.FindKeyless() is { } offset ? LacksKey(offset) : null;

    public void DeliveryEnded() => _reader.InFlight = null;

    private string LacksKey(long offset) => $"the record at offset {offset} has no key, and {Topic} is compacted";

    /// <summary>
    /// Collects the first records that go to one partition, without a gap. Returns why the next one cannot be delivered, or null.
    /// </summary>
    private string? Fill(
        DeliveryTarget target, Func<DeliveryTarget, DeliveryBatch> newBatch, List<WaitingRecord> due, long nowMs, out DeliveryBatch? batch)
    {
        // If the schedule's count is a multiple of the target's, a partition's number leads to its keys' partition with any hash function.
        bool needsKeyHash = group.Node.Targets.PartitionsOf(group.Name.Topic) % target.Partitions != 0;
        batch = null;
        ReadyRecords ready = _reader.Ready;
        RecordRewriter picked = new();
        RecordPicker? picker = null;
        foreach (WaitingRecord record in due)
        {
            // Fill the cache up to this record. A record that is still not cached is read from the log.
            if (!ready.TryReach(record, nowMs) && batch is not null) break;
            if (!ready.TryFind(record.Offset, out ReadOnlySpan<byte> rewritten, out CompressionType codec))
            {
                picker ??= new RecordPicker(
                    machine.Log, due.Select(waiting => waiting.Offset), group.Node.ScanBytes, (in stored) => ready.Rewrite(stored, picked));
                if (!picker.TryPick(record.Offset, out Range? found)) break;
                if (found is null) return $"the record at offset {record.Offset} is too large: {picker.WhyTooLarge(record.Offset)}";
                rewritten = picked[found.Value];
                codec = picker.Compression;
            }

            bool hasKey = RecordRewriter.HasKey(rewritten);
            if (!hasKey && target.Config!.IsCompacted) return LacksKey(record.Offset);
            int partition = hasKey && needsKeyHash
                ? Partitioner.PartitionOf(RecordRewriter.KeyOf(rewritten), target.Partitions)
                : group.Name.Partition % target.Partitions;
            batch ??= newBatch(target with { ChosenPartition = partition });
            if (batch.Partition != partition) break;

            // A delivery may add a header that marks the record's due time and id as used. That header does not count towards the limit,
            // or records that version 0.3 has accepted might not fit.
            if (!batch.TryAdd(rewritten, codec, SpentMark.Bytes))
                return $"the record at offset {record.Offset} is too large: {batch.Limit}";
        }

        return null;
    }
}
