namespace Chronik.Metadata;

/// <summary>Why a node should not lead, and how far others have taken over its partitions.</summary>
/// <param name="Reason">One of: demoted, slow-disk, full-disk, stalled, failed-storage, cut-off. Newer versions may know more.</param>
/// <param name="Problem">The same for people.</param>
/// <param name="IsStalled">True while its work hangs.</param>
internal sealed record UnfitStatus(string Reason, string Problem, bool IsStalled)
{
    public const int NamesMax = 10;

    /// <summary>Number of partitions whose preferred leader it is, and that another node leads.</summary>
    public int Moved { get; init; }

    /// <summary>Number of partitions that it still leads, although another node can.</summary>
    public int Leaving { get; init; }

    /// <summary>Number of partitions that it leads because no other node can do that better.</summary>
    public int Staying { get; init; }

    /// <summary>The first of these, as TOPIC-NUMBER.</summary>
    public IReadOnlyList<string> StayingNames { get; init; } = [];

    /// <summary>True if it is still the controller, although another node can be.</summary>
    public bool IsControllerLeaving { get; init; }
}
