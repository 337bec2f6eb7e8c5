using System.Collections.Immutable;
using System.Runtime.ExceptionServices;
using System.Runtime.InteropServices;
using Chronik.Model;
using Chronik.Raft;
using Chronik.Storage;

namespace Chronik.Replication;

/// <summary>
/// One replica of one partition. Like the Raft core, it is stepped: each public method is one input, and calls
/// <see cref="IReplicaEffects"/> for its effects. Each part knows one rule; this class knows the order in which the parts act.
/// </summary>
/// <remarks>
/// <code>
///   Append, then TaskDue(Propose) ------------------>|         |-- Write ------> WAL, answered by WriteEnded
///   Receive, PeerLost, PeerBack -------------------->|         |-- Checkpoint -> storage, answered by CheckpointEnded
///   Tick ------------------------------------------->| Replica |-- Send -------> the other members
///   SetTargetMembers, TransferLeadership ----------->|         |-- Publish ----> readers
///   AskReadIndex, DeleteRecords -------------------->|         |-- LeadershipBegan, Report, ...
///   HandleShareInput, then TaskDue(ProposeShares) -->|         |
/// </code>
/// On a node, <c>ReplicaActor</c> brings the inputs, and <c>ReplicaEffects</c> carries out the effects. The replica has no threads and no
/// clock: it takes one input at a time, on any thread. A restart finds hard state and entries in the WAL, committed batches in segments,
/// and members, epochs and producers in the checkpoint and the WAL. After an exception, only <see cref="End"/> may be called.
/// <para>
/// A shortage is a lack of disk space or file handles. As in Kafka, the purgatory holds the requests that wait for their answer. An entry
/// of kind <c>Move</c> describes a delivery, not a move of replicas.
/// </para>
/// </remarks>
internal sealed class Replica : IStepper
{
    private static readonly RaftEffects NoEffects = new();

    // The replicas of a thread share one list of effects. It stays in the processor's cache, and idle replicas need no memory for it.
    [ThreadStatic]
    private static RaftEffects? _spareEffects;

    private readonly GroupContext _group;
    private readonly ReplicaServices _node;
    private readonly IReplicaEffects _outside;
    private readonly RaftCore _core;
    private readonly StateMachine _machine;
    private readonly HeldPayloads _heldPayloads;
    private readonly DirectWriter _directWriter;
    private readonly WriteBarrier _writes = new();
    private readonly ReusedWrite _reusedWrite = new();
    private readonly Outbox _outbox;
    private readonly ViewPublisher _view;
    private readonly Leadership _leadership;
    private readonly FollowerMonitor _followers;
    private readonly ReplicationLag _lag;
    private readonly Purgatory _purgatory;
    private readonly AppendValidator _validator;
    private readonly AppendQueue _appends;
    private readonly ReadIndex _readIndex;
    private readonly LeadershipTransfer _transfer;
    private readonly DamagedLog _damage;
    private readonly Retention _retention;
    private readonly MembershipChange _membershipChange;
    private readonly Checkpoints _checkpoints;
    private readonly Compaction _compaction;
    private readonly RemoteStorage _remote;
    private readonly TombstoneHorizon _tombstoneHorizon;
    private readonly Applier _applier;
    private readonly OutgoingSnapshots _outgoingSnapshots;
    private readonly SnapshotInstallation _installation;
    private readonly ReplicaSnapshots _snapshots;
    private readonly LeadershipChanges _leadershipChanges;
    private readonly KeyIndexers _keys;
    private readonly Deliveries _deliveries;
    private int _uncountedTicks;
    private ulong? _recoveryWriteNumber; // Once this write is durable, the node may forget that this member had lost its data.

