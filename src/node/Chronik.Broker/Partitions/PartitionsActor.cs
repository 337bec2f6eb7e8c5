using Akka.Actor;
using Akka.Event;
using Akka.Persistence;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Persistence;
using Chronik.Replication;

namespace Chronik.Broker.Partitions;

/// <summary>
/// Creates and supervises the replicas that are assigned to this node. It knows them even before the metadata can be read.
/// </summary>
/// <remarks>
/// <code>
///   controller -- AssignReplicas, UnassignReplicas, ConfigureTopic --> partitions -- creates --> replica
///   controller -- PartitionsMoved -----------------------------------> partitions -- TargetMembers ----> replica
///   controller -- ReconcileReplicas (all of them, once loaded) ----> partitions
///   controller -- MetadataFollowed ----------------------------------> partitions -- tells the hub, which tells the other nodes
///   storage ----- CheckpointNeeded ----------------------------------> partitions -- StartCheckpoint --> replica
///   own timer --- ApplyRetention ------------------------------------> partitions -- ApplyRetention ---> replicas
///   replica ----- RecordsDeleted ------------------------------------> partitions, which logs them by topic
///   replica ----- Terminated ----------------------------------------> partitions -- DeleteGroup (if it was unassigned) --> storage
///   replica ----- ReplicaDamaged, ReplicaRecovered ------------------> partitions -- starts it again, to be filled by the others
///   replica ----- ReplicaSuspect ------------------------------------> partitions -- DiscardLog ----> replica, if it can be spared
///                                                                      partitions -- ReplicaEnded --> event stream
///                                                                      partitions -- creates scrubber and compactor
/// </code>
/// The assignments survive a restart (Akka.Persistence). A replica that fails is stopped, not restarted, because its state in memory can no
/// longer be trusted. Its view shows the reason.
/// </remarks>
internal sealed class PartitionsActor : ReceivePersistentActor, IWithTimers, IReplicaRepairs
{
    private const int EventsPerSnapshot = 1_000;

    private readonly NodeContext _node;
    private readonly LocalPartitions _partitions;
    private readonly ILoggingAdapter _logger = Context.GetLogger();
    private readonly HostedReplicas _replicas = new();
    private readonly DamagedReplicas _damage;
    private readonly DeletionLog _deletions;
    private readonly ReplicaRemoval _removal;
    private readonly Dictionary<TopicId, TopicConfig> _configs = [];
    private readonly Dictionary<TopicId, TopicConfig> _storedConfigs; // From before this node's start, until the present ones arrive.
    private readonly HashSet<PartitionId> _leaving = []; // Unassigned replicas whose actors have not ended yet.
    private readonly HashSet<PartitionId> _dropping = []; // Their files are being deleted.

    private Compactor? _compactor;
    private bool _hasBegun;
    private long _snapshotAt; // The last event that the latest snapshot covers.

