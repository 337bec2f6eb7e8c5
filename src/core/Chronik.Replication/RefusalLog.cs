namespace Chronik.Replication;

/// <summary>Logs one kind of a partition's refusals now and then. Those who are refused try again and again.</summary>
internal sealed class RefusalLog(GroupContext group)
{
    private const long IntervalMs = 10 * TimeSpan.MillisecondsPerMinute;

    private long _nextAtMs;

    public void Write(string refused, string reason)
    {
        if (group.Node.NowMs < _nextAtMs) return;
        _nextAtMs = group.Node.NowMs + IntervalMs;
        group.Effects.Log($"{group.Name} refuses {refused}: {reason}");
    }
}
