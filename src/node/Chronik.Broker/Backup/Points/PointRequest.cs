using Chronik.Broker.Controller;
using Chronik.Broker.ObjectStore;
using Chronik.Model;
using Chronik.ObjectStore;

namespace Chronik.Broker.Backup;

/// <summary>The steps of a <see cref="PointAttempt"/>. The numbers are sent to peers, so they must not change.</summary>
internal enum PointStep
{
    /// <summary>Reports the newest restore point, and asks whether the node needs the next point.</summary>
    Poll = 0,
    NotePositions = 1,
    Hold = 2,
    NoteOffsets = 3,
    NoteEnds = 4,
    Release = 5,

    /// <summary>Comes between <see cref="NoteOffsets"/> and <see cref="NoteEnds"/>.</summary>
    NoteCompacted = 6,
}

/// <summary>From the controller to /user/chronik/rpc: a step towards a restore point.</summary>
internal sealed record PointRequest(PointStep Step, PointId Id) : IRpcMessage
{
    /// <summary>For <see cref="PointStep.Poll"/>.</summary>
    public PointReport? News { get; init; }

    /// <summary>
    /// For <see cref="PointStep.NotePositions"/>: the topics of the point, with their numbers of partitions. For
    /// <see cref="PointStep.NoteCompacted"/>: the compacted ones.
    /// </summary>
    public Dictionary<Guid, int>? Topics { get; init; }

    /// <summary>For <see cref="PointStep.NotePositions"/>: the topics without a copy. A hold does not wait for their markers.</summary>
    public IReadOnlyList<string>? Uncopied { get; init; }

    /// <summary>For <see cref="PointStep.NotePositions"/>: the partitions that the point may leave out.</summary>
    public IReadOnlyCollection<string>? Overdue { get; init; }

    /// <summary>For <see cref="PointStep.Hold"/>.</summary>
    public int HoldMs { get; init; }
}

/// <param name="Partitions">Those for which this node has done the step.</param>
internal sealed record PointAnswer(NodeId Node, IReadOnlyList<NotedPartition> Partitions) : IRpcMessage
{
    /// <summary>For <see cref="PointStep.Poll"/>.</summary>
    public bool NeedsPoint { get; init; }
}

internal sealed record NotedPartition(Guid Topic, int Partition)
{
    /// <summary>The values recorded so far. Null for a hold, and for a partition that is being restored.</summary>
    public PartitionPoint? Point { get; init; }

    /// <summary>Where the copy ended when the attempt began.</summary>
    public long CopiedTo { get; init; }

    /// <summary>Why the partition cannot be in a point now; null if it can.</summary>
    public string? Obstacle { get; init; }

    /// <summary>For a hold: the copied partitions that lack the marker of a commit.</summary>
    public IReadOnlyList<string>? Unmarked { get; init; }
}