    /// <exception cref="Exception">
    /// The replica cannot be opened. If the cause is damage, it has been reported (<see cref="ReplicaDamaged"/>).
    /// </exception>
    public Replica(ReplicaOptions options, ReplicaServices node, IReplicaEffects outside)
    {
        _node = node;
        _outside = outside;
        ReplicaRecovery recovery = new(options, node);
        _machine = recovery.OpenLog(outside.Report);
        _core = recovery.OpenCore(out _heldPayloads);
        _group = new GroupContext(options, node, _core, outside);
        _directWriter = new DirectWriter(_group, _machine.Log, _heldPayloads);
        _leadership = new Leadership(_core, node.Time);
        Lease = new LeaderLease(node.Nodes, node.LeaseTimestamps) { PlantedFault = options.PlantedFault };
        _followers = new FollowerMonitor(_group);
        _lag = new ReplicationLag(node.Meters, node.Time);
        _outbox = new Outbox(_group, _machine, _leadership, _writes);
        _view = new ViewPublisher(_group, _machine, _leadership, _followers);
        _purgatory = new Purgatory(_group, _machine, _followers, Lease);
        _deliveries = new Deliveries(_group, _machine, _leadership, Lease, this);
        _validator = new AppendValidator(_group, _leadership, Lease, _followers, _machine, _heldPayloads, _purgatory, _deliveries);
        _appends = new AppendQueue(_group, _leadership, _machine, _validator, _purgatory, _lag, this);
        _readIndex = new ReadIndex(_group, this);
        _transfer = new LeadershipTransfer(_group, _leadership, _followers, Statistics, _appends, _deliveries, this);
        _damage = new DamagedLog(_group, _leadership, _transfer, _outbox, Statistics);
        _checkpoints = new Checkpoints(_group, _machine);
        _keys = new KeyIndexers(_group, _machine, _damage, _transfer, _outbox, _checkpoints);
        _keys.Configure();
        _remote = new RemoteStorage(_group, _machine, this);
        _retention = new Retention(_group, _leadership, _machine, _purgatory, _remote, Statistics, this);
        _membershipChange = new MembershipChange(_group, _leadership, _followers, this);
        _compaction = new Compaction(_group, _machine, _view, _checkpoints);
        _applier = new Applier(_group, _machine, _leadership, _view, _purgatory, _outbox, _checkpoints);
        _machine.LogStartAdvanced = _applier.LogStartAdvanced;
        _outgoingSnapshots = new OutgoingSnapshots(_group, _machine, this);
        _tombstoneHorizon = new TombstoneHorizon(_group, _machine, _leadership, _outgoingSnapshots);
        _installation = new SnapshotInstallation(
            _group, _machine, _view, _heldPayloads, _writes, _checkpoints, _applier, _damage, this);
        _snapshots = new ReplicaSnapshots(_group, _outgoingSnapshots, _installation, _damage);
        _leadershipChanges = new LeadershipChanges(
            _group, _leadership, _followers, _machine, _view, _purgatory, Statistics, _lag, _outgoingSnapshots, _membershipChange);
        Statistics.Update(_core);
        if (!options.RecoveringLife.HasValue || options.Voters.IsEmpty) return; // A new member has lost nothing.
        node.Meters.RecoveryStarted();
        outside.Log($"{options.Name}: this node has lost its replica; other nodes fill it again, and it votes once it is complete");
    }

    public PartitionView View => _view.Current;

    /// <summary>How long readers may trust a view that shows this replica as the leader. Thread-safe.</summary>
    public LeaderLease Lease { get; }

    /// <summary>Thread-safe.</summary>
    public ReplicaStatistics Statistics { get; } = new();

    public PartitionTraffic Traffic => _machine.Traffic;

    public RaftCore Core => _core;

    public DeliveryStates Deliveries => _machine.Deliveries;

    /// <summary>Called once, before any other input.</summary>
    public void Start()
    {
        _outside.Register(_group.Others);
        _outside.NeedTicks(true);
        _remote.AdoptTerm();
    }