    public PartitionsActor(NodeContext node, LocalPartitions partitions, Dictionary<TopicId, TopicConfig> storedConfigs)
    {
        _storedConfigs = storedConfigs;
        _node = node;
        _partitions = partitions;
        _damage = new DamagedReplicas(node, _replicas, partitions, _logger, this);
        _deletions = new DeletionLog(_logger);
        _removal = new ReplicaRemoval(node.Storage, _logger);
        Recover<ReplicaAssigned>(assigned => _replicas.Assigned[assigned.Group] = assigned);
        Recover<ReplicaUnassigned>(unassigned => _replicas.Assigned.Remove(unassigned.Group));
        Recover<SnapshotOffer>(offer =>
        {
            _snapshotAt = offer.Metadata.SequenceNr;
            foreach (ReplicaAssigned assigned in ((ReplicaAssignments)offer.Snapshot).All) _replicas.Assigned[assigned.Group] = assigned;
        });
        Recover<RecoveryCompleted>(_ => Begin());
        Command<AssignReplicas>(assign =>
        {
            Begin();
            Assign(assign.Replicas);
        });
        Command<UnassignReplicas>(unassign => Unassign(unassign.Groups, unassign.AreElsewhere));
        Command<PartitionsMoved>(moved =>
        {
            foreach ((PartitionId partitionId, PartitionImage image) in moved.Partitions) ApplyPartitionImage(partitionId, image);
        });
        Command<ReconcileReplicas>(Reconcile);
        Command<MetadataFollowed>(followed => _node.Peers.Followed = followed.End);
        Command<ConfigureTopic>(Configure);
        Command<CheckpointNeeded>(needed => Checkpoint(needed.Group));
        Command<ApplyRetention>(retention =>
        {
            foreach (IActorRef replica in _replicas.Running) replica.Tell(retention);
        });
        Command<RecordsDeleted>(deleted =>
        {
            if (_deletions.Add(deleted)) Timers.StartSingleTimer(nameof(LogDeleted), LogDeleted.Instance, DeletionLog.Delay);
        });
        Command<LogDeleted>(_ => _deletions.Write());
        Command<Terminated>(Ended);
        Command<RecordsReplaced>(_removal.Log);
        Command<ReplicaDamaged>(damaged =>
        {
            if (damaged.MayBeOnlyCopy) SetAsideOnRemoval(damaged.Group);
            _damage.Replace(damaged);
        });
        Command<ReplicaSuspect>(_damage.DropIfRedundant);
        Command<RetryRepair>(again => _damage.Retry(again.Group, again.Reason));
        Command<DamageChanged>(_damage.Note);
        Command<DamageChecked>(_damage.OnChecked);
        Command<ReplicaRecovered>(recovered => MarkRecovered(recovered.Group));
        Command<ReplicaDropped>(dropped => RestartIfAssigned(dropped));
        Command<SaveSnapshotSuccess>(saved => DeleteMessages(saved.Metadata.SequenceNr));
        Command<SaveSnapshotFailure>(
            failed => _logger.Warning("the list of replicas could not be saved as a snapshot: {0}", failed.Cause.Message));
        Command<DeleteMessagesSuccess>(deleted => DeleteSnapshots(new SnapshotSelectionCriteria(deleted.ToSequenceNr - 1)));
        Command<DeleteMessagesFailure>(failed => _logger.Warning("old events could not be deleted: {0}", failed.Cause.Message));
        Command<DeleteSnapshotsSuccess>(_ => { });
        Command<DeleteSnapshotsFailure>(failed => _logger.Warning("old snapshots could not be deleted: {0}", failed.Cause.Message));
    }

    public ITimerScheduler Timers { get; set; } = null!;

    public override string PersistenceId => "replicas";

    protected override SupervisorStrategy SupervisorStrategy() => new OneForOneStrategy(_ => Directive.Stop);

    protected override void PostStop()
    {
        _compactor?.Dispose();
        base.PostStop();
    }

    /// <summary>Replicas write today's formats, so they wait for a migration. After it, bootstrap assigns the metadata's replica.</summary>
    private void Begin()
    {
        if (_hasBegun || _node.Storage.Identity.NeedsMigration) return;
        _hasBegun = true;
        if (_node.Storage.Identity.IsTakingOver) TakeOverReplicas();
        else StartAll();
    }

    /// <summary>
    /// Takes over after the cluster was lost: the records on this node are all that is left, so replicas no longer wait to be filled.
    /// </summary>
    private void TakeOverReplicas()
    {
        List<ReplicaAssigned> kept = [.. _replicas.Assigned.Values.Select(replica => replica.FoundBy(_node.Self, _node.Peers.Directory))];
        int unsaved = kept.Count; // Never 0: the metadata's replica is here.
        PersistAll(kept, replica =>
        {
            _replicas.Assigned[replica.Group] = replica;
            unsaved--;
            if (unsaved > 0) return;
            // This node may lack the last metadata. So replicas that the metadata do not list must be set aside, not deleted.
            _node.Storage.SetAside.MarkForReview();
            _node.Storage.Owner.EndTakeOver();
            StartAll();
        });
    }

