using Chronik.Client;

namespace Chronik.WebConsole;

/// <summary>How a group copes with its records. Worse conditions come later, and those from Stopped on need attention.</summary>
internal enum LagCondition
{
    Fine,
    CatchingUp,

    /// <summary>Old records wait, and it is too early to say whether the group reads them.</summary>
    Watching,
    Stopped,
    Behind,
    Stuck,
}

/// <summary>A partition in which a group has lag, as its coordinator sees it.</summary>
/// <param name="Offset">The first unread offset.</param>
/// <param name="StillMs">For at least this long, the group has not advanced here, and has had the same members.</param>
/// <param name="WatchedMs">For how long the node has seen lag at this offset.</param>
/// <param name="Rate">Records a second, up to the last advance; null if unknown.</param>
internal sealed record LagPlace(int Partition, long Offset, long Lag, long StillMs, long WatchedMs, double? Rate)
{
    /// <summary>How long the group needs for the records that wait now; null if unknown.</summary>
    public double? TimeToConsumeMs() => Lag * 1000.0 / Rate;
}

/// <summary>The condition of a group, and the partition that decides it.</summary>
/// <param name="AgeMs">The age of the partition's oldest unread record; null if unknown.</param>
internal sealed record LagVerdict(LagCondition Condition, string Topic, LagPlace Place, long? AgeMs)
{
    /// <summary>True for a share group.</summary>
    public bool IsShared { get; init; }

    public bool NeedsAttention => Condition >= LagCondition.Stopped;

    /// <summary>One or two sentences; null if the group is fine.</summary>
    public string? Reason => Condition switch
    {
        LagCondition.Stuck => $"It has not moved in {Name} for at least {Time(Place.StillMs)}, with {Records} waiting.",
        LagCondition.Stopped => $"No consumer is running, and {Name} has {Records} waiting.",
        LagCondition.Behind => $"It reads too slowly: it needs {Needed} for the {Records} waiting in {Name}.",
        LagCondition.CatchingUp => $"It needs {Needed} for the {Records} waiting in {Name}.",
        LagCondition.Watching =>
            $"Old records wait in {Name}. The group counts as stuck unless it moves within {Time(LagRules.StandstillMs - Place.StillMs)}.",
        _ => null,
    };

    /// <summary>What to do; null if nothing.</summary>
    public string? Advice => Condition switch
    {
        LagCondition.Stuck => "A consumer may hang, or fail at one record again and again. Read its log, and open the next record.",
        LagCondition.Stopped => "Start its consumers, or delete the group if nobody needs it.",
        LagCondition.Behind => AdviceIfSlow(IsShared),
        _ => null,
    };

    private string Name => $"{Topic}-{Place.Partition}";

    private string Records => Words.Count(Place.Lag, "record");

    private string Needed => Time(Place.TimeToConsumeMs() ?? 0);

    public static string AdviceIfSlow(bool isShared) =>
        isShared ? "Add workers, or make them faster." : "Add members, up to one for each partition, or make them faster.";

    private static string Time(double ms) => Words.Duration(TimeSpan.FromSeconds(Math.Min(ms / 1000, int.MaxValue)));
}
