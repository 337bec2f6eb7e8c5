namespace Chronik.Replication;

/// <summary>Logs one kind of a partition's refusals now and then. Those who are refused try again and again.</summary>
internal sealed class RefusalLog(GroupContext group)
{
    private LogLimiter? _limiter; // Most partitions never need it.

    public void Write(string refused, string reason)
    {
        _limiter ??= new(group.Node.Time, TimeSpan.FromMinutes(10));
        if (_limiter.Allows()) group.Effects.Log($"{group.Name} refuses {refused}: {reason}");
    }
}