    private void StartAll()
    {
        Timers.StartPeriodicTimer(nameof(ApplyRetention), ApplyRetention.Instance, _node.Limits.RetentionCheckInterval);
        if (_node.Storage.Damage is { } damage)
            _logger.Error("this node's disk is damaged ({0}): other nodes fill its replicas again, and the damaged files are kept", damage);
        foreach (ReplicaAssigned assigned in _replicas.Assigned.Values) Start(assigned);
        Context.ActorOf(ScrubberActor.Supervised(_node, _partitions), "scrubber");
        _compactor = new Compactor(_node, _partitions, Context.System);
        if (_node.StandsAlone && !_replicas.Assigned.ContainsKey(PartitionId.Metadata))
            Assign([new ReplicaAssigned(PartitionId.Metadata, new TopicPartition(TopicNames.ClusterMetadata, 0), [_node.Self])]);
    }

    private void Assign(IReadOnlyList<ReplicaAssigned> replicas)
    {
        List<ReplicaAssigned> added = [.. replicas.Where(replica => !_replicas.Assigned.ContainsKey(replica.Group))];
        if (added.Count == 0) return;
        foreach (ReplicaAssigned replica in added) _replicas.Assigned.Add(replica.Group, replica);
        PersistAll(added, replica =>
        {
            // If a former replica of this partition is still being deleted, the new one starts after that.
            if (!_leaving.Contains(replica.Group) && !_dropping.Contains(replica.Group)) Start(replica);
            SnapshotIfDue();
        });
    }

    private void Unassign(IReadOnlyList<PartitionId> groups, bool areElsewhere = false)
    {
        List<ReplicaUnassigned> removed =
            [.. groups.Where(_replicas.Assigned.ContainsKey).Select(partitionId => new ReplicaUnassigned(partitionId))];
        if (removed.Count == 0) return;
        foreach (ReplicaUnassigned unassigned in removed)
        {
            _replicas.Assigned.Remove(unassigned.Group);
            _replicas.Images.Remove(unassigned.Group);
            if (!areElsewhere && _configs.Remove(unassigned.Group.Topic, out TopicConfig? config)) TellCompactor(config);
        }

        PersistAll(removed, unassigned =>
        {
            if (_replicas.ActorOf(unassigned.Group) is { } replica)
            {
                _leaving.Add(unassigned.Group);
                replica.Tell(new ReplicaRemoved(areElsewhere));
            }
            else
            {
                Drop(unassigned.Group); // The replica failed earlier; its files must still be deleted.
            }

            SnapshotIfDue();
        });
    }

    /// <summary>
    /// Tells the replica which members the metadata want, in case it leads. When no move is under way, it also saves the voters, because
    /// the next start needs them before the metadata are known.
    /// </summary>
    private void ApplyPartitionImage(PartitionId partitionId, PartitionImage image)
    {
        if (!_replicas.Assigned.TryGetValue(partitionId, out ReplicaAssigned? assigned)) return;
        _replicas.Images[partitionId] = image;
        _replicas.ActorOf(partitionId)?.Tell(image.ToWanted(_replicas.Standbys));
        if (!image.Replicas.Contains(_node.Self)) return; // This is a standby's replica; it learns the members from its leader.
        if (image.IsMoving || assigned.Voters.SequenceEqual(image.Replicas)) return;
        // The new list of directories must not change whether this node's replica counts as lost.
        bool isLost = assigned.IsLostBy(_node.Self, _node.Peers.Directory);
        ReplicaAssigned updated = assigned with { Voters = image.Replicas, Directories = image.Directories };
        updated = isLost ? updated.LostBy(_node.Self) : updated.FoundBy(_node.Self, _node.Peers.Directory);
        Remember(updated);
    }

