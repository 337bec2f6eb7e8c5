using System.CommandLine;
using System.Text;
using Chronik.Admin;
using Chronik.Client;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Cli;

/// <summary><c>produce --deliver-at</c>: gives each record the header chronik.deliver.at.</summary>
internal sealed class DeliverAtOption : Option<string?>
{
    private const string Forms = "30s, 10m, 2h or 3d (from now), or a time such as 2027-01-31T09:00";

    public DeliverAtOption()
        : base("--deliver-at")
    {
        Description = $"When a topic with schedule.target delivers the records: {Forms}";
        HelpName = "TIME";
    }

    /// <summary>Returns a function that adds the header. A duration counts from each record, as input may arrive for hours.</summary>
    public async Task<Func<NewRecord, NewRecord>> StamperAsync(Session session, string topic)
    {
        if (session.Get(this) is not { } text) return record => record;
        TimeSpan? delay = Position.DurationOf(text);
        DateTimeOffset time = default;
        if (delay is null && !LocalTime.TryParse(text, out time)) throw CommandException.Usage($"--deliver-at {text}: use {Forms}");
        await Schedules.RequireAsync(session.Cluster, topic);
        if (delay is null && time < DateTimeOffset.Now) session.PrintNote($"{text} has passed, so the records are delivered at once");
        return record =>
        {
            DateTimeOffset dueAt = delay is null ? time : DateTimeOffset.Now + delay.Value;
            byte[] due = Encoding.UTF8.GetBytes($"{dueAt.ToUnixTimeMilliseconds()}");
            const string Header = ScheduleHeaders.DeliverAt;
            return record with { Headers = [.. record.Headers.Where(header => header.Key != Header), new(Header, due)] };
        };
    }
}
