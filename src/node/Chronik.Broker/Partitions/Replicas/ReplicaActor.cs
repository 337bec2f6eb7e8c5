using Akka.Actor;
using Akka.Event;
using Chronik.Broker.Fitness;
using Chronik.Broker.Liveness;
using Chronik.Broker.Transport;
using Chronik.Model;
using Chronik.Raft;
using Chronik.Replication;

namespace Chronik.Broker.Partitions;

/// <summary>
/// Passes messages to one <see cref="Replica"/>, which makes all decisions, and carries out its effects (<see cref="ReplicaEffects"/>).
/// </summary>
/// <remarks>
/// <code>
///   gateway ------ AppendRequest,        |       |-- WalWrite ------------> WAL thread
///                  ShareRequest -------->|       |&lt;- WriteEnded -----------|
///   coordinators, controller ----------->|       |-- Delivery ----------> the leader of its target, answered by DeliverySent
///   hub ---------- PeerMessage,          |       |-- RaftMessage ---------> hub, to the other members
///                  PeerStatus,           |       |-- Checkpoint ----------> storage
///                  LeaderGone,           |       |&lt;- CheckpointEnded ------|
///                  PeerSnapshot -------->|       |-- publishes PartitionView; wakes FetchWaiters
///   itself ------- TaskDue ------------->|       |-- IAppendSink.Appended to the sender of a batch
///   ticker ------- Tick ---------------->| actor |-- event stream: LeadershipChanged, MembersReached, IsrUpdate
///   storage ------ StartCheckpoint ----->|       |-- ReplicaRecovered, ReplicaDamaged, RecordsDeleted ---> partitions
///   partitions --- ApplyRetention,       |       |-- ReplicaSuspect --> partitions, once it does not lead
///                  Configure,            |       |
///                  TargetMembers,        |       |-- creates isr-{epoch} when the in-sync replicas change
///                  DiscardLog ---------->|       |-- creates snapshot-{n}, which sends to a member far behind, or receives
///   compactor ---- MayCompact,           |       |-- creates read-index-{n} for the first read that must be current
///                  CloseSegment,         |       |
///                  ReplaceSegments,      |       |
///                  CompactionEnded ----->|       |
///   object store - RemoteLogChange,      |       |
///   worker         RestoreBatches ------>|       |
///   readers ------ ReportDamage,         |       |
///                  ConfirmRead --------->|       |-- ConfirmRead ---------> read-index
///   read-index --- AskReadIndex,         |       |-- ReadIndexAnswer -----> read-index
///                  ReadsIdle ----------->|       |
/// </code>
/// The hub is the node's <see cref="PeerHub"/>. An exception stops this replica only; its view shows the reason.
/// </remarks>
internal sealed class ReplicaActor : UntypedActor, IWithTimers, IWatchedActor
{
    private readonly NodeContext _node;
    private readonly ReplicaSpec _spec;
    private readonly IActorRef _self;
    private readonly Replica _replica;
    private readonly ReplicaEffects _effects;
    private KafkaError _stopError = KafkaError.NotLeaderOrFollower;
    private string? _failure;

    public ReplicaActor(NodeContext node, ReplicaSpec spec)
    {
        _node = node;
        _spec = spec;
        _self = Self;
        RaftOptions raft = node.Ticker.Options.Raft with { Self = node.Self, Seed = (ulong)Random.Shared.NextInt64() };
        ReplicaOptions options = new(spec.Name, spec.Group, [.. spec.Voters], spec.Config, raft)
        {
            StoredConfig = spec.StoredConfig,
            // A random number tells this run of a recovering replica from all its earlier runs.
            RecoveringLife = spec.IsRecovering ? Random.Shared.NextInt64() : null,
        };
        _effects = new ReplicaEffects(node, spec, Context, this);
        _replica = new Replica(options, node.Replicas, _effects);
        _effects.Partition = new Partition(spec.Name, spec.Group, _self, _replica.View, _replica.Lease, _replica.Statistics)
        {
            Traffic = _replica.Traffic,
        };
        _replica.View.Log.FailedReads.Report = _effects.Partition.ReportDamage;
        spec.Started(_effects.Partition);
    }

    public ITimerScheduler Timers { get; set; } = null!;

    public string Work => $"the replica of {_spec.Name}";

    protected override void PreStart()
    {
        _replica.Start();
        if (!_replica.Core.IsCalm) _self.Tell(new Tick(), ActorRefs.NoSender); // A first or only voter starts its election at once.
    }

    /// <summary>A restarted child would not have the reference to its snapshot.</summary>
    protected override SupervisorStrategy SupervisorStrategy() => new OneForOneStrategy(_ => Directive.Stop);

    protected override void OnReceive(object message)
    {
        using RunningSteps.Step step = _node.Steps.Begin(this);
        try
        {
            Handle(message);
        }
        catch (Exception failure)
        {
            Fail(failure);
        }
    }

    protected override void PostStop()
    {
        _node.Ticker.Sleep(_self);
        _node.Peers.Unregister(_spec.Group);
        _replica.End(_stopError, _failure);
        _effects.Partition!.OnStopped();
    }