    public void TaskDue(ReplicaTask task)
    {
        switch (task)
        {
            case ReplicaTask.Propose:
                _appends.Propose();
                break;
            case ReplicaTask.RetryWrites:
                RetryWrites();
                break;
            case ReplicaTask.ChangeMembers:
                _membershipChange.Continue();
                break;
            case ReplicaTask.CheckFollowers:
                if (_core.IsAsleep) _leadershipChanges.CheckFollowers();
                if (_core.IsAsleep && _leadership.IsServing && _followers.NeedsStalledNode) Step(RaftInput.Wake());
                break;
            case ReplicaTask.ReportDamage:
                _damage.ReportAgain();
                break;
            case ReplicaTask.ProposeShares or ReplicaTask.ProposeLocks or ReplicaTask.ExpireShares:
                _deliveries.Shares?.TaskDue(task);
                break;
            case ReplicaTask.DeliverRecords:
                _deliveries.Senders?.Run();
                break;
            case ReplicaTask.ApplyRetention:
                _retention.Apply(_deliveries.FirstWaiting);
                break;
            case ReplicaTask.IndexKeys or ReplicaTask.IndexHeader or ReplicaTask.SaveKeys or ReplicaTask.SaveHeader:
                _keys.TaskDue(task);
                _validator.ReleaseMemory();
                break;
            case ReplicaTask.CheckConfigured:
                _transfer.TransferIfUnconfigured();
                break;
            case ReplicaTask.RenewLease:
                Step(RaftInput.Wake());
                break;
        }
    }

    public void Tick()
    {
        if (_core.IsAsleep) return; // The tick was on its way already.
        if (!AdvanceTickDivider()) return;
        _leadership.Tick();
        Lease.Tick();
        bool leaderNodeAnswers = _core.Leader != _group.Self && _core.Leader.IsSome && _node.Nodes.Answers(_core.Leader);
        Step(RaftInput.Tick(leaderNodeAnswers) with { Yields = HasFitterVoter() });
        if (_machine.HasShortage) _transfer.TransferAway();
        if (_followers.Tick()) _leadershipChanges.CheckFollowers();
    }

    /// <summary>Queues a batch. Batches that arrive together are proposed together.</summary>
    public void Append(BatchAppend request) => _appends.Add(request);

    /// <summary>
    /// Answers true once this replica shows everything that is committed now, and false if no leader could say how much that is. Followers
    /// answer, too. A new request replaces the earlier one, which gets no answer.
    /// </summary>
    public void AskReadIndex(Action<bool> answer) => _readIndex.Ask(answer);

    public void DeleteRecords(KafkaOffset offset, Action<DeleteRecordsResult> answer) => _retention.DeleteRecords(offset, answer);

    /// <summary>Delivers records to share groups.</summary>
    public void HandleShareInput(ShareInput input) => _deliveries.GetOrCreateShares().Take(input);

    public void DeliverySent(Delivery delivery, KafkaError error, string? message) =>
        _deliveries.Senders?.OnDeliverySent(delivery, error, message);

    /// <summary>Null unless this replica leads.</summary>
    public IReadOnlyList<SenderStatus>? DescribeSenders(int maxRecords) =>
        _leadership.IsServing ? _deliveries.Senders?.Describe(maxRecords) ?? [] : null;

    /// <summary>
    /// Finds the scheduled records with these ids. If some wait but cannot be cancelled now, it returns the reason instead.
    /// </summary>
    public FoundIds FindIds(IReadOnlyList<KeyId> ids)
    {
        FoundIds found = _deliveries.Senders?.FindIds(ids) ?? FoundIds.NoLeader;
        return found.Records.Count > 0 && _validator.WhyNoCancellation is { } why ? new([], why) : found;
    }

    public void ApplyRetention()
    {
        _retention.Apply(_deliveries.FirstWaiting);
        if (_machine.Log.NeedsCheckpointToCloseFiles) _checkpoints.Start();
        _deliveries.Senders?.RunSoon(); // Timers do not notice when the clock is set.
        _tombstoneHorizon.QueryMembers();
    }

    public CleaningTerms? FindCleaningTerms() => _compaction.FindCleaningTerms();

    public void CloseSegment() => _compaction.CloseSegment();

    public void ReplaceSegments(RewrittenSegments segments) => _compaction.ReplaceSegments(segments);

    public void CompactionEnded(CleaningResult result)
    {
        _compaction.OnPassEnded(result);
        _keys.Advance();
    }

