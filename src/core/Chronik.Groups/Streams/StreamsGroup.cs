using System.Collections.Immutable;
using Chronik.Protocol.Messages;

namespace Chronik.Groups;

/// <summary>The state of a streams group (KIP-1071). The hash of its topics is 0 while no tasks can be assigned.</summary>
internal sealed record StreamsGroup : GroupImage<StreamsGroup, StreamsMember>
{
    /// <summary>The topology that the first member sent. It stays while the group has members.</summary>
    public StreamsGroupTopologyValue? Topology { get; init; }

    /// <summary>The tasks and internal topics that the topology needs. Not in the log.</summary>
    public TopologyPlan? Plan { get; init; }

    /// <summary>Until then, the first assignment waits for more members. Not in the log.</summary>
    public long DelayedUntilMs { get; init; }

    public TaskOwners Owners { get; private init; } = TaskOwners.None;

    public StreamsEndpoints Endpoints { get; private init; }

    /// <summary>The member that asked to shut the application down; null for none. Not in the log.</summary>
    public string? ShutdownRequester { get; init; }

    /// <summary>True if no member runs.</summary>
    public bool IsStopped => AwayCount == Members.Count;

    public override string StateName
    {
        get
        {
            if (Members.IsEmpty || TopicsHash != 0) return base.StateName;

            // No tasks can be assigned yet. If the topics are ready, the group only waits for more members.
            return Plan is { Problem: null } ? "Assigning" : "NotReady";
        }
    }

    private int AwayCount { get; init; }

    protected override StreamsGroup Replace(StreamsMember? old, StreamsMember? next) => base.Replace(old, next) with
    {
        Owners = Owners.Replace(old, next),
        Endpoints = Endpoints.Replace(old, next),
        AwayCount = AwayCount - (old is { IsAway: true } ? 1 : 0) + (next is { IsAway: true } ? 1 : 0),
    };
}

/// <summary>A member of a <see cref="StreamsGroup"/>: one thread of a process.</summary>
internal sealed record StreamsMember : ImageMember
{
    public const int StaticLeaveEpoch = -2;

    private const int Overhead = 1_024;
    private const int TaskBytes = 80;
    private const int OwnedTaskBytes = 136; // In the indexes of the group.
    private const int TagOverheadChars = 50;

    /// <summary>True for a static member that has left. Its tasks wait for a successor until its session ends.</summary>
    public bool IsAway => Epoch == StaticLeaveEpoch;

    public int TopologyEpoch { get; init; }

    /// <summary>The process, which has one folder for the state of all its tasks.</summary>
    public string ProcessId { get; init; } = "";

    /// <summary>Where the application answers queries about its state; null if it does not.</summary>
    public (string Host, int Port)? Endpoint { get; init; }

    public ImmutableSortedDictionary<string, string> Tags { get; init; } = ImmutableSortedDictionary<string, string>.Empty;

    public TaskSets Assigned { get; init; } = TaskSets.None;

    /// <summary>True from a change of <see cref="Assigned"/> until the client says that it has exactly these. Not in the log.</summary>
    public bool MustAcknowledge { get; init; }

    /// <summary>Tasks pending revocation. The member still owns them.</summary>
    public TaskSets Revoked { get; init; } = TaskSets.None;

    /// <summary>The member's target assignment.</summary>
    public TaskSets Target { get; init; } = TaskSets.None;

    public override object? Revocation => Revoked.Count > 0 ? Revoked : null;

    public override bool IsReconciled => Revoked.Count == 0 && Assigned.Equals(Target);

    public override long Bytes => Overhead + (sizeof(char) * (IdsLength + ProcessId.Length + (InstanceId?.Length ?? 0)))
        + (sizeof(char) * (long)((Endpoint?.Host.Length ?? 0) + Tags.Sum(tag => TagOverheadChars + tag.Key.Length + tag.Value.Length)))
        + (TaskBytes * (long)(Assigned.Count + Revoked.Count + Target.Count)) + (OwnedTaskBytes * (long)(Assigned.Count + Revoked.Count));
}
