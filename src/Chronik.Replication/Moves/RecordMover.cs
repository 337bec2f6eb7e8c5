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
///   1. commit a MoveChange: the records leave their source, and the finished batch is in this partition's state
///   2. send that batch to the target's leader, until it is acknowledged
///   3. the next MoveChange ends the move
/// </code>
/// A new leader sends the open move again, and the target knows it by its producer id and sequence.
/// </remarks>
/// <param name="inherited">The move that an earlier leader has left open.</param>
internal sealed class RecordMover(GroupContext group, IStepper raft, string name, IMoveSource source, RecordMove? inherited)
{
    private const long FirstProducerId = 1L << 62; // The controller counts from 0.

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(200);

    private RecordMove? _open = inherited;
    private Stage _stage = inherited is null ? Stage.Idle : group.Has(ReplicaFault.RenumberMove) ? Stage.Unnumbered : Stage.Committing;
    private LogIndex _openedAt;
    private long _failedAt;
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
        _stage == Stage.Committing && (group.Core.AppliedIndex >= _openedAt || group.Has(ReplicaFault.MoveBeforeCommit));

    private string Subject => name == MoveChange.Schedule ? "the scheduled records" : $"the dead letters of {name}";

    /// <summary>Does the next step. Returns when to call again; null if only a commit, an answer or new records change anything.</summary>
    public TimeSpan? Run()
    {
        switch (_stage)
        {
            case Stage.Idle or Stage.Written:
                return OpenNext();
            case Stage.Failed when group.Node.Time.GetElapsedTime(_failedAt) is var waited && waited < Pause:
                return Pause - waited;
            case Stage.Failed:
            case Stage.Committing when IsReadyToSend:
                return Send();
            case Stage.Unnumbered:
                group.Effects.Log($"{group.Name}: {_open!.Target} may have lost some of {Subject}, as in a take-over");
                Readdress(_open.Target);
                return null;
            default:
                return null;
        }
    }

    public void Sent(RecordMove move, KafkaError error, string? message)
    {
        if (!ReferenceEquals(move, _open) || _stage != Stage.Sending) return;
        if (error == KafkaError.None || group.Has(ReplicaFault.DropRefusedMove))
        {
            (_stage, Problem) = (Stage.Written, null);
            group.Node.Meters.Moved(areLetters: name != MoveChange.Schedule, move.Records);
        }
        else if (error is KafkaError.OutOfOrderSequenceNumber or KafkaError.InvalidProducerEpoch) _stage = Stage.Unnumbered;
        else Fail($"{move.Target} does not take them: {message ?? error.ToString()}");
    }

    private TimeSpan? OpenNext()
    {
        TimeSpan? due = source.DueIn();
        (MoveChange? change, Problem) = due == TimeSpan.Zero ? Take() : default;
        if (change is not null || _open is not null) Propose(change ?? new MoveChange(name, null));
        return due == TimeSpan.Zero ? (change is null ? Pause : null) : due;
    }

    private (MoveChange?, string?) Take() =>
        group.Node.Storage.HasRoom ? source.Take(NewBatch) : (null, "the disk's reserve is reached (chronik.storage.reserve-bytes)");

    private MoveBatch NewBatch(MoveTarget topic)
    {
        TopicPartition target = PartitionIn(topic);
        (_, long id, int sequence) = _producer is { } known && known.Target == target ? known : (target, NewProducerId(), 0);
        return new MoveBatch(target, topic.Config!, group.Node.NowMs, id, sequence);
    }

    /// <summary>Opens the move again, with a new producer id. A former leader may also get here, but cannot commit that.</summary>
    private void Readdress(TopicPartition target)
    {
        byte[] batch = [.. _open!.Batch];
        RecordBatchStamp.SetFirstOfProducer(batch, NewProducerId());
        Propose(new MoveChange(name, new RecordMove(target, batch)));
    }

    /// <summary>Each leader uses its own producer id, so the target never mistakes a new batch for a duplicate.</summary>
    private long NewProducerId()
    {
        byte[] unique = SHA256.HashData(Encoding.UTF8.GetBytes($"{group.Seed} {group.Id} {group.Core.Term} {group.Core.LastIndex}"));
        return FirstProducerId | (BinaryPrimitives.ReadInt64LittleEndian(unique) & long.MaxValue);
    }

    private void Propose(MoveChange change)
    {
        (_open, _openedAt, _stage) = (change.Open, group.Core.LastIndex.Next, change.Open is null ? Stage.Idle : Stage.Committing);
        if (_open is not null)
        {
            RecordBatchView batch = new(_open.Batch);
            _producer = (_open.Target, batch.ProducerId, ProducerStates.SequenceAfter(batch.LastSequence, 1));
        }

        BufferSlice payload = group.Node.Buffers.Copy(change.ToBytes());
        Invariant.Require(raft.Step(RaftInput.Propose([new ProposedEntry(EntryKind.Move, group.Core.NextOffset, payload)])));
        payload.Release();
    }

    private TimeSpan? Send()
    {
        if (source.Find(_open!.Target.Topic).Problem is { } problem)
        {
            if (source.IsGivenUp) Propose(new MoveChange(name, null));
            else if (FindSuccessor() is { } successor) Readdress(PartitionIn(successor));
            else Fail(problem);
            return Pause;
        }

        _stage = Stage.Sending;
        group.Effects.Send(_open);
        return null;
    }

    /// <summary>The topic that an operator has named in place of one that refuses.</summary>
    private MoveTarget? FindSuccessor() =>
        source.Topic is { } topic && topic != _open!.Target.Topic && source.Find(topic) is { Problem: null } found ? found : null;

    private TopicPartition PartitionIn(MoveTarget topic) => new(topic.Topic, group.Name.Partition % topic.Partitions);

    private void Fail(string problem) => (_stage, _failedAt, Problem) = (Stage.Failed, group.Node.Time.GetTimestamp(), problem);
}
