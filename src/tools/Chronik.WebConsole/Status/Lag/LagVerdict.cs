using Chronik.Admin;
using Chronik.Gateway;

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

    /// <summary>The group rebalances again and again, with or without lag.</summary>
    Rebalancing,
    Stuck,
}

/// <summary>A partition in which a group has lag, as its coordinator sees it.</summary>
/// <param name="Offset">The first unread offset.</param>
/// <param name="StillMs">For at least this long, the group has not advanced here, and has had the same members.</param>
/// <param name="WatchedMs">For how long the node has seen lag at this offset.</param>
/// <param name="Rate">Records a second, up to the last advance; null if unknown.</param>
internal sealed record LagPlace(int Partition, long Offset, long Lag, long StillMs, long WatchedMs, double? Rate)
{
    /// <summary>The client that reads the partition, or one of those that share it; null for none.</summary>
    public ClientName? Reader { get; init; }

    /// <summary>How many partitions that member reads.</summary>
    public int ReaderPartitions { get; init; }

    /// <inheritdoc cref="LagSpread.IsHotByRecords"/>
    public bool IsHot { get; init; }

    /// <inheritdoc cref="LagSpread.IsReaderSlow"/>
    public bool IsReaderSlow { get; init; }

    /// <summary>In a share group with order: true if most records wait for one with the same key, or if that one has failed.</summary>
    public bool IsBlocked { get; init; }

    /// <summary>For a verdict that does not rest on lag.</summary>
    public static LagPlace WithoutLag(int partition, long stillMs) => new(partition, Offset: 0, Lag: 0, stillMs, stillMs, Rate: null);

    /// <summary>How long the group needs for the records that wait now; null if unknown.</summary>
    public double? TimeToConsumeMs() => Lag * 1000.0 / Rate;
}

/// <summary>The condition of a group, and the partition that decides it.</summary>
/// <param name="AgeMs">The age of the partition's oldest unread record; null if unknown.</param>
internal sealed record LagVerdict(LagCondition Condition, string Topic, LagPlace Place, long? AgeMs)
{
    /// <summary>True for a share group.</summary>
    public bool IsShared { get; init; }

    public LagCause Cause { get; init; }

    /// <summary>Set if the cause is an open transaction.</summary>
    public HoldingTransaction? Transaction { get; init; }

    public long TransactionAgeMs { get; init; }

    /// <summary>Set if the group rebalances again and again. The verdict then has no partition.</summary>
    public RebalanceRow? Storm { get; init; }

    public bool NeedsAttention => Condition >= LagCondition.Stopped;

    /// <summary>A few sentences; null if the group is fine.</summary>
    public string? Reason => LagWords.ReasonOf(this);

    /// <summary>What to do; null if nothing.</summary>
    public string? Advice => NeedsAttention ? LagWords.AdviceOf(this) : null;

    /// <summary>The next command; null if there is none but <c>chronik group describe</c>.</summary>
    public string? Command => NeedsAttention ? LagWords.CommandOf(this) : null;

    public static LagVerdict OfStorm(RebalanceRow storm) =>
        new(LagCondition.Rebalancing, Topic: "", LagPlace.WithoutLag(0, 0), AgeMs: null) { Cause = LagCause.Rebalances, Storm = storm };

    public static LagVerdict OfOffline(string topic, OfflinePartition offline) =>
        new(LagCondition.Stuck, topic, LagPlace.WithoutLag(offline.Partition, offline.ForMs), AgeMs: null)
        {
            Cause = LagCause.OfflinePartition,
        };
}

/// <summary>A partition whose leader has not answered for some time.</summary>
internal sealed record OfflinePartition(int Partition, long ForMs);