    /// <summary>Makes the replicas on this node match the loaded metadata.</summary>
    private void Reconcile(ReconcileReplicas loaded)
    {
        foreach ((TopicId topic, TopicConfig config) in loaded.Configs) Configure(new ConfigureTopic(topic, config));
        HashSet<PartitionId> wanted = [PartitionId.Metadata, .. loaded.Replicas.Select(replica => replica.Group)];
        List<PartitionId> orphans = [.. _node.Storage.Recovered.Keys.Where(partitionId =>
            !PersistenceGroup.Contains(partitionId) && !wanted.Contains(partitionId)
            && !_replicas.Assigned.ContainsKey(partitionId) && !_leaving.Contains(partitionId))];
        // If the cluster may have lost metadata, the files of unlisted replicas go to the folder set-aside instead of being deleted.
        List<PartitionId> unlisted = [.. _replicas.Assigned.Keys.Except(wanted), .. orphans];
        _removal.FindReplicasToSetAside(unlisted, loaded.IsForgotten).ForEach(SetAsideOnRemoval);
        HashSet<TopicId> topics = [.. loaded.Configs.Select(config => config.Key)];
        // First the replicas of deleted topics. The unwanted replicas that remain after that have moved to other nodes.
        Unassign([.. _replicas.Assigned.Keys.Where(partitionId => !wanted.Contains(partitionId) && !topics.Contains(partitionId.Topic))]);
        Unassign([.. _replicas.Assigned.Keys.Where(partitionId => !wanted.Contains(partitionId))], areElsewhere: true);
        _replicas.Standbys = loaded.Standbys;
        Assign(loaded.Replicas);
        foreach ((PartitionId partitionId, PartitionImage image) in loaded.Partitions) ApplyPartitionImage(partitionId, image);
        _damage.DecideWaitingReplicas();
        foreach (PartitionId orphan in orphans)
        {
            _logger.Info("{0} belongs to no topic: its files are removed", orphan);
            _removal.Remove(orphan); // The node stopped after the topic was deleted and before its files were.
        }
    }

    private void SetAsideOnRemoval(PartitionId id) => _removal.SetAsideOnRemoval(id, _replicas.Assigned.GetValueOrDefault(id)?.Name);

    private void Configure(ConfigureTopic configure)
    {
        _configs[configure.Topic] = configure.Config;
        _storedConfigs.Remove(configure.Topic);
        TellCompactor(configure.Config);
        Configure changed = new(configure.Config);
        foreach (IActorRef replica in _replicas.ActorsOf(configure.Topic)) replica.Tell(changed);
    }

    private void TellCompactor(TopicConfig changed)
    {
        if (changed.EraseMs is not null) _compactor?.EraseWithin(_configs.Values.Min(config => config.EraseMs));
    }

    private void Start(ReplicaAssigned assigned)
    {
        bool isLost = assigned.IsLostBy(_node.Self, _node.Peers.Directory);
        if (isLost && !_damage.CanBeFilled(assigned))
        {
            _partitions.AddFailed(assigned.Group);
            Context.System.EventStream.Publish(new ReplicaEnded(assigned.Group));
            return;
        }

        IReadOnlyList<NodeId> voters = assigned.FirstVoters(_node.Storage.Identity);
        ReplicaSpec spec = new(assigned.Name, assigned.Group, voters, ConfigOf(assigned), _partitions.Add)
        {
            IsRecovering = isLost,
            StoredConfig = _storedConfigs.GetValueOrDefault(assigned.Group.Topic),
        };
        IActorRef replica = Context.ActorOf(new ReplicaProps(_node, spec), ActorNames.Of(assigned));
        Context.Watch(replica);
        _replicas.Add(assigned.Group, replica);
        if (_replicas.Images.TryGetValue(assigned.Group, out PartitionImage? image)) replica.Tell(image.ToWanted(_replicas.Standbys));
    }

    /// <summary>
    /// Asks a replica that holds too much of the WAL for a checkpoint. A replica that has failed cannot write one, so its entries are
    /// copied to the end of the WAL for the next start.
    /// </summary>
    private void Checkpoint(PartitionId partitionId)
    {
        if (_replicas.ActorOf(partitionId) is { } replica)
        {
            replica.Tell(StartCheckpoint.Instance);
            return;
        }

        if (PersistenceGroup.Contains(partitionId)) return; // The journal has its own checkpoints and was asked as well.
        ILoggingAdapter logger = _logger;
        _node.Storage.CarryOver(partitionId, failure =>
        {
            if (failure is null) return;
            logger.Warning(
                "{0} has no replica here, and its entries keep the write-ahead log from shrinking: {1}", partitionId, failure.Message);
        });
    }

