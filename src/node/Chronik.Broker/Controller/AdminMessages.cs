using Akka.Event;
using Chronik.Metadata;
using Chronik.Model;

namespace Chronik.Broker.Controller;

/// <summary>A message to a node's balancer; from other nodes through /user/chronik/rpc.</summary>
internal interface IAdminMessage : IRpcMessage;

/// <summary>To any node: describe yourself. Answered with <see cref="NodeDescribed"/>.</summary>
internal sealed class DescribeNode : IAdminMessage
{
    public static readonly DescribeNode Instance = new();

    /// <summary>True to ask for <see cref="NodeDescribed.Sizes"/>, too.</summary>
    public bool? WithSizes { get; init; }
}

/// <summary>Facts that only the node itself knows.</summary>
/// <param name="Version">The program's version.</param>
/// <param name="Disk">Its disk.</param>
/// <param name="Moves">Progress of the moving partitions that it leads.</param>
/// <param name="Transfers">The snapshots that it sends.</param>
internal sealed record NodeDescribed(
    string Version, DiskStatus Disk, IReadOnlyList<MoveProgress> Moves, IReadOnlyList<TransferStatus> Transfers) : IRpcMessage
{
    /// <summary>How complete its replicas are; null unless it is a standby.</summary>
    public StandbyStatus? Standby { get; init; }

    /// <summary>Null without an object store.</summary>
    public BackupStatus? Backup { get; init; }

    /// <summary>Null if none of its replicas is being restored.</summary>
    public IReadOnlyList<RestoreStatus>? Restores { get; init; }

    /// <summary>Its replicas that have no vote until a leader fills them, and know no leader.</summary>
    public IReadOnlyList<UnfilledReplica> Unfilled { get; init; } = [];

    /// <summary>The partitions that it leads. Null unless they were asked for.</summary>
    public IReadOnlyList<PartitionSizes>? Sizes { get; init; }
}

/// <param name="Bytes">The size of the local segments, by the number of the partition.</param>
internal sealed record PartitionSizes(TopicId Topic, IReadOnlyDictionary<int, long> Bytes);

internal sealed record UnfilledReplica(TopicId Topic, int Partition);

/// <summary>Progress of a moving partition.</summary>
/// <param name="Topic">The topic's id.</param>
/// <param name="Partition">The partition's number.</param>
/// <param name="Done">Records on the slowest new replica.</param>
/// <param name="Total">Records in the partition.</param>
internal sealed record MoveProgress(TopicId Topic, int Partition, long Done, long Total);

internal enum BalancerCommand
{
    Describe = 0,

    /// <summary>Balance the cluster now, even if the balancer is off or was stopped.</summary>
    Start = 1,

    /// <summary>Cancel the current moves, and start no others until <see cref="Start"/>.</summary>
    Stop = 2,
}

/// <summary>To the controller's balancer. Answered with <see cref="BalancerAnswer"/> or <see cref="CommandRefused"/>.</summary>
internal sealed record BalancerRequest(BalancerCommand Order) : IAdminMessage;

/// <param name="Status">The balancer's state.</param>
/// <param name="Moves">The current moves.</param>
/// <param name="Refused">Why moves could not be cancelled; null when they were.</param>
internal sealed record BalancerAnswer(BalancerStatus Status, IReadOnlyList<MoveStatus> Moves, string? Refused) : IRpcMessage;

/// <summary>From the controller to a node that leaves the cluster: its replicas are gone, and it must stop.</summary>
internal sealed class LeaveCluster : IAdminMessage, IDeadLetterSuppression
{
    public static readonly LeaveCluster Instance = new();
}
