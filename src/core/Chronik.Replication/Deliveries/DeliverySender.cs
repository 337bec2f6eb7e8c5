using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;
using Chronik.Model;
using Chronik.Protocol.RecordBatches;
using Chronik.Raft;

namespace Chronik.Replication;

/// <summary>Delivers the records of one source to another partition, exactly once, for the time of one leadership.</summary>
/// <remarks>
/// <code>
///   1. commit a DeliveryChange: the records leave their source, and the finished batch is in this partition's state
///   2. send that batch to the target's leader, until it is acknowledged
///   3. the next DeliveryChange ends the delivery
/// </code>
/// A new leader sends the open delivery again, and the target knows it by its producer id and first sequence. Each retry follows
/// the present settings, partitions and cancellations.
/// </remarks>
/// <param name="inherited">The delivery that an earlier leader has left open.</param>
internal sealed class DeliverySender(GroupContext group, IStepper raft, string name, IDeliverySource source, Delivery? inherited)
{
    public const long FirstProducerId = 1L << 62; // Far above the ids of clients, which the controller counts from 0.

    /// <summary>A delivery that has waited longer gets the present time, which retention and a take-over rely on.</summary>
    public const long AgeMaxMs = 10 * TimeSpan.MillisecondsPerMinute;

    private const string NoRoom = "the disk is full: moves may use 3/8 of its reserve (chronik.storage.reserve-bytes)";

    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(200);

    private readonly Dictionary<TopicPartition, ProducerPosition> _producers = [];
    private Delivery? _open = inherited; // The open delivery: step 1 has begun it, and step 3 has not ended it yet.
    private Stage _stage = InitialStage(group, inherited);
    private LogIndex _openedAt;
    private long _failedAt;
    private KafkaError _error; // Of the last attempt.
    private bool _isFresh; // This leader has just made the open delivery, and has not changed it.

    private enum Stage
    {
        Idle,
        Committing,
        Sending,
        Failed,
        SequenceRejected, // The target lacks the batch, and will never take it with its present sequence.
        Written,
    }

    /// <summary>The producer id and the sequence for the next batch to a target.</summary>
    private readonly record struct ProducerPosition(long Id, int Sequence);

    /// <summary>Why the records wait; null if nothing blocks them. The start of a problem is logged.</summary>
    public string? Problem
    {
        get;
        private set
        {
            if (field is null && value is not null) group.Effects.Log($"{group.Name}: {Subject} wait: {value}");
            field = value;
        }
    }

    public long Waiting => source.Waiting + UnacknowledgedRecords;

    public bool IsIdle => _stage == Stage.Idle;

    public bool IsReadyToSend =>
        _stage == Stage.Committing && (group.Core.AppliedIndex >= _openedAt || group.Has(ReplicaFault.DeliverBeforeCommit));

    private int UnacknowledgedRecords => _open is null || _stage == Stage.Written ? 0 : _open.Records;

    private string Subject => name == DeliveryChange.Schedule ? "the scheduled records" : $"the dead letters of {name}";

    /// <summary>Does the next step. Returns when to call again; null if only a commit, an answer or new records change anything.</summary>
    public TimeSpan? Run()
    {
        switch (_stage)
        {
            case Stage.Idle or Stage.Written:
                return OpenNext();
            case Stage.Failed:
                TimeSpan waited = group.Node.Time.GetElapsedTime(_failedAt);
                return waited < RetryDelay ? RetryDelay - waited : Retry();
            case Stage.Committing when IsReadyToSend:
                return _isFresh ? Send(source.Find(_open!.Target.Topic)) : Retry();
            case Stage.SequenceRejected:
                group.Effects.Log($"{group.Name}: {_open!.Target} may have lost some of {Subject}, as in a take-over");
                return ReplaceOpen(WithNewProducerId());
            default:
                return null;
        }
    }

    public void OnDeliverySent(Delivery delivery, KafkaError error, string? message)
    {
        if (!ReferenceEquals(delivery, _open) || _stage != Stage.Sending) return;
        _error = error;
        if (error == KafkaError.None || group.Has(ReplicaFault.DropRefusedDelivery))
        {
            _stage = Stage.Written;
            Problem = null;
            source.DeliveryEnded();
            group.Node.Meters.Delivered(areLetters: name != DeliveryChange.Schedule, delivery.Records);
        }
        else if (error is KafkaError.OutOfOrderSequenceNumber or KafkaError.InvalidProducerEpoch) _stage = Stage.SequenceRejected;
        else Fail($"{delivery.Target} does not take them: {message ?? error.ToString()}");
    }

    private static Stage InitialStage(GroupContext group, Delivery? inherited)
    {
        if (inherited is null) return Stage.Idle;
        // The planted fault gives an inherited delivery a new producer id, so that the target may store it twice.
        return group.Has(ReplicaFault.RenumberDelivery) ? Stage.SequenceRejected : Stage.Committing;
    }

