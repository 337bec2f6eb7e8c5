using Chronik.Model;
using Chronik.Protocol.RecordBatches;
using Chronik.Raft;
using Chronik.Storage;

namespace Chronik.Replication.Tests;

/// <summary>Writes, votes, snapshots, transactions and reads of one replica.</summary>
public sealed class ReplicaTests : ReplicaRig
{
    [Fact]
    public void Appends_before_the_proposal_share_one_write()
    {
        Start(Self);
        _replica.Tick();
        CompleteWrites();
        Assert.True(_replica.View.IsLeader);
        Answers answers = new();
        for (int i = 0; i < 3; i++) Append(answers, i);
        Assert.Empty(_outside.Writes);
        Assert.Equal([ReplicaTask.Propose], _outside.Tasks); // Requested only once.
        RunTasks();
        Assert.Equal(3, Assert.Single(_outside.Writes).Entries.Count);
        Assert.Empty(answers.Offsets);
        CompleteWrites();
        Assert.Equal([0, 1, 2], answers.Offsets);
        Assert.Equal(new KafkaOffset(3), _replica.View.HighWatermark);
    }

    [Fact]
    public void A_vote_leaves_once_it_is_durable()
    {
        Start(Self, Other, new NodeId(3));
        _replica.Receive(new RaftMessage { Kind = MessageKind.Vote, From = Other, To = Self, Term = new Term(1) });
        Assert.True(Assert.Single(_outside.Writes).Sync);
        Assert.Empty(_outside.Messages);
        CompleteWrites();
        Assert.Equal(MessageKind.VoteReply, Assert.Single(_outside.Messages).Kind);
    }

    [Theory]
    [InlineData(2)]
    [InlineData(3)]
    public void Entries_that_are_committed_during_the_checkpoint_of_a_snapshot_wait_for_it(int commit)
    {
        Start(Self, Other, new NodeId(3));
        ReceiveEntries(3, commit: 0);
        CompleteWrites();
        SendSnapshot(through: 2);
        Checkpoint snapshot = Assert.Single(_outside.Checkpoints);
        Assert.Equal(new LogIndex(2), snapshot.Index);
        Commit(commit);
        Assert.Equal((commit, 0), (_replica.Core.CommitIndex.Value, _replica.Core.AppliedIndex.Value));
        _replica.CheckpointEnded(failure: null);
        Assert.Equal(new LogIndex(commit), _replica.Core.AppliedIndex);
        Assert.Equal(new LogIndex(3), _replica.Core.FirstIndex); // The WAL has released the first two.
    }

    [Fact]
    public void A_snapshot_waits_for_the_removal_of_conflicting_entries()
    {
        Start(Self, Other, new NodeId(3));
        ReceiveEntries(3, commit: 0);
        CompleteWrites();
        SendSnapshot(through: 2, term: 2); // From another leader, which has other entries.
        Assert.Equal(new LogIndex(3), Assert.Single(_outside.Writes).TruncateFrom);
        Assert.Empty(_outside.Checkpoints);
        CompleteWrites();
        Assert.Single(_outside.Checkpoints);
        _replica.CheckpointEnded(failure: null);
        Assert.Equal(new LogIndex(2), _replica.Core.LastIndex);
    }

    [Fact]
    public void A_snapshot_keeps_producers_of_later_batches()
    {
        const long Producer = 7;
        Start(Self, Other, new NodeId(3));
        SendSnapshot(through: 2, behind: ProducerBatch(Producer, sequence: 0, offset: 2)); // An earlier leader has sent more batches.
        CompleteWrites();
        ProducerStates producers = new(10);
        ReplicaState.Read(Assert.Single(_outside.Checkpoints).State, producers);
        Assert.True(producers.Knows(Producer));
        _replica.CheckpointEnded(failure: null);
    }

