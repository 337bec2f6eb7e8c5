namespace Chronik.Broker.Fitness;

/// <summary>What a node says about the speed of its disk, with every ping.</summary>
/// <param name="SyncTime">How long a write with its sync takes; null without one lately. A slow disk keeps its last slow time.</param>
/// <param name="SlowerThan">How long that takes on the other nodes, if this disk is slow; otherwise null.</param>
internal readonly record struct DiskReport(TimeSpan? SyncTime, TimeSpan? SlowerThan = null)
{
    public bool IsSlow => SlowerThan is not null;

    /// <summary>For people; null unless the disk is slow.</summary>
    public string? Problem =>
        IsSlow ? $"the disk is slow: a sync took about {Text(SyncTime)}, and {Text(SlowerThan)} on the other nodes" : null;

    private static string Text(TimeSpan? time) => $"{(long)Math.Ceiling(time.GetValueOrDefault().TotalMilliseconds)} ms";
}