    private TimeSpan? OpenNext()
    {
        TimeSpan? due = source.DueIn();
        bool isDue = due == TimeSpan.Zero;
        DeliveryChange? change = null;
        if (isDue) (change, Problem) = TakeFromSource();
        else Problem = null;

        if (change is not null || _open is not null) Propose(change ?? new DeliveryChange(name, null));
        if (change?.Open is { } delivery)
        {
            RecordBatchView batch = new(delivery.Batch);
            _isFresh = true;
            _producers[delivery.Target] = new ProducerPosition(batch.ProducerId, ProducerStates.SequenceAfter(batch.LastSequence, 1));
        }

        if (!isDue) return due;
        return change is null ? RetryDelay : null;
    }

    private (DeliveryChange?, string?) TakeFromSource() => group.Node.Storage.HasRoomToDeliver ? source.Take(NewBatch) : (null, NoRoom);

    private DeliveryBatch NewBatch(DeliveryTarget topic)
    {
        TopicPartition target = PartitionIn(topic);
        ProducerPosition producer = _producers.TryGetValue(target, out ProducerPosition known) ? known : new(NewProducerId(), Sequence: 0);
        return new DeliveryBatch(target, topic.Config!, group.Node.Limits.DeliveryBytes, group.Node.NowMs, producer.Id, producer.Sequence);
    }

    private Delivery WithNewProducerId()
    {
        byte[] batch = [.. _open!.Batch];
        RecordBatchStamp.SetFirstOfProducer(batch, NewProducerId());
        return _open with { Batch = batch };
    }

    private Delivery WithPresentTime()
    {
        byte[] batch = [.. _open!.Batch];
        RecordBatchStamp.SetTimestamp(batch, group.Node.NowMs);
        return _open with { Batch = batch };
    }

    /// <summary>Each leader uses its own producer id, so the target never mistakes a new batch for a duplicate.</summary>
    private long NewProducerId()
    {
        byte[] unique = SHA256.HashData(Encoding.UTF8.GetBytes($"{group.Seed} {group.Id} {group.Core.Term} {group.Core.LastIndex}"));
        return FirstProducerId | (BinaryPrimitives.ReadInt64LittleEndian(unique) & long.MaxValue);
    }

    private void Propose(DeliveryChange change)
    {
        _open = change.Open;
        _openedAt = group.Core.LastIndex.Next;
        _stage = change.Open is null ? Stage.Idle : Stage.Committing;
        _error = KafkaError.None;
        BufferSlice payload = group.Node.Buffers.Copy(change.ToBytes());
        Invariant.Require(raft.Step(RaftInput.Propose([new ProposedEntry(EntryKind.Move, group.Core.NextOffset, payload)])));
        payload.Release();
    }

    private TimeSpan? Retry()
    {
        if (source.IsReading) return RetryDelay;
        Delivery? rest = source.Trim(_open!);
        if (rest is not null && _stage == Stage.Failed && FindNewTarget() is { } newTarget) rest = rest with { Target = newTarget };
        if (!ReferenceEquals(rest, _open)) return ReplaceOpen(rest);
        DeliveryTarget target = source.Find(_open!.Target.Topic);
        string? obstacle = target.Config is null ? null : source.FindObstacle(target.Config);
        if ((obstacle ?? target.Problem) is { } problem) return Fail(problem);
        bool isOld = group.Node.NowMs - new RecordBatchView(_open.Batch).MaxTimestamp > AgeMaxMs;
        return isOld && group.Node.Storage.HasRoomToDeliver ? ReplaceOpen(WithPresentTime()) : Send(target);
    }

    /// <summary>
    /// Proposes a replacement for the open delivery; a deposed leader cannot commit one. The target may hold the old batch or the new one,
    /// so its next sequence is unknown, and the next delivery needs a new producer id.
    /// </summary>
    private TimeSpan? ReplaceOpen(Delivery? delivery)
    {
        if (delivery is not null && !group.Node.Storage.HasRoomToDeliver) return Fail(NoRoom);
        _isFresh = false;
        _producers.Clear();
        if (delivery is null) source.DeliveryEnded();
        Propose(new DeliveryChange(name, delivery));
        return RetryDelay;
    }

    private TimeSpan? Send(DeliveryTarget target)
    {
        if (target.Problem is { } problem) return Fail(problem);
        _stage = Stage.Sending;
        group.Effects.Send(_open!);
        return null;
    }

    /// <summary>Another place for the open delivery: the operator has named another topic, or recreated it with fewer partitions.</summary>
    private TopicPartition? FindNewTarget()
    {
        if (source.Topic is not { } topic || source.Find(topic) is not { Problem: null } found) return null;
        bool isGone = _error == KafkaError.UnknownTopicOrPartition && _open!.Target.Partition >= found.Partitions;
        return isGone || topic != _open!.Target.Topic ? PartitionIn(found) : null;
    }

    private TopicPartition PartitionIn(DeliveryTarget topic) =>
        new(topic.Topic, topic.ChosenPartition ?? (group.Name.Partition % topic.Partitions));

    private TimeSpan Fail(string problem)
    {
        _stage = Stage.Failed;
        _failedAt = group.Node.Time.GetTimestamp();
        Problem = problem;
        return RetryDelay;
    }
}
