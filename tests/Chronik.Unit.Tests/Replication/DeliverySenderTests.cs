using Chronik.Model;
using Chronik.Protocol.RecordBatches;
using Chronik.Raft;

namespace Chronik.Replication.Tests;

/// <summary>A <see cref="DeliverySender"/> loses no move, and repeats one only so that the target knows it as a duplicate.</summary>
public sealed class DeliverySenderTests : DeliveryRig
{
    [Fact]
    public void A_move_leaves_only_after_its_commit()
    {
        LeadThree();
        Write("a");
        Confirm(); // Commits the record.
        Assert.Empty(_outside.Moves);
        Confirm(); // Commits the move.
        Assert.Equal(["a"], ValuesOf(TakeDelivery()));
    }

    [Fact]
    public void The_next_move_waits_for_the_answer_and_continues_the_sequence()
    {
        LeadAlone();
        Write("a");
        Write("b");
        Assert.Equal(2, Status.Waiting);
        (long id, int sequence) = ProducerOf(AnswerDelivery(KafkaError.None));
        Assert.Equal((id, sequence + 1), ProducerOf(TakeDelivery()));
    }

    [Fact]
    public void A_move_that_timed_out_is_sent_again_unchanged_after_a_pause()
    {
        LeadAlone();
        Write("a");
        Delivery first = AnswerDelivery(KafkaError.RequestTimedOut);
        Assert.Empty(_outside.Moves);
        Assert.Contains("RequestTimedOut", Status.Problem);
        Pass(1);
        Assert.Equal(first.Batch, AnswerDelivery(KafkaError.None).Batch);
        Assert.Equal((0, null), (Status.Waiting, Status.Problem));
    }

    [Theory]
    [InlineData(KafkaError.OutOfOrderSequenceNumber)]
    [InlineData(KafkaError.InvalidProducerEpoch)]
    internal void A_move_whose_numbers_the_target_refuses_gets_a_new_producer(KafkaError error)
    {
        LeadAlone();
        Write("a");
        AnswerDelivery(KafkaError.None);
        Write("b");
        Delivery refused = AnswerDelivery(error);
        Delivery again = TakeDelivery();
        Assert.Equal(["b"], ValuesOf(again));
        Assert.NotEqual(ProducerOf(refused).Id, ProducerOf(again).Id);
        Assert.Equal(0, ProducerOf(again).Sequence);
    }

    [Fact]
    public void A_late_answer_does_not_end_the_next_move()
    {
        LeadAlone();
        Write("a");
        Delivery first = AnswerDelivery(KafkaError.None);
        Write("b");
        _replica.DeliverySent(first, KafkaError.None, null);
        AnswerDelivery(KafkaError.RequestTimedOut);
        Assert.Equal(["b"], DeliverAfter(1));
    }

    [Fact]
    public void Records_wait_while_the_target_is_missing()
    {
        LeadAlone();
        Write("a", In(10));
        _targets.Missing.Add(Target);
        Assert.Empty(DeliverAfter(10));
        Assert.Contains("does not exist", Status.Problem);
        _targets.Missing.Clear();
        Assert.Equal(["a"], DeliverAfter(1));
    }

    [Fact]
    public void A_new_leader_repeats_the_open_move_and_then_uses_its_own_producer()
    {
        LeadAlone();
        Write("a");
        Delivery open = TakeDelivery();
        Restart();
        Write("b");
        Assert.Equal(open.Batch, AnswerDelivery(KafkaError.None).Batch);
        Assert.NotEqual(ProducerOf(open).Id, ProducerOf(TakeDelivery()).Id);
    }

    /// <summary>A replica whose log reaches further than the snapshot writes the snapshot's state anew.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_snapshot_brings_the_open_move_and_the_cursor(bool isLogAhead)
    {
        Delivery open = new(new TopicPartition(Target, 0), Record("key", "open", $"{ScheduleHeaders.Source}=t-0@0").Build());
        ScheduleCursor cursor = new(Oldest: 1, Mark: 1, new WaitingRecord(1_000, 0), ResumedAtMs: 0) { RepeatsTo = 1 };
        DeliveryStates moves = DeliveryStates.Empty.With(new DeliveryChange(DeliveryChange.Schedule, open) { Cursor = cursor });
        Start(Self, Other, Third);
        InstallSnapshot(StateParts.Empty with { Deliveries = moves }, isLogAhead ? [.. Batch(0), .. Batch(1)] : Batch(0));
        Assert.Equal(cursor, ReplicaState.ReadParts(_outside.Checkpoints[0].State).Deliveries.Cursor);
        if (isLogAhead) return; // This replica lacks a committed entry, so it cannot be elected.

        Elect(term: _replica.Core.Term.Next.Value);
        Assert.Equal(["open"], DeliverAfter(0));
        Assert.Equal(0, Status.Waiting);
    }

    private static (long Id, int Sequence) ProducerOf(Delivery move)
    {
        RecordBatchView batch = new(move.Batch);
        return (batch.ProducerId, batch.BaseSequence);
    }

    /// <summary>The snapshot's state belongs to the end of the first batch.</summary>
    private void InstallSnapshot(StateParts parts, byte[] batches)
    {
        Receive(new RaftMessage { Kind = MessageKind.Heartbeat, From = Other, To = Self, Term = new Term(1) });
        CompleteWrites();
        SnapshotPoint point = new(new LogIndex(3), new Term(1), new KafkaOffset(1), KafkaOffset.Zero);
        SnapshotMessage offer = new() { Group = Group, Part = SnapshotPart.Offer, From = Other, Transfer = 1, Point = point };
        _replica.Receive(offer);
        _replica.Receive(new SnapshotBatches(offer with { Part = SnapshotPart.Batches, Payload = _buffers.Copy(batches) }));
        byte[] state = ReplicaState.Write(_replica.Core.Membership, EpochHistory.Empty, new ProducerStates(10), parts);
        _replica.Receive(new SnapshotEnding(Other, 1, new SnapshotEnd(point, state)));
        CompleteWrites();
        _replica.CheckpointEnded(failure: null);
    }
}