    /// <summary>The coordinator is asked, and the transaction ends under another leader before the answer.</summary>
    [Fact]
    public void A_late_batch_opens_no_transaction_after_its_marker_under_a_new_leader()
    {
        const long Producer = 7;
        Start(Self, Other, new NodeId(3));
        Elect(term: 1);
        Errors errors = new();
        for (int i = 0; i < 3; i++) _replica.Append(new BatchAppend(_buffers.Copy(Batch(0)), RequiredAcks.All, errors, i));
        RunTasks();
        CompleteWrites();
        KafkaOffset confirmedAt = _replica.View.ConfirmedNow(isRaised: false);

        byte[] marker = TransactionMarkers.Build(Producer, producerEpoch: 0, isCommit: true, coordinatorEpoch: 1, nowMs: 1_000);
        RecordBatchStamp.Place(marker, new KafkaOffset(1), new LeaderEpoch(2));
        ReceiveBatches(term: 2, behind: 1, [ProducerBatch(Producer, sequence: 0, offset: 0, isTransactional: true), marker]);
        CompleteWrites();
        Commit(3, term: 2);
        Elect(term: 3);
        errors.Seen.Clear();
        SendLate(); // Without a lease, the leader cannot be sure.
        _replica.Lease.Extend(long.MaxValue);
        SendLate();
        Assert.Equal([KafkaError.NotEnoughReplicas, KafkaError.InvalidTxnState], errors.Seen);

        void SendLate()
        {
            BufferSlice late = _buffers.Copy(ProducerBatch(Producer, sequence: 1, offset: 0, isTransactional: true));
            _replica.Append(new BatchAppend(late, RequiredAcks.All, errors, 0) { ConfirmedAt = confirmedAt });
            RunTasks();
        }
    }

    [Fact]
    public void A_producers_second_batch_does_not_overtake_the_first_one_whose_transaction_was_not_confirmed()
    {
        Start(Self);
        _replica.Tick();
        CompleteWrites();
        Errors errors = new();
        Send(0, unconfirmed: "the coordinator is moving");
        Send(1);
        Assert.Equal([KafkaError.NotEnoughReplicas, KafkaError.NotEnoughReplicas], errors.Seen);
        Send(0);
        Send(1);
        Assert.Equal([KafkaError.None, KafkaError.None], errors.Seen[2..]);

        void Send(int sequence, string? unconfirmed = null)
        {
            BufferSlice batch = _buffers.Copy(ProducerBatch(producer: 7, sequence, offset: 0, isTransactional: true));
            _replica.Append(new BatchAppend(batch, RequiredAcks.All, errors, 0)
            {
                ConfirmedAt = _replica.View.ConfirmedNow(isRaised: false),
                Unconfirmed = unconfirmed,
            });
            RunTasks();
            CompleteWrites();
        }
    }

    /// <summary>The gateway does not ask the coordinator while the leader has no lease, for example after a pause of its process.</summary>
    [Fact]
    public void A_transactions_first_batch_can_be_sent_again_if_the_coordinator_was_not_asked()
    {
        Start(Self);
        _replica.Tick();
        CompleteWrites();
        Errors errors = new();
        KafkaOffset now = _replica.View.ConfirmedNow(isRaised: false);
        Send(0, confirmedAt: null);
        Send(1, now);
        Send(0, now);
        Send(1, confirmedAt: null);
        Assert.Equal([KafkaError.NotEnoughReplicas, KafkaError.NotEnoughReplicas, KafkaError.None, KafkaError.None], errors.Seen);

        void Send(int sequence, KafkaOffset? confirmedAt)
        {
            BufferSlice batch = _buffers.Copy(ProducerBatch(producer: 7, sequence, offset: 0, isTransactional: true));
            _replica.Append(new BatchAppend(batch, RequiredAcks.All, errors, 0) { ConfirmedAt = confirmedAt });
            RunTasks();
            CompleteWrites();
        }
    }

    [Fact]
    public void A_ReadIndex_request_is_answered_once_its_index_is_applied()
    {
        Follow();
        List<bool> answers = Ask();
        AnswerRead(AskedLeader(), index: 2);
        Assert.Empty(answers); // One entry is applied.
        Commit(2);
        Assert.True(Assert.Single(answers));
    }

    [Fact]
    public void A_refused_ReadIndex_request_fails()
    {
        Follow();
        List<bool> answers = Ask();
        AnswerRead(AskedLeader(), index: null);
        Assert.False(Assert.Single(answers));
    }

    [Fact]
    public void The_answer_to_an_earlier_ReadIndex_request_does_not_confirm_a_later_one()
    {
        Follow();
        List<bool> first = Ask();
        ulong requestId = AskedLeader();
        List<bool> second = Ask();
        AnswerRead(requestId, index: 1);
        Assert.Empty(second);
        AnswerRead(AskedLeader(), index: 1);
        Assert.True(Assert.Single(second));
        Assert.Empty(first);
    }

