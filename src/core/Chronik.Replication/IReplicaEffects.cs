using System.Collections.Immutable;
using Chronik.Model;
using Chronik.Raft;
using Chronik.Storage;

namespace Chronik.Replication;

/// <summary>A task for later, when <see cref="Replica.TaskDue"/> is called with it.</summary>
internal enum ReplicaTask
{
    Propose,
    RetryWrites, // Write again after disk space or file handles had run out.
    ChangeMembers,
    CheckFollowers, // Update the in-sync replicas of a sleeping group that has lost a follower.
    ReportDamage,
    ProposeShares,
    ProposeLocks, // New locks of share groups have waited long enough for another change.
    ExpireShares, // Take records back from members of share groups whose time is over.
    RenewLease, // A request has found the leader asleep without a lease.
    IndexKeys,
    IndexHeader,
    SaveKeys,
    SaveHeader,
    DeliverRecords,
    ApplyRetention, // The node has found the records that open dead letters need.
    CheckConfigured, // A leader has waited long enough for its topic's settings.
}

/// <summary>
/// The effects of a replica's inputs. The replica calls these methods while it handles an input, in the order that must hold. Each method
/// only hands its call over, and never calls the replica back before that input has ended.
/// </summary>
internal interface IReplicaEffects
{
    /// <summary>Writes to the WAL. Answered with <see cref="Replica.WriteEnded"/>, in the order of the writes.</summary>
    void Write(WalWrite write);

    /// <summary>
    /// Makes the log durable and writes a checkpoint; one at a time. Answered with <see cref="Replica.CheckpointEnded"/>.
    /// </summary>
    void Checkpoint(Checkpoint checkpoint);

    /// <summary>Shows this view to readers from now on, and wakes the fetches that wait for more.</summary>
    void Publish(PartitionView view);

    /// <summary>Sends a message to another member. A receiver that needs the payloads after this call must retain them.</summary>
    void Send(in RaftMessage message);

    /// <summary>
    /// Calls <see cref="Replica.TaskDue"/> later. Without a delay: after all inputs that wait already, so that appends among them join the
    /// same proposal. With a delay: once per task; a new call replaces the earlier delay. Without one, any thread may call.
    /// </summary>
    void Schedule(ReplicaTask task, TimeSpan delay = default);

    void NeedTicks(bool areNeeded);

    /// <summary>Names the other members: the replica needs their messages, and must know when their nodes are lost.</summary>
    void Register(ImmutableArray<NodeId> others);

    /// <summary>Before any other input, contact with this node must count as broken (<see cref="RaftEffects.LeaderGivenUp"/>).</summary>
    void BreakContact(NodeId leader);

    /// <summary>The replica leads from now on and serves clients. Its view is published already.</summary>
    void LeadershipBegan(LeaderEpoch epoch, ImmutableArray<NodeId> inSync);

    void InSyncChanged(LeaderEpoch epoch, ImmutableArray<NodeId> inSync);

    void LeadershipEnded(LeaderEpoch epoch);

    ISnapshotTransfer Send(SnapshotRequest request);

    ISnapshotTransfer Receive(SnapshotSource source);

    /// <summary>Sends a message without a payload that belongs to no transfer on this node.</summary>
    void Send(NodeId to, SnapshotMessage message);

    /// <summary>Sends a batch to the leader of another partition. Always answered with <see cref="Replica.DeliverySent"/>.</summary>
    void Send(Delivery delivery);

    void Report(ReplicaReport report);

    void Log(string line);
}

/// <summary>A transfer that has begun. It handles its inputs later, in order.</summary>
internal interface ISnapshotTransfer
{
    void Tell(ISnapshotInput input);

    void Stop();
}
