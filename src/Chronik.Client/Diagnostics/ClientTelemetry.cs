using System.Diagnostics;
using System.Diagnostics.Metrics;

namespace Chronik.Client;

/// <summary>The metrics of a <see cref="ChronikClient"/>, with OpenTelemetry's names for messaging, and the source of its spans.</summary>
internal sealed class ClientTelemetry
{
    public const string Name = "Chronik.Client";

    public static readonly ActivitySource Source = new(Name);

    private static readonly Meter SharedMeter = new(Name);

    private static readonly InstrumentAdvice<double> Seconds =
        new() { HistogramBucketBoundaries = [0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30, 60, 300] };

    private readonly Counter<long> _sent;
    private readonly Counter<long> _consumed;
    private readonly Histogram<double> _sendTime;
    private readonly Histogram<double> _jobTime;

    /// <param name="meters">Null without a host.</param>
    public ClientTelemetry(IMeterFactory? meters)
    {
        Meter meter = meters?.Create(Name) ?? SharedMeter;
        _sent = meter.CreateCounter<long>("messaging.client.sent.messages", "{message}", "Records that were written, or have failed.");
        _consumed = meter.CreateCounter<long>("messaging.client.consumed.messages", "{message}", "Attempts at jobs that have ended.");
        _sendTime = meter.CreateHistogram("messaging.client.operation.duration", "s", "From a send to its answer.", advice: Seconds);
        _jobTime = meter.CreateHistogram("messaging.process.duration", "s", "The time of an attempt at a job.", advice: Seconds);
    }

    /// <param name="since">A Stopwatch timestamp.</param>
    public void OnSendEnded(string topic, long since, string? errorType)
    {
        if (!_sent.Enabled && !_sendTime.Enabled) return;
        TagList tags = TagsOf("send", topic, errorType);
        _sent.Add(1, tags);
        _sendTime.Record(Stopwatch.GetElapsedTime(since).TotalSeconds, tags);
    }

    /// <param name="since">A Stopwatch timestamp.</param>
    public void OnJobEnded(string topic, string? group, long since, Exception? failure)
    {
        if (!_consumed.Enabled && !_jobTime.Enabled) return;
        TagList tags = TagsOf("process", topic, failure?.GetType().FullName);
        if (group is not null) tags.Add("messaging.consumer.group.name", group);
        _consumed.Add(1, tags);
        _jobTime.Record(Stopwatch.GetElapsedTime(since).TotalSeconds, tags);
    }

    private static TagList TagsOf(string operation, string topic, string? errorType)
    {
        TagList tags = new()
        {
            { "messaging.system", "kafka" },
            { "messaging.operation.name", operation },
            { "messaging.destination.name", topic },
        };
        if (errorType is not null) tags.Add("error.type", errorType);
        return tags;
    }
}