    /// <summary>Node 2 leads, and one of two entries is committed.</summary>
    private void Follow()
    {
        Start(Self, Other, new NodeId(3));
        ReceiveEntries(2, commit: 0);
        CompleteWrites();
        Commit(1);
        _outside.Tasks.Clear();
    }

    private List<bool> Ask()
    {
        List<bool> answers = [];
        _replica.AskReadIndex(answers.Add);
        return answers;
    }

    /// <summary>The number of the only request to the leader.</summary>
    private ulong AskedLeader()
    {
        ulong requestId = Assert.Single(_outside.Messages, message => message.Kind == MessageKind.ReadIndex).Round;
        _outside.Messages.Clear();
        return requestId;
    }

    private void AnswerRead(ulong requestId, int? index) => Receive(new RaftMessage
    {
        Kind = MessageKind.ReadIndexReply,
        Flags = index is null ? MessageFlags.Rejected : MessageFlags.None,
        From = Other,
        To = Self,
        Term = new Term(1),
        Index = new LogIndex(index ?? 0),
        Round = requestId,
    });

    private void Commit(int index, long term = 1) => Receive(new RaftMessage
    {
        Kind = MessageKind.Heartbeat,
        From = Other,
        To = Self,
        Term = new Term(term),
        Commit = new LogIndex(index),
    });

    private void ReceiveEntries(int count, int commit) => Receive(new RaftMessage
    {
        Kind = MessageKind.Append,
        From = Other,
        To = Self,
        Term = new Term(1),
        Commit = new LogIndex(commit),
        Entries = [.. Enumerable.Range(0, count).Select(i =>
            new LogEntry(new LogIndex(i + 1), new Term(1), EntryKind.Batch, new KafkaOffset(i + 1), _buffers.Copy(Batch(i))))],
    });

    /// <summary>Sends a snapshot whose batches were already received and checked, so only the replica's own part is left.</summary>
    private void SendSnapshot(int through, int term = 1, byte[]? behind = null)
    {
        SnapshotPoint point = new(new LogIndex(through), new Term(term), new KafkaOffset(through), KafkaOffset.Zero);
        SnapshotMessage message = new() { Group = Group, Part = SnapshotPart.Offer, From = Other, Transfer = 1, Point = point };
        _replica.Receive(message);
        byte[] batches = [.. Enumerable.Range(0, through).SelectMany(Batch), .. behind ?? []];
        _replica.Receive(new SnapshotBatches(message with { Part = SnapshotPart.Batches, Payload = _buffers.Copy(batches) }));
        byte[] state = ReplicaState.Write(
            new Membership([Self, Other, new NodeId(3)]), EpochHistory.Empty, new ProducerStates(10), StateParts.Empty);
        _replica.Receive(new SnapshotEnding(Other, 1, new SnapshotEnd(point, state)));
    }

    /// <summary>Node 2 leads in a term, and sends batches.</summary>
    private void ReceiveBatches(long term, int behind, byte[][] batches) => Receive(new RaftMessage
    {
        Kind = MessageKind.Append,
        From = Other,
        To = Self,
        Term = new Term(term),
        Index = new LogIndex(behind),
        LogTerm = _replica.Core.TermAt(new LogIndex(behind)),
        Entries = [.. batches.Select((batch, i) => new LogEntry(
            new LogIndex(behind + i + 1), new Term(term), EntryKind.Batch, new KafkaOffset(i + 1), _buffers.Copy(batch)))],
    });

    private static byte[] ProducerBatch(long producer, int sequence, int offset, bool isTransactional = false)
    {
        RecordBatchBuilder builder = new()
        {
            ProducerId = producer,
            ProducerEpoch = 0,
            BaseSequence = sequence,
            IsTransactional = isTransactional,
        };
        byte[] bytes = builder.Add(1_000, null, [1, 2, 3]).Build();
        RecordBatchStamp.Place(bytes, new KafkaOffset(offset), new LeaderEpoch(1));
        return bytes;
    }

    private sealed class Errors : IAppendSink
    {
        public List<KafkaError> Seen { get; } = [];

        public void Appended(int slot, in AppendResult result) => Seen.Add(result.Error);
    }
}