    private void Handle(object message)
    {
        switch (message)
        {
            case AppendRequest request:
                _replica.Append(request);
                break;
            case TaskDue run:
                _replica.TaskDue(run.Task);
                break;
            case PeerMessage peer:
                try
                {
                    _replica.Receive(peer.Message);
                }
                finally
                {
                    peer.Release();
                }

                break;
            case WriteEnded done:
                _replica.WriteEnded(done.Failure);
                break;
            case Tick tick:
                tick.Taken();
                _replica.Tick();
                break;
            case PeerStatus { HasEnded: true } ended:
                _replica.PeerEnded(ended.Node);
                break;
            case PeerStatus { IsLost: true } lost:
                _replica.PeerLost(lost.Node);
                break;
            case PeerStatus found:
                _replica.PeerBack(found.Node);
                break;
            case LeaderGone gone:
                _replica.LeaderGone(gone.Node);
                break;
            case PeerSnapshot snapshot:
                _replica.Receive(snapshot.Message);
                break;
            case SnapshotEvent snapshotEvent:
                _replica.Receive(snapshotEvent.Event);
                break;
            case StartCheckpoint:
                _replica.StartCheckpoint();
                break;
            case CheckpointEnded done:
                _replica.CheckpointEnded(done.Failure);
                break;
            case ApplyRetention:
                _replica.ApplyRetention();
                break;
            case DeleteRecords delete:
                Delete(delete, Sender);
                break;
            case ShareRequest shareRequest:
                _replica.HandleShareInput(shareRequest.Input);
                break;
            case DeliverySent sent:
                _replica.DeliverySent(sent.Move, sent.Error, sent.Message);
                break;
            case FindIds question:
                question.AnswerFrom(_replica);
                break;
            case DescribeSenders describe:
                Sender.Tell(new SendersDescribed(_replica.DescribeSenders(describe.MaxRecords)));
                break;
            case DescribeProducers:
                Sender.Tell(_replica.DescribeProducers());
                break;
            case DescribeQuorum:
                Sender.Tell(_replica.DescribeQuorum());
                break;
            case TargetMembers wanted:
                _replica.SetTargetMembers(wanted);
                break;
            case TransferLeadership transfer:
                KafkaError error = _replica.TransferLeadership(transfer.To, transfer.Avoid, out NodeId target, transfer.NeedsFitNode);
                Sender.Tell(new TransferAnswer(_spec.Group, target, error), _self);
                break;
            case Configure changed:
                _replica.Configure(changed.Config);
                break;
            case CloseSegment:
                _replica.CloseSegment();
                break;
            case MayCompact:
                Sender.Tell(new CompactionAllowed(_replica.FindCleaningTerms()));
                break;
            case ReplaceSegments rewritten:
                _replica.ReplaceSegments(rewritten.Segments);
                Sender.Tell(CompactionAllowed.Taken);
                break;
            case CompactionEnded compacted:
                _replica.CompactionEnded(compacted.Result);
                Sender.Tell(CompactionAllowed.Taken);
                break;
            case RemoteLogChange change:
                Sender.Tell(_replica.ChangeRemoteLog(change));
                break;
            case RestoreBatches restore:
                try
                {
                    Sender.Tell(new BatchesRestored(_replica.RestoreBatches(restore.Batches)));
                }
                finally
                {
                    restore.Batches.Release();
                }

                break;
            case ReportDamage suspect:
                if (!suspect.IsReminder || _replica.Statistics.IsDamaged) _replica.ReportDamage(suspect.Reason);
                break;
            case ForgetDamage:
                _replica.ForgetDamage();
                break;
            case DiscardLog discard:
                _replica.DiscardLog(discard.Reason);
                break;
            case ConfirmRead read:
                _effects.ConfirmRead(read);
                break;
            case AskReadIndex ask:
                Ask(ask, Sender);
                break;
            case ReadsIdle:
                _effects.EndReads(Sender);
                break;
            case Terminated ended:
                _effects.OnChildEnded(ended.ActorRef);
                break;
            case ReplicaRemoved removed:
                _stopError = removed.IsElsewhere ? KafkaError.NotLeaderOrFollower : KafkaError.UnknownTopicOrPartition;
                Context.Stop(_self);
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    // Lambdas stay out of Handle, which would allocate their closure for every message.
    private void Delete(DeleteRecords delete, IActorRef asker) => _replica.DeleteRecords(delete.Before, result => asker.Tell(result));

    private void Ask(AskReadIndex ask, IActorRef reads) =>
        _replica.AskReadIndex(isCurrent => reads.Tell(new ReadIndexAnswer(ask.Round, isCurrent), _self));

    private void Fail(Exception failure)
    {
        _failure = failure.Message;
        _stopError = KafkaError.KafkaStorageError;
        Context.GetLogger().Error(failure, "{0} stops: {1}", _spec.Name, failure.Message);
        ReplicaDamaged damaged = new(_spec.Group, failure.Message, _replica.Core.Membership.Voters);
        // InvalidDataException means that the files are intact but contradict the leader, so they may have records that no other node has.
        if (_replica.IsDamage(failure)) Context.Parent.Tell(damaged with { MayBeOnlyCopy = failure is InvalidDataException }, _self);
        Context.Stop(_self);
    }
}

/// <summary>The parameters of a new replica.</summary>
/// <param name="Voters">The group's first voters; empty for a replica that learns its members from the leader.</param>
/// <param name="Started">Called with the replica's handle, on the replica's thread.</param>
internal sealed record ReplicaSpec(
    TopicPartition Name, PartitionId Group, IReadOnlyList<NodeId> Voters, TopicConfig Config, Action<Partition> Started)
{
    /// <summary>
    /// True when this node may have lost votes or records that it confirmed. The replica then has no vote until the leader returns it.
    /// </summary>
    public bool IsRecovering { get; init; }

    /// <inheritdoc cref="ReplicaOptions.StoredConfig"/>
    public TopicConfig? StoredConfig { get; init; }
}