    private TopicConfig ConfigOf(ReplicaAssigned assigned) =>
        _configs.TryGetValue(assigned.Group.Topic, out TopicConfig? config) ? config : GroupContext.UntilConfigured;

    /// <summary>Handles the end of a replica's actor, after a request to stop or after a failure.</summary>
    private void Ended(Terminated terminated)
    {
        if (!_replicas.Remove(terminated.ActorRef, out PartitionId partitionId)) return;
        Timers.Cancel((nameof(RetryRepair), partitionId));
        bool isReplaced = _damage.OnReplicaEnded(partitionId) && !_leaving.Contains(partitionId);
        if (_leaving.Remove(partitionId) || isReplaced) Drop(partitionId);
        else _partitions.AddFailed(partitionId);
        Context.System.EventStream.Publish(new ReplicaEnded(partitionId));
    }

    /// <summary>Deletes the files of a replica. If the replica is still assigned to this node, it then starts empty.</summary>
    private void Drop(PartitionId partitionId)
    {
        IActorRef self = Self;
        _partitions.Remove(partitionId);
        if (!_dropping.Add(partitionId)) return; // A second deletion would delete the files of the replica that starts after the first.
        _removal.Remove(partitionId, failure => self.Tell(new ReplicaDropped(partitionId, failure), ActorRefs.NoSender));
    }

    private void RestartIfAssigned(ReplicaDropped dropped)
    {
        _dropping.Remove(dropped.Group);
        if (!_replicas.Assigned.TryGetValue(dropped.Group, out ReplicaAssigned? assigned)) return;
        if (dropped.Failure is not null) _partitions.AddFailed(dropped.Group);
        else Start(assigned);
    }

    /// <summary>Saves that a replica has its records again, so that it has its vote after a restart.</summary>
    private void MarkRecovered(PartitionId partitionId)
    {
        if (!_replicas.Assigned.TryGetValue(partitionId, out ReplicaAssigned? assigned)) return;
        Remember(assigned.FoundBy(_node.Self, _node.Peers.Directory));
    }

    private void Remember(ReplicaAssigned replica, Action? then = null)
    {
        _replicas.Assigned[replica.Group] = replica;
        Persist(replica, _ =>
        {
            SnapshotIfDue();
            then?.Invoke();
        });
    }

    void IReplicaRepairs.Remember(ReplicaAssigned replica, Action then) => Remember(replica, then);

    void IReplicaRepairs.Drop(PartitionId partitionId) => Drop(partitionId);

    void IReplicaRepairs.Start(ReplicaAssigned replica)
    {
        _partitions.Remove(replica.Group);
        Start(replica);
    }

    void IReplicaRepairs.RetryLater(PartitionId partitionId, string reason, TimeSpan after) =>
        Timers.StartSingleTimer((nameof(RetryRepair), partitionId), new RetryRepair(partitionId, reason), after);

    void IReplicaRepairs.Await(Task<DamageChecked> check) => check.PipeTo(Self);

    /// <summary>A snapshot lists all replicas, so more replicas need more events. Otherwise creation takes quadratic time.</summary>
    private void SnapshotIfDue()
    {
        if (LastSequenceNr - _snapshotAt < Math.Max(EventsPerSnapshot, _replicas.Assigned.Count / 2)) return;
        _snapshotAt = LastSequenceNr;
        SaveSnapshot(new ReplicaAssignments([.. _replicas.Assigned.Values]));
    }

    private sealed record RetryRepair(PartitionId Group, string Reason);

    private sealed class LogDeleted
    {
        public static readonly LogDeleted Instance = new();
    }
}

/// <summary>Replica actors' names: readable, and only with characters that an actor path allows.</summary>
internal static class ActorNames
{
    public static string Of(ReplicaAssigned replica) => $"{replica.Name.Topic}-{replica.Name.Partition}-{replica.Group.Topic.Value:N}";
}
