using System.Collections.Immutable;
using Chronik.Model;
using Chronik.Raft;

namespace Chronik.Replication;

/// <summary>Publishes a <see cref="PartitionView"/> after each change of a replica.</summary>
internal sealed class ViewPublisher(GroupContext group, StateMachine machine, Leadership leadership, FollowerMonitor followers)
{
    private PartitionView? _current;

    public PartitionView Current => _current ??= MakeView();

    /// <summary>Why the replica has failed; null if it has not.</summary>
    public string? Failure { get; set; }

    public void Publish()
    {
        _current = MakeView();
        group.Effects.Publish(_current);
    }

    /// <summary>Each commit makes a view. Boxing the nodes again would give the garbage collector two more objects that survive.</summary>
    private static IReadOnlyList<NodeId> Reuse(IReadOnlyList<NodeId>? boxed, ImmutableArray<NodeId> nodes) =>
        boxed is ImmutableArray<NodeId> earlier && earlier == nodes ? boxed : nodes;

    private PartitionView MakeView()
    {
        RaftCore core = group.Core;
        bool isLeader = leadership.IsServing;
        NodeId leader = core.Leader == group.Self && !isLeader ? NodeId.None : core.Leader;
        NodeId lastOtherLeader = leadership.LastLeader == group.Self ? NodeId.None : leadership.LastLeader;
        return new PartitionView
        {
            IsLeader = isLeader,
            Leader = leader,
            LeaderHint = leader.IsSome ? leader : lastOtherLeader,
            Epoch = core.Term.ToLeaderEpoch(),
            LogStartOffset = machine.LogStartOffset,
            LocalStartOffset = machine.Log.LogStartOffset,
            HighWatermark = machine.Log.NextOffset,
            LogEndOffset = core.NextOffset,
            Log = machine.Log,
            Epochs = machine.Epochs,
            Transactions = machine.Producers.Transactions,
            Config = group.Config,
            Replicas = Reuse(_current?.Replicas, core.Membership.Voters),
            AreReplicasSettled = core.IsMembershipCommitted,
            IsRecovering = core.IsRecovering,
            Isr = Reuse(_current?.Isr, isLeader ? followers.InSync : core.Membership.Voters),
            Remote = machine.Remote,
            Shares = machine.Shares,
            Deliveries = machine.Deliveries,
            Keys = machine.Keys,
            HeaderValues = machine.HeaderValues,
            IsRestoring = machine.IsRestoring,
            IsAhead = machine.IsAhead,
            Failure = Failure ?? (machine.IsRestoring ? "it is being restored from the object store" : null),
        };
    }
}
