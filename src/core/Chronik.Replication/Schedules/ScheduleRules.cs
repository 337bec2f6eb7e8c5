using Chronik.Model;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Replication;

/// <summary>Refuses a batch for a schedule while its producer can still hear why it could not be delivered.</summary>
internal static class ScheduleRules
{
    private const int SourceBytes = 80; // The header that a delivery adds, without the topic's name, and the lengths of the record's parts.
    private const double DayMs = TimeSpan.MillisecondsPerDay;
    private const int Expansion = 16; // A delivery may expand a whole batch for one record.

    // Due times, and the order of ids, follow from the timestamp.
    private static readonly BatchRefusal WithoutTime =
        new(KafkaError.NotEnoughReplicas, "no majority of the nodes agrees on the time yet. If this lasts, correct their clocks");

    /// <summary>By how much a record grows in its delivery, at most.</summary>
    public static int AddedBytes(string topic) => SourceBytes + topic.Length + SpentMark.Bytes;

    /// <summary>How large a batch may be without its compression.</summary>
    public static long ExpandedMax(TopicConfig config) => (long)Expansion * config.MaxMessageBytes;

    public static bool OnlyCancels(GroupContext group, in RecordBatchView batch)
    {
        if (group.Config.Schedule is null || batch.IsControl) return false;
        foreach (RecordView record in batch.BoundedRecords())
            if (!ScheduleHeaders.Read(record).IsCancellation) return false;
        return true;
    }

    public static BatchRefusal? FindRefusal(GroupContext group, in RecordBatchView batch, Schedule? current)
    {
        if (group.Config.Schedule is not { } schedule || batch.IsControl) return null;
        TopicConfig? target = group.Node.Targets.ForSchedule(schedule.Target).Config;
        long latestMs = group.Node.NowMs + schedule.MaxDelayMs;
        int addedBytes = DeliveryBatch.Overhead + SourceBytes + group.Name.Topic.Length;
        DeliverySizeLimit limit = new(schedule.Target, target?.MaxMessageBytes, group.Node.Limits.DeliveryBytes);
        bool isClockDisputed = group.Node.IsClockDisputed();
        long expandedBytesLeft = ExpandedMax(group.Config);
        int recordIndex = -1;
        long memory = 0;
        foreach (RecordView record in batch.BoundedRecords())
        {
            recordIndex++;
            expandedBytesLeft -= record.Bytes;
            if (expandedBytesLeft < 0)
                return new(KafkaError.MessageTooLarge, $"expands beyond {Expansion} x max.message.bytes ({group.Config.MaxMessageBytes})");
            ScheduleHeaders headers = ScheduleHeaders.Read(record);
            if ((headers.Flaw ?? headers.FindMisspelling(record)) is { } flaw) return BatchRefusal.ForRecord(recordIndex, flaw);
            if (isClockDisputed && headers.NamedOffset is null) return WithoutTime;
            if (headers.IsCancellation) continue;
            if (record.IsValueSkipped) return BatchRefusal.ForRecord(recordIndex, record.WhySkipped);
            memory += WaitingRecords.RecordBytes + (headers.OwnId.IsEmpty ? 0 : WaitingIds.RecordBytes);
            if (headers.AtMs > latestMs)
                return BatchRefusal.ForRecord(recordIndex, TooDistant(headers.AtMs.Value - group.Node.NowMs, schedule.MaxDelayMs));
            if (record.IsKeyNull && target is { IsCompacted: true })
                return BatchRefusal.ForRecord(recordIndex, $"{schedule.Target} is compacted, and needs a key");
            if (record.Bytes + addedBytes > limit.Bytes)
                return BatchRefusal.ForRecord(recordIndex, $"its copy has {record.Bytes + addedBytes} bytes, but {limit}");
        }

        return memory == 0 ? null : Shortage(group, current, memory);
    }

    private static BatchRefusal? Shortage(GroupContext group, Schedule? current, long bytes)
    {
        long max = group.Config.Schedule!.MaxRecords;
        if (current is not null && current.Waiting >= max)
            return new(KafkaError.NotEnoughReplicas, $"{current.Waiting} records wait (schedule.max.records = {max})");
        ScheduleMemory memory = group.Node.ScheduleMemory;
        long leftOut = WaitingRecords.RecordBytes * (current?.LeftOut ?? 0);
        if (memory.Account.Admits(group.Name.Topic, leftOut + bytes)) return null;
        return new(KafkaError.PolicyViolation, $"{memory.Shortage}. With this batch, they would need over {MemoryAccount.NewPercent} %");
    }

    private static string TooDistant(double delayMs, long maxMs) => FormattableString.Invariant(
        $"it is due in {delayMs / DayMs:0.###} days, but schedule.max.delay.ms = {maxMs} ({maxMs / DayMs:0.###} days)");
}
