using System.Text;
using Chronik.Admin;
using Chronik.Client;
using Chronik.Metadata;
using Chronik.Protocol.RecordBatches;

namespace Chronik.WebConsole;

/// <summary>The parameter that sends a record for later, as <c>produce --deliver-at</c> does.</summary>
internal sealed record DeliverAt(string Target, DateTimeOffset Time)
{
    private const string Forms = "30s, 10m, 2h or 3d (from now), or a time such as 2027-01-31T09:00Z";

    public static readonly ApiParameter Parameter = new("deliver-at", "string", $"When a schedule delivers the record: {Forms}");

    public string Summary => Time > DateTimeOffset.Now
        ? $"It goes to {Target} in {Words.Duration(TimeSpan.FromSeconds(Math.Ceiling((Time - DateTimeOffset.Now).TotalSeconds)))}."
        : $"Its time has passed, so it goes to {Target} at once.";

    /// <summary>Null without the parameter.</summary>
    public static DeliverAt? Of(ApiCall call, TopicImage topic)
    {
        if (call.QueryText(Parameter.Name) is not { } text) return null;
        string target = QueueSettings.ScheduleTargetOf(topic)
            ?? throw ApiException.BadRequest($"{topic.Name} has no schedule.target, so no record waits in it");
        if (Position.DurationOf(text) is { } delay) return new(target, DateTimeOffset.Now + delay);
        return LocalTime.TryParse(text, out DateTimeOffset time)
            ? new(target, time)
            : throw ApiException.BadRequest($"{text}: use {Forms}");
    }

    public NewRecord Stamp(NewRecord record)
    {
        const string Header = ScheduleHeaders.DeliverAt;
        byte[] due = Encoding.UTF8.GetBytes($"{Time.ToUnixTimeMilliseconds()}");
        return record with { Headers = [.. record.Headers.Where(one => one.Key != Header), new(Header, due)] };
    }
}
