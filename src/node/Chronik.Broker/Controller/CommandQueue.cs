using Akka.Actor;
using Akka.Event;
using Chronik.Broker.Partitions;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Replication;
using Chronik.Storage;

namespace Chronik.Broker.Controller;

/// <summary>
/// Decides commands while this node is the controller. One at a time: the next command waits until the previous one is committed or
/// refused, so each decision sees all earlier changes.
/// </summary>
internal sealed class CommandQueue(
    ControllerSetup setup, MetadataFollower metadata, BrokerRegistration registration, BrokerMonitor brokers, PendingAnswers answers,
    ControllerContext actor)
{
    private const int WaitingMax = 10_000; // More waiting commands are refused.
    private const long RestateGrowthFactor = 4; // The log is replaced once it has this many times the records of the current state.

    private readonly Queue<(Submit Submit, IActorRef Submitter)> _waiting = new();
    private readonly DecisionContext _decisions = new()
    {
        Self = setup.Node.Self,
        Settings = setup.Settings,
        NewTopicId = () => new TopicId(Guid.NewGuid()),
        IsAway = id => !setup.Node.Peers.IsAlive(id) || setup.Node.Peers.IsStopping(id) || !setup.Node.Fitness.Of(id).FollowsWell,
    };

    private LeaderEpoch _lastLedEpoch = LeaderEpoch.Unknown; // The last epoch in which this node was the controller.
    private long _restateThreshold = setup.LogRecords; // With more records than this, the log may be mostly outdated.
    private PendingDecision? _appending;
    private bool _needsFirstRecords; // True until the first records of a new controller are written.

    public bool IsAppending => _appending is not null;

    public void Add(Submit submit, IActorRef submitter)
    {
        if (_waiting.Count < WaitingMax) _waiting.Enqueue((submit, submitter));
        else submitter.Tell(new CommandRefused(KafkaError.RequestTimedOut, $"the controller already has {WaitingMax} waiting changes"));
        Decide();
    }

    /// <summary>Runs <see cref="TryWriteFirstRecords"/> again, in case the log has refused those records.</summary>
    public void RetryFirstRecords()
    {
        _needsFirstRecords = true;
        Decide();
    }

    /// <summary>Decides waiting commands until one has to be appended.</summary>
    public void Decide()
    {
        if (metadata.Leads && metadata.Epoch != _lastLedEpoch) BeginToLead();
        if (_appending is null && metadata.Leads && _needsFirstRecords && !TryWriteFirstRecords()) return;
        while (_appending is null && _waiting.TryDequeue(out (Submit Submit, IActorRef Submitter) next))
        {
            (Submit submit, IActorRef submitter) = next;
            if (metadata.Refusal is not null) submitter.Tell(new CommandRefused(KafkaError.KafkaStorageError, metadata.Refusal));
            else if (!metadata.Leads || metadata.NeedsFirstRecords)
                submitter.Tell(new CommandRefused(KafkaError.NotController, "this node does not lead the metadata"));
            else Decide(submit, submitter);
        }

        if (_appending is null && metadata.Leads && RestatementIfDue(metadata.Log!.View) is { } records)
            Append(new Decision(records, []), sender: null);
    }

    private void Decide(Submit submit, IActorRef submitter)
    {
        Decision decision;
        try
        {
            decision = MetadataMachine.Decide(brokers.ImageFor(submit.Command, metadata.Image), submit.Command, _decisions);
        }
        catch (Exception failure)
        {
            // Deciding changes nothing, so only the sender must know.
            actor.Logger.Error(failure, "{0} could not be decided: {1}", submit.Command.GetType().Name, failure.Message);
            submitter.Tell(new CommandRefused(KafkaError.UnknownServerError, failure.Message));
            return;
        }

        if (decision.Records.Count == 0)
        {
            submitter.Tell(new CommandDone(metadata.NextOffset, decision.Results));
            return;
        }

        setup.OperatorMoves.RecordIfPlacement(submit.Command, metadata.Image);
        Append(decision, new CommandSender(submitter, submit.Timeout));
    }

    /// <summary>
    /// Starts this node's time as controller. Its first records follow after those of the previous controller are committed.
    /// </summary>
    private void BeginToLead()
    {
        _lastLedEpoch = metadata.Epoch;
        brokers.OnBecameController();
        actor.Logger.Info("this broker is the controller now, in epoch {0}", _lastLedEpoch);
        _needsFirstRecords = true;
    }

    /// <summary>
    /// Writes the records that must come first: the cluster's id, its feature level, its first users, and this broker's registration.
    /// Returns false when this node cannot create the cluster, and stops.
    /// </summary>
    private bool TryWriteFirstRecords()
    {
        NodeIdentity identity = setup.Node.Storage.Identity;
        Draft first = new(metadata.Image, _decisions);
        IReadOnlyList<ScramChanged> users = [];
        if (metadata.Image.ClusterId.Length == 0)
        {
            try
            {
                users = setup.FirstUsers();
            }
            catch (Exception failure)
            {
                setup.Refused(failure.Message);
                return false;
            }

            first.Add(new ClusterFormed(identity.ClusterId));
            AddAll(BrokerConfigs.AtFounding(identity.MetadataVoters.Count));
        }

        if (ClusterCommands.AdoptLevel(first, setup.Node.Level) is { } note) actor.Logger.Warning("{0}", note);
        if (metadata.IsOfPredecessor) AddAll(TakenOver.Records(first.Image, identity.NodeId, identity.ClusterId));
        AddAll(users);
        RegisterBroker own = setup.Registration;
        if (!registration.IsUpToDateIn(first.Image))
            AddAll(MetadataMachine.Decide(brokers.ImageFor(own, first.Image), own, _decisions).Records);
        _needsFirstRecords = false;
        if (first.Records.Count > 0) Append(new Decision(first.Records, []), sender: null);
        return true;

        void AddAll(IEnumerable<MetadataRecord> records)
        {
            foreach (MetadataRecord record in records) first.Add(record);
        }
    }

    private void Append(Decision decision, CommandSender? sender)
    {
        _appending = new PendingDecision(decision, sender);
        BufferSlice batch = MetadataLog.ToBatch(decision.Records, setup.Node.NowMs, setup.Node.Buffers);
        metadata.Log!.Append(new AppendRequest(batch, RequiredAcks.All, new AppendedTo(actor.Self, _appending), slot: 0)
        {
            Epoch = metadata.Epoch, // A decision on an old image must not be appended in a later term.
        });
        batch.Release();
    }

    /// <summary>False for a result that belongs to a queue from before this actor's restart.</summary>
    public bool IsExpected(MetadataAppended appended) => ReferenceEquals(appended.PendingDecision, _appending);

    /// <summary>Takes the result of an append. The image already contains the committed records.</summary>
    public void OnAppended(MetadataAppended appended)
    {
        PendingDecision appending = appended.PendingDecision;
        _appending = null;
        if (appended.Result.Error == KafkaError.None) Answer(appending);
        else
        {
            string reason = appended.Result.Message ?? appended.Result.Error.ToString();
            if (appending.CommandSender is { } sender) sender.Submitter.Tell(Refused(appended.Result.Error, reason));
            else actor.Logger.Warning("a change of the metadata was refused: {0}", reason);
        }

        Decide();
    }

    private void Answer(PendingDecision appending)
    {
        if (appending.CommandSender is not { } sender) return;
        CommandDone done = new(metadata.NextOffset, appending.Decision.Results);
        if (answers.Add(sender.Submitter, done, appending.Decision.Records) is not { } waiting) return;
        TimeSpan wait = PendingAnswers.LongestWait(appending.Decision.Records, sender.Timeout);
        actor.Scheduler.ScheduleTellOnce(wait, actor.Self, new AnswerTimeout(waiting), actor.Self);
    }

    /// <summary>
    /// With these errors the change may still be committed. So answer REQUEST_TIMED_OUT: then clients check the result, or retry.
    /// </summary>
    private static CommandRefused Refused(KafkaError error, string reason) => new(
        error is KafkaError.NotLeaderOrFollower or KafkaError.NotEnoughReplicas or KafkaError.NotEnoughReplicasAfterAppend
            ? KafkaError.RequestTimedOut
            : error,
        reason);

    /// <summary>
    /// The current metadata as one batch, when that should replace the log; otherwise null. Every start reads the whole log, and most of a
    /// busy log is outdated: deleted topics, assigned producer ids. The batch is written as a whole or not at all. A crash before the older
    /// records are deleted does no harm, because the batch's first record cancels them. Also updates the threshold.
    /// </summary>
    private IReadOnlyList<MetadataRecord>? RestatementIfDue(PartitionView log)
    {
        long length = log.HighWatermark.Value - log.LogStartOffset.Value;
        if (length <= _restateThreshold) return null;
        IReadOnlyList<MetadataRecord> records = metadata.Image.ToRecords();
        _restateThreshold = Math.Max(setup.LogRecords, RestateGrowthFactor * records.Count);
        return length > _restateThreshold ? records : null;
    }

    private sealed class AppendedTo(IActorRef controller, PendingDecision appending) : IAppendSink
    {
        public void Appended(int slot, in AppendResult result) =>
            controller.Tell(new MetadataAppended(appending, result), ActorRefs.NoSender);
    }
}

/// <summary>Records that are being appended, with the command's sender if there is one.</summary>
internal sealed record PendingDecision(Decision Decision, CommandSender? CommandSender);

/// <summary>The sender of a command, and how long its answer may be delayed after the commit.</summary>
internal sealed record CommandSender(IActorRef Submitter, TimeSpan Timeout);

/// <summary>To the controller's actor: the result of an append.</summary>
internal sealed record MetadataAppended(PendingDecision PendingDecision, AppendResult Result);

/// <summary>To the controller's actor, from itself: answer now, although partitions have no leader yet.</summary>
internal sealed record AnswerTimeout(PendingAnswer Answer);
