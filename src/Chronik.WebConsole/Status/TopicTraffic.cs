using Chronik.Model;

namespace Chronik.WebConsole;

/// <summary>
/// The records that topics get each second, from the growth of their ends between two looks. It asks no node and has no timer, so it
/// costs nothing while nobody looks. Thread-safe.
/// </summary>
internal sealed class TopicTraffic
{
    private const long SpanMinMs = 1000;
    private const long StepMs = 5000; // A rate is the average of one to two steps.
    private const long StaleMs = 90_000; // Long enough for a script that asks once a minute.

    private readonly Lock _lock = new();
    private readonly Dictionary<TopicId, (Look Older, Look Newer)> _looks = [];
    private long _sweptAtMs;

    /// <summary>Notes a look at a topic. Returns null at the first look, and while the end of a partition is unknown.</summary>
    public double? RecordsPerSecond(TopicId topic, LogFigures?[]? logs)
    {
        if (logs.Sum(log => log.End) is not { } end) return null;
        Look now = new(logs!.Max(log => log!.Value.AtMs), end);
        Look since = Note(topic, now);
        long spanMs = now.AtMs - since.AtMs;

        // A new leader may report an earlier end for a moment.
        if (spanMs < SpanMinMs || now.End < since.End) return null;
        return Math.Round((now.End - since.End) * 1000.0 / spanMs, 2);
    }

    /// <summary>Returns the look to compare with.</summary>
    private Look Note(TopicId topic, Look now)
    {
        lock (_lock)
        {
            Sweep(now.AtMs);
            bool isWatched = _looks.TryGetValue(topic, out (Look Older, Look Newer) looks) && now.AtMs - looks.Newer.AtMs <= StaleMs;
            if (!isWatched) looks = (now, now);
            else if (now.AtMs - looks.Newer.AtMs >= StepMs) looks = (looks.Newer, now);
            _looks[topic] = looks;
            return looks.Older;
        }
    }

    private void Sweep(long nowMs)
    {
        if (nowMs - _sweptAtMs < StaleMs) return;
        _sweptAtMs = nowMs;
        foreach ((TopicId topic, (_, Look newer)) in _looks)
        {
            if (nowMs - newer.AtMs > StaleMs) _looks.Remove(topic);
        }
    }

    private readonly record struct Look(long AtMs, long End);
}
