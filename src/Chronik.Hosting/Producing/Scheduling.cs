using System.Globalization;
using Chronik.Client;
using Chronik.Model;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Hosting;

/// <summary>Makes the headers of scheduled records, and reads the topic settings that a producer needs.</summary>
internal static class Scheduling
{
    public const string TargetConfigKey = "schedule.target";

    /// <summary>The record's own headers, and those that its properties ask for.</summary>
    public static IReadOnlyList<RecordHeader> HeadersOf<T>(IProduce<T> record)
    {
        if (!record.IsForSchedule) return record.Headers;
        if (record.ScheduleId is "" || record.CancelScheduleId is "")
            throw new InvalidOperationException("A schedule id must not be empty.");
        bool schedules = record.DeliverAt is not null || record.ScheduleId is not null;
        if (schedules && record.CancelScheduleId is not null)
            throw new InvalidOperationException("A record with CancelScheduleId must have no DeliverAt and no ScheduleId.");
        List<RecordHeader> headers = [.. record.Headers.Where(header => !IsScheduleHeader(header.Name))];
        if (record.DeliverAt is { } time) headers.Add(RecordHeader.Of(ScheduleHeaders.DeliverAt, MillisecondsOf(time)));
        if (record.ScheduleId is { } id) headers.Add(RecordHeader.Of(ScheduleHeaders.Id, id));
        if (record.CancelScheduleId is { } cancelled) headers.Add(RecordHeader.Of(ScheduleHeaders.Cancel, cancelled));
        return headers;
    }

    /// <summary>
    /// Adds the topic's size limit, compression and whether it has a schedule target. Returns the topic unchanged if the broker refuses,
    /// because a user may be allowed to write to a topic, but not to read its settings.
    /// </summary>
    public static async Task<TopicInfo> WithSettingsAsync(KafkaCluster connections, TopicInfo topic)
    {
        try
        {
            IReadOnlyList<SettingRow> settings = await TopicSettings.ReadAsync(connections, topic.Name).ConfigureAwait(false);
            string? limit = settings.FirstOrDefault(row => row.Name == "max.message.bytes")?.Value;
            return topic with
            {
                MaxMessageBytes = int.TryParse(limit, CultureInfo.InvariantCulture, out int bytes) ? bytes : null,
                Compression = settings.FirstOrDefault(row => row.Name == "compression.type")?.Value,
                HasScheduleTarget = settings.Any(row => row is { Name: TargetConfigKey, Value.Length: > 0 }),
            };
        }
        catch (ClientException e) when (e.Error != KafkaError.None)
        {
            return topic;
        }
    }

    public static InvalidOperationException RefusalOf(TopicInfo topic) => new(topic.HasScheduleTarget is null
        ? $"{topic.Name}: the setting {TargetConfigKey} cannot be read. Scheduled records need the permission DescribeConfigs on the topic."
        : $"{topic.Name} has no setting {TargetConfigKey}, so the record would be delivered at once. Write to a topic that has it.");

    private static bool IsScheduleHeader(string header) =>
        header is ScheduleHeaders.DeliverAt or ScheduleHeaders.Id or ScheduleHeaders.Cancel or SpentMark.Name;

    // Rounds up, so that a record is never early.
    private static string MillisecondsOf(DateTimeOffset time)
    {
        long rounded = time.ToUnixTimeMilliseconds() + Math.Sign(time.UtcTicks % TimeSpan.TicksPerMillisecond);
        return Math.Max(0, rounded).ToString(CultureInfo.InvariantCulture);
    }
}
