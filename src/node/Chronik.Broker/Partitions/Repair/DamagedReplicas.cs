using System.Collections.Immutable;
using Akka.Actor;
using Akka.Event;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Replication;

namespace Chronik.Broker.Partitions;

internal interface IReplicaRepairs
{
    /// <summary>Saves the replica's assignment, so that it survives a restart, then calls <paramref name="then"/>.</summary>
    void Remember(ReplicaAssigned replica, Action then);

    /// <summary>
    /// Deletes the files of a replica that has ended. If the replica is still assigned to this node, it then starts empty.
    /// </summary>
    void Drop(PartitionId partitionId);

    void Start(ReplicaAssigned replica);

    /// <summary>Asks a replica after a delay to report its damage again.</summary>
    void RetryLater(PartitionId partitionId, string reason, TimeSpan after);

    /// <summary>Passes the result to <see cref="DamagedReplicas.OnChecked"/>, on the actor's thread.</summary>
    void Await(Task<DamageChecked> check);
}

/// <summary>Decides which damaged replicas start again empty and which keep their files.</summary>
internal sealed class DamagedReplicas(
    NodeContext node, HostedReplicas replicas, LocalPartitions partitions, ILoggingAdapter logger, IReplicaRepairs repairs)
{
    private readonly HashSet<PartitionId> _toDropWhenEnded = [];
    private readonly HashSet<PartitionId> _suspected = []; // Damaged replicas that had to stay; the damage is logged once.
    private readonly HashSet<Partition> _beingChecked = [];
    private readonly DamageChecks _checks = new(node, logger);

    // Replicas whose fate waits for the metadata, which say whether other nodes have the records.
    // The value is the report of the damage, or null for a replica that was lost with a disk and has not started.
    private readonly Dictionary<PartitionId, ReplicaDamaged?> _undecided = [];
    private bool _isReconciled; // True once the metadata have confirmed which replicas belong on this node.

    /// <summary>
    /// Drops a damaged replica when other nodes have its records; they then fill it again, and it has no vote until then. The loss is saved
    /// before the files are deleted.
    /// </summary>
    public void Replace(ReplicaDamaged damaged)
    {
        if (!replicas.Assigned.TryGetValue(damaged.Group, out ReplicaAssigned? assigned)) return;
        if (AwaitsMetadata(damaged.Group))
        {
            // The replica list may be outdated: the other nodes may have lost their replicas since, and this may be the only one.
            string outcome = "the node decides what to do with it when it knows the metadata";
            logger.Warning("{0} is damaged ({1}): {2}", assigned.Name, damaged.Reason, outcome);
            _undecided[damaged.Group] = damaged;
            return;
        }

        if (IsAlone(assigned, damaged.Voters))
        {
            logger.Error("{0} is damaged ({1}), and no other replica has all of it: its files are kept", assigned.Name, damaged.Reason);
            return;
        }

        logger.Warning("{0} is damaged ({1}): it is dropped, and filled again from its other replicas", assigned.Name, damaged.Reason);
        // The metadata do not list the members of their own group.
        ReplicaAssigned lost = damaged.Group == PartitionId.Metadata
            ? ReplicaAssigned.Newcomer(assigned.Group, assigned.Name)
            : assigned.LostBy(node.Self);
        _toDropWhenEnded.Add(damaged.Group);
        repairs.Remember(lost, () =>
        {
            // The actor may have ended already.
            if (replicas.ActorOf(damaged.Group) is null && _toDropWhenEnded.Remove(damaged.Group)) repairs.Drop(damaged.Group);
        });
    }

    /// <summary>Logs and counts new damage at once, because a repair may begin only minutes later.</summary>
    public void Note(DamageChanged change)
    {
        if (!replicas.Assigned.TryGetValue(change.Group, out ReplicaAssigned? assigned)) return;
        if (change.Reason is null)
        {
            _suspected.Remove(change.Group);
            logger.Info("{0} can be read again, so it needs no repair", assigned.Name);
            return;
        }

        node.Meters.DamageFound();
        logger.Warning("{0} is damaged ({1}): clients are sent to another replica, if one is intact", assigned.Name, change.Reason);
    }

    /// <summary>
    /// Handles a replica that is damaged in part and can still serve the rest. It is dropped only while all other replicas are in sync:
    /// they may need records from it, and a replica that is being filled has no vote. The leader must be intact, too, or this replica might
    /// have the last readable copy of a record.
    /// </summary>
    public void DropIfRedundant(ReplicaSuspect suspect) => Decide(suspect, verdict: null);

    /// <summary>Looks at a replica again that had to stay.</summary>
    public void Retry(PartitionId partitionId, string reason) => BeginCheck(partitionId, reason, suspect: null);

    public void OnChecked(DamageChecked check)
    {
        _beingChecked.Remove(check.Replica);
        IActorRef replica = check.Replica.Replica;
        if (!replica.Equals(replicas.ActorOf(check.Replica.Id))) return;
        if (check.Verdict == DamageVerdict.Gone)
        {
            replica.Tell(new ForgetDamage());
            // The replica stays damaged if another read has failed during the check.
            repairs.RetryLater(check.Replica.Id, check.Reason, RetryInterval);
        }
        else if (check.Verdict == DamageVerdict.Unknown) repairs.RetryLater(check.Replica.Id, check.Reason, RetryInterval);
        else if (check.Suspect is { } suspect) Decide(suspect, check.Verdict);
        else replica.Tell(new ReportDamage(check.Reason, IsReminder: true));
    }

    private TimeSpan RetryInterval => RepairSchedule.Length(node.Limits.ReplicaLagMax) / 8;

    private void BeginCheck(PartitionId partitionId, string reason, ReplicaSuspect? suspect)
    {
        if (partitions.Find(partitionId) is not { Statistics.IsDamaged: true } replica || !_beingChecked.Add(replica)) return;
        NodeId leader = suspect is null ? NodeId.None : node.Peers.Leaders.Locate(partitionId)?.Leader ?? NodeId.None;
        repairs.Await(CheckAsync());

        async Task<DamageChecked> CheckAsync() =>
            new(replica, reason, suspect, await _checks.RunAsync(replica, leader).ConfigureAwait(false));
    }

    /// <param name="verdict">Null before the checks.</param>
    private void Decide(ReplicaSuspect suspect, DamageVerdict? verdict)
    {
        if (replicas.ActorOf(suspect.Group) is not { } replica) return;
        if (!replicas.Assigned.TryGetValue(suspect.Group, out ReplicaAssigned? assigned)) return;
        bool mayBeDropped = !suspect.MustStay && verdict != DamageVerdict.Remains
            && !AwaitsMetadata(suspect.Group) && !IsAlone(assigned, suspect.Voters) && AreOthersInSync(suspect);
        // The voters take turns by the clock in which they may drop a replica, so that two of them never do it together.
        TimeSpan untilTurn = RepairSchedule.TimeUntilTurn(node.NowMs, suspect.Voters, node.Self, node.Limits.ReplicaLagMax);
        if (mayBeDropped && untilTurn == TimeSpan.Zero)
        {
            if (verdict is null) BeginCheck(suspect.Group, suspect.Reason, suspect);
            else replica.Tell(new DiscardLog(suspect.Reason));
            return;
        }

        if (!mayBeDropped && _suspected.Add(suspect.Group))
        {
            string outcome = "its other replicas, if any, are not all intact and in sync, so it stays, and serves what can be read";
            logger.Error("{0} is damaged ({1}): {2}", assigned.Name, suspect.Reason, outcome);
        }

        // Asks the replica again when its turn in the repair schedule comes; other replicas may be back by then.
        // During the turn, it asks eight times.
        TimeSpan retryDelay = untilTurn > TimeSpan.Zero ? untilTurn : RetryInterval;
        repairs.RetryLater(suspect.Group, suspect.Reason, retryDelay);
    }

    /// <summary>Notes that a replica's actor has ended. Returns true when its files must be deleted because they are damaged.</summary>
    public bool OnReplicaEnded(PartitionId partitionId)
    {
        _suspected.Remove(partitionId); // The next replica of this partition may log its damage again.
        return _toDropWhenEnded.Remove(partitionId);
    }

    /// <summary>
    /// Returns whether other nodes can fill a replica that was lost with a disk. If they cannot, or if the metadata are not known yet, the
    /// replica does not start. This method then logs the loss, or keeps the replica for <see cref="DecideWaitingReplicas"/>.
    /// </summary>
    public bool CanBeFilled(ReplicaAssigned lost)
    {
        if (!IsOnlyReplica(lost)) return true;
        if (AwaitsMetadata(lost.Group)) _undecided[lost.Group] = null;
        else logger.Error("{0} was on a disk that this node no longer has, and it is the only replica: it serves nothing", lost.Name);
        return false;
    }

    /// <summary>
    /// Returns whether all other replicas are in sync, may vote and are alive. The partition's leader must say so and, except for the
    /// metadata group, the metadata too.
    /// </summary>
    private bool AreOthersInSync(ReplicaSuspect suspect)
    {
        if (node.Peers.Leaders.Locate(suspect.Group) is not { } known || known.Leader == node.Self) return false;
        if (known.Epoch != suspect.Epoch || !suspect.Voters.All(id => IsInSync(id, known.Isr))) return false;
        return suspect.Group == PartitionId.Metadata
            || (ImageOf(suspect.Group) is { IsMoving: false } image && image.Replicas.All(id => IsInSync(id, image.Isr)));

        bool IsInSync(NodeId id, ImmutableArray<NodeId> isr) =>
            id == node.Self || (isr.Contains(id) && node.Peers.IsAlive(id) && !node.Fitness.Of(id).IsStalled); // Its disk may be gone.
    }

    /// <summary>
    /// Returns whether the node must wait for the metadata before it decides about a replica. The metadata's own replica cannot wait: it
    /// must run before the metadata are known, so it relies on the voters that it knew last.
    /// </summary>
    private bool AwaitsMetadata(PartitionId partitionId) => !_isReconciled && partitionId != PartitionId.Metadata;

    /// <summary>Decides about the replicas that had to wait for the metadata.</summary>
    public void DecideWaitingReplicas()
    {
        _isReconciled = true;
        foreach ((PartitionId partitionId, ReplicaDamaged? damaged) in _undecided)
        {
            if (damaged is not null)
            {
                Replace(damaged);
            }
            else if (replicas.Assigned.TryGetValue(partitionId, out ReplicaAssigned? assigned) && replicas.ActorOf(partitionId) is null)
            {
                repairs.Start(assigned);
            }
        }

        _undecided.Clear();
    }

    /// <summary>
    /// Returns whether no other node is known to have this replica's records. Replicas that a move is still filling do not count.
    /// </summary>
    /// <param name="voters">The voters that the replica knew last; empty when it knew none.</param>
    private bool IsAlone(ReplicaAssigned assigned, ImmutableArray<NodeId> voters)
    {
        if (!voters.IsEmpty && voters.All(id => id == node.Self)) return true;
        return ImageOf(assigned.Group) is { } image && image.Isr.All(id => id == node.Self);
    }

    /// <summary>Returns whether the partition has no other replica, except those that a move is adding and that are still empty.</summary>
    private bool IsOnlyReplica(ReplicaAssigned assigned) => ImageOf(assigned.Group) is { } image
        ? image.Replicas.All(id => id == node.Self || (image.Adding.Contains(id) && !image.Isr.Contains(id)))
        : assigned.Voters.Count == 1;

    /// <summary>
    /// Returns a partition from the metadata; null while they are not known. The published image comes first: the in-sync replicas change
    /// without a message to this actor.
    /// </summary>
    private PartitionImage? ImageOf(PartitionId partitionId) =>
        node.Metadata.Image.Find(partitionId) ?? replicas.Images.GetValueOrDefault(partitionId);
}
