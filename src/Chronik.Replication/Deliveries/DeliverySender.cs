using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;
using Chronik.Model;
using Chronik.Protocol.RecordBatches;
using Chronik.Raft;

namespace Chronik.Replication;

/// <summary>Moves the records of one source to another partition, exactly once, for the time of one leadership.</summary>
/// <remarks>
/// <code>
///   1. commit a DeliveryChange: the records leave their source, and the finished batch is in this partition's state
///   2. send that batch to the target's leader, until it is acknowledged
///   3. the next DeliveryChange ends the move
/// </code>
/// A new leader sends the open move again, and the target knows it by its producer id and first sequence. Each retry follows
/// the present settings, partitions and cancellations.
/// </remarks>
/// <param name="inherited">The move that an earlier leader has left open.</param>
internal sealed class DeliverySender(GroupContext group, IStepper raft, string name, IDeliverySource source, Delivery? inherited)
{
    private const long FirstProducerId = 1L << 62; // The controller counts from 0.
    private const string NoRoom = "the disk is full: moves may use 3/8 of its reserve (chronik.storage.reserve-bytes)";

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(200);

    private Delivery? _open = inherited;
    private Stage _stage = inherited is null ? Stage.Idle : group.Has(ReplicaFault.RenumberDelivery) ? Stage.Unnumbered : Stage.Committing;
    private LogIndex _openedAt;
    private long _failedAt;
    private KafkaError _error; // Of the last attempt.
    private bool _isFresh; // This leader has just made the open move, and has not changed it.
    private (TopicPartition Target, long Id, int Sequence)? _producer;

    private enum Stage
    {
        Idle,
        Committing,
        Sending,
        Failed,
        Unnumbered, // The target lacks the batch, and will never take it with its present sequence.
        Written,
    }

    public string? Problem
    {
        get;
        private set
        {
            if (field is null && value is not null) group.Effects.Log($"{group.Name}: {Subject} wait: {value}");
            field = value;
        }
    }

    public long Waiting => source.Waiting + (_stage == Stage.Written ? 0 : _open?.Records ?? 0);

    public bool IsIdle => _stage == Stage.Idle;

    public bool IsReadyToSend =>
        _stage == Stage.Committing && (group.Core.AppliedIndex >= _openedAt || group.Has(ReplicaFault.DeliverBeforeCommit));

    private string Subject => name == DeliveryChange.Schedule ? "the scheduled records" : $"the dead letters of {name}";

    /// <summary>Does the next step. Returns when to call again; null if only a commit, an answer or new records change anything.</summary>
    public TimeSpan? Run()
    {
        switch (_stage)
        {
            case Stage.Idle or Stage.Written:
                return OpenNext();
            case Stage.Failed when group.Node.Time.GetElapsedTime(_failedAt) is var waited && waited < Pause:
                return Pause - waited;
            case Stage.Committing when IsReadyToSend && _isFresh:
                return Send();
            case Stage.Failed:
            case Stage.Committing when IsReadyToSend:
                return source.IsReading ? Pause : Retry();
            case Stage.Unnumbered:
                group.Effects.Log($"{group.Name}: {_open!.Target} may have lost some of {Subject}, as in a take-over");
                return Revise(Renumbered());
            default:
                return null;
        }
    }

    public void Sent(Delivery move, KafkaError error, string? message)
    {
        if (!ReferenceEquals(move, _open) || _stage != Stage.Sending) return;
        _error = error;
        if (error == KafkaError.None || group.Has(ReplicaFault.DropRefusedDelivery))
        {
            (_stage, Problem) = (Stage.Written, null);
            source.DeliveryEnded();
            group.Node.Meters.Moved(areLetters: name != DeliveryChange.Schedule, move.Records);
        }
        else if (error is KafkaError.OutOfOrderSequenceNumber or KafkaError.InvalidProducerEpoch) _stage = Stage.Unnumbered;
        else Fail($"{move.Target} does not take them: {message ?? error.ToString()}");
    }

    private TimeSpan? OpenNext()
    {
        TimeSpan? due = source.DueIn();
        (DeliveryChange? change, Problem) = due == TimeSpan.Zero ? Take() : default;
        if (change is not null || _open is not null) Propose(change ?? new DeliveryChange(name, null));
        if (change?.Open is { } move)
        {
            RecordBatchView batch = new(move.Batch);
            (_isFresh, _producer) = (true, (move.Target, batch.ProducerId, ProducerStates.SequenceAfter(batch.LastSequence, 1)));
        }

        return due == TimeSpan.Zero ? (change is null ? Pause : null) : due;
    }

    private (DeliveryChange?, string?) Take() => group.Node.Storage.HasRoomToDeliver ? source.Take(NewBatch) : (null, NoRoom);

    private DeliveryBatch NewBatch(DeliveryTarget topic)
    {
        TopicPartition target = PartitionIn(topic);
        (_, long id, int sequence) = _producer is { } known && known.Target == target ? known : (target, NewProducerId(), 0);
        return new DeliveryBatch(target, topic.Config!, group.Node.Limits.DeliveryBytes, group.Node.NowMs, id, sequence);
    }

    private Delivery Renumbered()
    {
        byte[] batch = [.. _open!.Batch];
        RecordBatchStamp.SetFirstOfProducer(batch, NewProducerId());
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
        (_open, _openedAt, _stage) = (change.Open, group.Core.LastIndex.Next, change.Open is null ? Stage.Idle : Stage.Committing);
        _error = KafkaError.None;
        BufferSlice payload = group.Node.Buffers.Copy(change.ToBytes());
        Invariant.Require(raft.Step(RaftInput.Propose([new ProposedEntry(EntryKind.Move, group.Core.NextOffset, payload)])));
        payload.Release();
    }

    private TimeSpan? Retry()
    {
        Delivery? rest = source.Trim(_open!);
        if (rest is not null && _stage == Stage.Failed && FindSuccessor() is { } successor) rest = rest with { Target = successor };
        if (!ReferenceEquals(rest, _open)) return Revise(rest);
        return source.Find(_open!.Target.Topic).Config is { } config && source.FindObstacle(config) is { } why ? Fail(why) : Send();
    }

    /// <summary>
    /// Replaces the open move. A former leader may also get here, but cannot commit that. The target may have either form of the move, so
    /// the next one needs a new producer id.
    /// </summary>
    private TimeSpan? Revise(Delivery? move)
    {
        if (move is not null && !group.Node.Storage.HasRoomToDeliver) return Fail(NoRoom);
        (_isFresh, _producer) = (false, null);
        if (move is null) source.DeliveryEnded();
        Propose(new DeliveryChange(name, move));
        return Pause;
    }

    private TimeSpan? Send()
    {
        if (source.Find(_open!.Target.Topic).Problem is { } problem) return Fail(problem);
        _stage = Stage.Sending;
        group.Effects.Send(_open);
        return null;
    }

    /// <summary>Another place for the open move: the operator has named another topic, or has created a smaller one.</summary>
    private TopicPartition? FindSuccessor()
    {
        if (source.Topic is not { } topic || source.Find(topic) is not { Problem: null } found) return null;
        bool isGone = _error == KafkaError.UnknownTopicOrPartition && _open!.Target.Partition >= found.Partitions;
        return isGone || topic != _open!.Target.Topic ? PartitionIn(found) : null;
    }

    private TopicPartition PartitionIn(DeliveryTarget topic) => new(topic.Topic, group.Name.Partition % topic.Partitions);

    private TimeSpan Fail(string problem)
    {
        (_stage, _failedAt, Problem) = (Stage.Failed, group.Node.Time.GetTimestamp(), problem);
        return Pause;
    }
}
