namespace Chronik.Broker.Fitness;

/// <summary>Why a node should not lead. Pings carry the numbers. If several reasons hold, the highest one counts.</summary>
internal enum UnfitReason : byte
{
    None = 0,

    /// <summary>An operator has said so.</summary>
    Demoted = 1,

    SlowDisk = 2,

    FullDisk = 3,

    /// <summary>The node reaches no controller, and no majority of the brokers.</summary>
    CutOff = 4,

    /// <summary>Some of the node's work makes no progress, or made none a moment ago.</summary>
    Stalled = 5,

    /// <summary>A write has failed, or the data folder is gone. Only a restart ends this.</summary>
    FailedStorage = 6,
}

/// <summary>A node's verdict on itself, and the figures by which the others judge themselves. Every ping carries it.</summary>
/// <param name="Problem">The reason in words; null for a fit node.</param>
internal sealed record FitnessReport(UnfitReason Reason, string? Problem)
{
    /// <summary>Stands for a node that has reported nothing.</summary>
    public static readonly FitnessReport Fit = new(UnfitReason.None, null);

    public bool IsFit => Reason == UnfitReason.None;

    /// <summary>True if a majority that includes this node commits as well as any other.</summary>
    public bool FollowsWell => Reason is UnfitReason.None or UnfitReason.Demoted;

    /// <summary>
    /// True while the node's replicas may not answer at all. They cannot transfer their leaderships then, so the other nodes take them.
    /// </summary>
    public bool IsStalled { get; init; }

    /// <summary>True while work has waited long enough for a stall, even if the other nodes wait, too. Pings do not carry it.</summary>
    public bool IsWaiting { get; init; }

    /// <summary>Null until the node has reported.</summary>
    public DiskReport? Disk { get; init; }

    /// <summary>The longest time for which any of the node's work has lately made no progress, without its own past stalls.</summary>
    public TimeSpan LongestWait { get; init; }

    /// <summary>
    /// True if this node's replicas should treat those of a peer as lost. That does not begin while this node waits as well, as on a shared
    /// storage that hangs. Elections could not store their votes then, so partitions would only lose their leaders.
    /// </summary>
    /// <param name="hasBegun">True if they do so already.</param>
    public bool HeedsStallOf(FitnessReport peer, bool hasBegun) => peer.IsStalled && (hasBegun || !IsWaiting);
}
