using Chronik.Model;

namespace Chronik.WebConsole;

/// <summary>
/// The records that topics get each second, from the growth of their ends between two requests. It asks no node and has no timer, so it
/// costs nothing while nobody looks. Thread-safe.
/// </summary>
internal sealed class TopicTraffic
{
    private const long SpanMinMs = 1000;
    private const long StepMs = 5000; // A rate is the average of one to two steps.
    private const long StaleMs = 90_000; // Long enough for a script that asks once a minute.

    private readonly Lock _lock = new();
    private readonly Dictionary<TopicId, (Sample Older, Sample Newer)> _samples = [];
    private long _sweptAtMs;

    /// <summary>Takes a sample of a topic. Returns null for the first one, and while the end of a partition is unknown.</summary>
    public double? RecordsPerSecond(TopicId topic, LogFigures?[]? logs)
    {
        if (logs.Sum(log => log.End) is not { } end) return null;
        Sample now = new(logs!.Max(log => log!.Value.AtMs), end);
        Sample since = AddSample(topic, now);
        long spanMs = now.AtMs - since.AtMs;

        // A new leader may report an earlier end for a moment.
        if (spanMs < SpanMinMs || now.End < since.End) return null;
        return Math.Round((now.End - since.End) * 1000.0 / spanMs, 2);
    }

    /// <summary>Returns the sample to compare with.</summary>
    private Sample AddSample(TopicId topic, Sample now)
    {
        lock (_lock)
        {
            Sweep(now.AtMs);
            bool isWatched =
                _samples.TryGetValue(topic, out (Sample Older, Sample Newer) samples) && now.AtMs - samples.Newer.AtMs <= StaleMs;
            if (!isWatched) samples = (now, now);
            else if (now.AtMs - samples.Newer.AtMs >= StepMs) samples = (samples.Newer, now);
            _samples[topic] = samples;
            return samples.Older;
        }
    }

    private void Sweep(long nowMs)
    {
        if (nowMs - _sweptAtMs < StaleMs) return;
        _sweptAtMs = nowMs;
        foreach ((TopicId topic, (_, Sample newer)) in _samples)
        {
            if (nowMs - newer.AtMs > StaleMs) _samples.Remove(topic);
        }
    }

    private readonly record struct Sample(long AtMs, long End);
}
