using Chronik.Protocol.RecordBatches;

namespace Chronik.Client;

/// <summary>What a record asks of a schedule: to deliver it later, or to cancel a waiting record.</summary>
internal sealed record Scheduling(DateTimeOffset? DeliverAt, string? Id, string? CancelledId)
{
    /// <summary>Null for an ordinary record.</summary>
    /// <exception cref="InvalidOperationException">An id is empty, or the record both schedules and cancels.</exception>
    public static Scheduling? Of(DateTimeOffset? deliverAt, string? id, string? cancelledId)
    {
        if (id is "" || cancelledId is "") throw new InvalidOperationException("A schedule id must not be empty.");
        bool schedules = deliverAt is not null || id is not null;
        if (schedules && cancelledId is not null)
            throw new InvalidOperationException("A record with CancelScheduleId must have no DeliverAt and no ScheduleId.");
        return schedules || cancelledId is not null ? new(deliverAt, id, cancelledId) : null;
    }

    /// <summary>Replaces the headers that a record may have from an earlier schedule.</summary>
    public KeyValuePair<string, byte[]?>[] ApplyTo(KeyValuePair<string, byte[]?>[] own)
    {
        List<KeyValuePair<string, byte[]?>> headers = [.. own.Where(header => !IsScheduleHeader(header.Key))];
        if (DeliverAt is { } time) headers.Add(TextHeaders.Of(ScheduleHeaders.DeliverAt, MillisecondsOf(time)));
        if (Id is not null) headers.Add(TextHeaders.Of(ScheduleHeaders.Id, Id));
        if (CancelledId is not null) headers.Add(TextHeaders.Of(ScheduleHeaders.Cancel, CancelledId));
        return [.. headers];
    }

    private static bool IsScheduleHeader(string header) =>
        header is ScheduleHeaders.DeliverAt or ScheduleHeaders.Id or ScheduleHeaders.Cancel or SpentMark.Name;

    // Rounds up, so that a record is never early.
    private static long MillisecondsOf(DateTimeOffset time) =>
        Math.Max(0, time.ToUnixTimeMilliseconds() + Math.Sign(time.UtcTicks % TimeSpan.TicksPerMillisecond));
}