    public bool ChangeRemoteLog(RemoteLogChange change) => _remote.ChangeLog(change);

    public KafkaOffset? RestoreBatches(BufferSlice batches) => _remote.RestoreBatches(batches);

    public KafkaError TransferLeadership(NodeId to, ImmutableArray<NodeId> avoid, out NodeId target, bool needsFitNode = false) =>
        _transfer.Begin(to, avoid, out target, needsFitNode);

    public void SetTargetMembers(TargetMembers wanted) => _membershipChange.SetTarget(wanted);

    public void Configure(TopicConfig config)
    {
        _group.Config = config;
        _machine.Configure(config);
        _keys.Configure();
        _remote.AdoptTerm();
        _view.Publish();
        bool wasServing = _leadership.IsServing;
        AfterChange(NoEffects);
        if (!wasServing && _core.IsAsleep) CheckFollowersAsleep(); // A leader begins to serve with the recorded in-sync replicas.
        _deliveries.Senders?.RunSoon();
    }

    /// <summary>Part of the log is damaged, and the rest is readable.</summary>
    public void ReportDamage(string reason) => _damage.Report(reason);

    /// <summary>The reads that had failed succeed again. Does nothing if a reader has met damage since.</summary>
    public void ForgetDamage()
    {
        if (!_machine.Log.FailedReads.HasNewFindings) _damage.Forget();
    }

    public void DiscardLog(string reason) => _damage.GiveUp(reason);

    public bool IsDamage(Exception failure) => ReplicaRecovery.IsDamage(failure, _node);

    public IReadOnlyList<ProducerSummary> DescribeProducers() => _machine.Producers.Summaries();

    public QuorumState DescribeQuorum() => _followers.DescribeQuorum(_machine.Log.NextOffset, _leadership.IsServing);

    /// <summary>Handles a message of another member. The replica retains the payloads that it needs after this call.</summary>
    public void Receive(in RaftMessage message)
    {
        // The disk is about to drop the log up to the snapshot. No entries may follow before it has.
        if (message.Kind == MessageKind.Append && _checkpoints.IsInstalling) return;
        if (LacksRoomFor(message)) return;
        if (message.Kind == MessageKind.Append) _node.Meters.ReceivedAppend();
        Step(RaftInput.Receive(message));
        if (_leadership.Term is null || message.Kind != MessageKind.AppendReply) return;
        _lag.Confirmed(_core, message.From);
        Statistics.Acknowledged(_core, message);
        _membershipChange.Acknowledged(message.From);
        _purgatory.AnswerCommitted();
    }

    /// <summary>
    /// True if the disk has no room for the message's records; the leader sends them again. A disk that is full to the last byte could not
    /// even store deletions.
    /// </summary>
    private bool LacksRoomFor(in RaftMessage message)
    {
        if (message.Entries is not { } entries || _group.IsMetadata || _node.Storage.RoomToFollow > 0) return false;
        foreach (LogEntry entry in entries)
        {
            if (entry.Kind == EntryKind.Batch) return true;
            if (entry.Kind == EntryKind.Move && DeliveryChange.Read(entry.Payload.Span).Open is not null) return true;
        }

        return false;
    }

    public void PeerLost(NodeId node)
    {
        Step(RaftInput.PeerLost(node));
        if (_core.IsAsleep) ScheduleFollowerCheck();
    }

    public void PeerBack(NodeId node)
    {
        Step(RaftInput.PeerBack(node));
        if (_core.IsAsleep) _leadershipChanges.CheckFollowers(); // A follower that has everything wakes no leader, but is in sync.
    }

    /// <summary>Called when the process of a lost node has ended beyond doubt.</summary>
    public void PeerEnded(NodeId node) => Step(RaftInput.PeerEnded(node) with { Yields = HasFitterVoter() });

    public void LeaderGone(NodeId node) => Step(RaftInput.LeaderGone(node));

    public void Receive(SnapshotMessage message)
    {
        if (!_tombstoneHorizon.TryReceive(message)) _snapshots.Receive(message);
    }

    public void Receive(ISnapshotEvent snapshotEvent) => _snapshots.Receive(snapshotEvent);

    /// <summary>The oldest pending write has ended: the messages that waited for it leave, and the core counts it.</summary>
    public void WriteEnded(Exception? failure)
    {
        if (failure is not null) ExceptionDispatchInfo.Throw(failure);
        ulong number = _writes.CompleteOldestWrite();
        _reusedWrite.OnWriteEnded(number);
        _outbox.SendWritten();
        Step(RaftInput.DiskDone(number));
        _purgatory.AnswerDurable();
        _purgatory.AnswerCommitted();
        TellRecovered();
        ContinueCheckpoints();
    }

    /// <summary>Starts a checkpoint of everything applied so far, now or as soon as possible (<see cref="Checkpoints.Start"/>).</summary>
    public void StartCheckpoint() => _checkpoints.Start();

    public void CheckpointEnded(Exception? failure)
    {
        bool isShortage = failure is StorageException { IsShortage: true };
        if (failure is not null && !isShortage) ExceptionDispatchInfo.Throw(failure);
        if (_checkpoints.IsWritingSnapshot)
        {
            _installation.OnCheckpointEnded(isShortage);
            if (isShortage) return;
            if (_machine.HasShortage) RetryWrites();
            else _checkpoints.StartIfWanted();
            return;
        }

        _checkpoints.OnCheckpointEnded(isShortage);
        if (isShortage)
        {
            _applier.RetryLater();
            return;
        }

        ContinueCheckpoints();
        _tombstoneHorizon.QueryMembers();
    }

    /// <summary>The last call: answers all waiting requests, and releases all buffers.</summary>
    /// <param name="failure">Why the replica failed, for its view; null if it was told to end.</param>
    public void End(KafkaError error, string? failure)
    {
        _view.Failure = failure;
        bool wasServing = _leadership.IsServing;
        _leadership.End();
        _view.Publish();
        _appends.Refuse(error, failure);
        _purgatory.FailWaiting(error, failure);
        _deliveries.End(error);
        _writes.Clear();
        _heldPayloads.TruncateFrom(LogIndex.Zero);
        _validator.End();
        _keys.End();
        _machine.Close();
        if (wasServing) _outside.LeadershipEnded(_core.Term.ToLeaderEpoch());
    }

    /// <summary>False if a proposal was refused. The simulator also uses inputs that a replica never makes.</summary>
    public bool Step(in RaftInput input)
    {
        RaftEffects effects = _spareEffects ?? new RaftEffects();
        _spareEffects = null; // A nested step must get its own list.
        Term term = _core.Term;
        Lease.Step(_core, input, effects);
        if (effects.LeaderGivenUp.IsSome && !_group.Has(ReplicaFault.KeepContact)) _outside.BreakContact(effects.LeaderGivenUp);
        if (_core.Term > term && _core.Role is RaftRole.Candidate or RaftRole.Leader) _node.Meters.ElectionStarted();
        bool accepted = !effects.ProposalRefused;
        if (_leadership.IsLost) _leadershipChanges.End();
        if (effects.TruncateFrom is { } from) _heldPayloads.TruncateFrom(from);
        foreach (LogEntry entry in effects.Append) _heldPayloads.Add(entry.Index, entry.Payload);
        if (effects.HasWrite) Write(effects);
        _writes.LatestWrite = effects.WriteNumber;
        // A leader shows committed records before the others hear of the commit: a client that has read them there finds them here, too.
        bool appliesFirst = _leadership.Term is not null;
        bool applies = _applier.HasWork(effects);
        if (appliesFirst && applies) _applier.Apply(effects);
        _outbox.SendAll(effects);
        if (!appliesFirst && applies) _applier.Apply(effects);
        if (applies) _heldPayloads.ReleaseThrough(_core.AppliedIndex); // Only now: messages of this step may carry them.
        if (effects.SnapshotsNeeded.Count > 0) _outgoingSnapshots.Start(effects.SnapshotsNeeded);
        if (effects.MembershipChanged) _outside.Register(_group.Others);
        if (effects.Recovered)
        {
            _recoveryWriteNumber = effects.WriteNumber;
            TellRecovered();
        }

        if (effects.AwakeChanged) FallAsleepOrWake();
        AfterChange(effects);
        Statistics.Update(_core);
        effects.Clear();
        _spareEffects = effects;
        return accepted;
    }

    /// <summary>
    /// True if this tick counts. A leader's lease lasts nearly its own election timeout. If that is n times this node's, only every n-th
    /// tick counts, so that this member does not vote for another one during the lease.
    /// </summary>
    private bool AdvanceTickDivider()
    {
        int ratio = _core.LoyalTo is { } leader && !_group.Has(ReplicaFault.IgnoreLeadersTimeout) ? _node.Nodes.TimeoutRatio(leader) : 1;
        if (++_uncountedTicks < ratio) return false;
        _uncountedTicks = 0;
        return true;
    }

    private bool HasFitterVoter() => !_node.Nodes.IsFit(_group.Self) && _core.Membership.Voters.Any(_node.Nodes.IsFit);

    /// <summary>Updates the parts after each step. New settings call it too, because a sleeping group has no next step.</summary>
    private void AfterChange(RaftEffects effects)
    {
        _leadershipChanges.AfterStep(effects);
        _keys.Advance();
        _validator.ReleaseMemory();
        _deliveries.AfterStep();
        _appends.ResumeIfReady();
        _readIndex.AfterStep(effects);
    }

    private void Write(RaftEffects effects)
    {
        if (effects.TruncateFrom is { } from && !_checkpoints.IsInstalling) new ReplacedRecords(_group, _machine).BeforeTruncation(from);
        WalWrite write = _reusedWrite.For(effects.WriteNumber, effects.Append);
        write.Group = _group.Id;
        write.HardState = effects.HardState;
        write.TruncateFrom = effects.TruncateFrom;
        write.Placement = _directWriter.Place(CollectionsMarshal.AsSpan(effects.Append));
        write.Sync = _group.Config.Durability == Durability.Fsync || effects.TruncateFrom.HasValue
            || (effects.HardState.HasValue && !_group.Has(ReplicaFault.RelaxVotes));
        _outside.Write(write);
    }

    /// <summary>Called when disk space or file handles may be available again.</summary>
    private void RetryWrites()
    {
        _applier.MarkRetryDue();
        Step(RaftInput.Wake());
        // These payloads are in the WAL. The shortage may last long, and more entries may come.
        if (_machine.HasShortage) _heldPayloads.ReleaseThrough(_core.ForgetPayloads());
        ContinueCheckpoints();
    }

    private void ContinueCheckpoints()
    {
        _installation.MakeDurable();
        _checkpoints.StartIfWanted();
    }

    /// <summary>Reports that this member votes again, once that is durable. Then the node may forget the loss.</summary>
    private void TellRecovered()
    {
        if (_recoveryWriteNumber is null || _recoveryWriteNumber > _writes.Durable) return;
        _recoveryWriteNumber = null;
        _outside.Log($"{_group.Name}: the replica is complete again, and votes");
        _outside.Report(new ReplicaRecovered(_group.Id));
        _view.Publish();
    }

    private void FallAsleepOrWake()
    {
        _outside.NeedTicks(!_core.IsAsleep);
        if (_core.IsAsleep) CheckFollowersAsleep();
    }

    /// <summary>In a sleeping group, the followers that can be reached have everything.</summary>
    private void CheckFollowersAsleep()
    {
        _leadershipChanges.CheckFollowers();
        ScheduleFollowerCheck();
    }

    /// <summary>A sleeping leader has no ticks. This schedules the check that removes a lost follower from the in-sync replicas.</summary>
    private void ScheduleFollowerCheck()
    {
        if (_leadership.IsServing && _followers.HasLostInSync)
            _outside.Schedule(ReplicaTask.CheckFollowers, _node.Limits.ReplicaLagMax + _node.TickInterval);
    }
}
