using Chronik.Model;
using Chronik.Protocol.RecordBatches;
using Chronik.Raft;

namespace Chronik.Replication.Tests;

/// <summary>A move that cannot go on has a way out.</summary>
public sealed class BlockedDeliveryTests : DeliveryRig
{
    [Theory]
    [InlineData($"{ScheduleHeaders.Cancel}=x", false)]
    [InlineData($"{ScheduleHeaders.Cancel}=x", true)]
    [InlineData($"{ScheduleHeaders.CancelOffset}=0", true)]
    public void A_retry_lacks_the_cancelled_record_and_keeps_its_producer(string header, bool restarts)
    {
        LeadAlone();
        Write("a", In(1), $"{ScheduleHeaders.Id}=x");
        Write("b", In(1));
        Assert.Equal(0, ApplyRetention());
        long producer = new RecordBatchView(AnswerDelivery(KafkaError.RequestTimedOut).Batch).ProducerId;
        Assert.Equal([0, 1], Status.Next.Select(record => record.Offset));
        Write("-", header);
        if (restarts) Restart();
        Pass(1);
        Delivery rest = AnswerDelivery(KafkaError.None);
        Assert.Equal(("b", producer), (Assert.Single(ValuesOf(rest)), new RecordBatchView(rest.Batch).ProducerId));
        Write("c");
        Assert.NotEqual(producer, new RecordBatchView(TakeDelivery().Batch).ProducerId);
    }

    [Theory]
    [InlineData(2, 1)]
    [InlineData(1, 2)]
    public void The_target_stores_only_the_first_form_of_a_move(int first, int second)
    {
        Config = Config with { Schedule = null };
        LeadAlone();
        foreach (int records in (int[])[first, second])
        {
            RecordBatchBuilder batch = new() { ProducerId = 9, ProducerEpoch = 0, BaseSequence = 0 };
            for (int i = 0; i < records; i++) batch.Add(NowMs, null, [1]);
            Answer answer = new();
            _replica.Append(new BatchAppend(_buffers.Copy(batch.Build()), RequiredAcks.All, answer, 0) { IsDelivery = true });
            Settle();
            Assert.Equal((KafkaError.None, first), (answer.Error, (int)_replica.View.HighWatermark.Value));
        }
    }

    [Fact]
    public void A_record_without_a_key_waits_for_its_cancellation_if_the_target_becomes_compacted()
    {
        LeadAlone();
        Produce(new RecordBatchBuilder().Add(NowMs, null, [1]));
        Write("next");
        AnswerDelivery(KafkaError.RequestTimedOut);
        _targets.Config = _targets.Config with { IsCompacted = true };
        Assert.Empty(DeliverAfter(1));
        Assert.Contains("offset 0 has no key", Status.Problem);
        Write("-", $"{ScheduleHeaders.CancelOffset}=0");
        Assert.Equal(["next"], DeliverAfter(1));
    }

    [Fact]
    public void A_record_that_could_not_travel_is_refused_also_without_a_target()
    {
        Limits = new() { DeliveryBytes = 1_000 };
        _targets.Missing.Add(Target);
        LeadAlone();
        Assert.Contains("chronik.gateway.max-request-bytes is 1000", Send(Record("key", new string('x', 900)).Build()).Message);
    }

    [Fact]
    public void Within_the_disks_reserve_records_are_delivered_and_cancelled()
    {
        LeadAlone();
        Write("a", In(10));
        Write("b", In(10));
        _disk.Free = 800;
        Pass(2);
        Assert.Equal(KafkaError.KafkaStorageError, Produce(Record("key", "c")));
        Write("-", $"{ScheduleHeaders.CancelOffset}=0");
        Assert.Equal(["b"], DeliverAfter(10));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_follower_without_room_takes_only_the_end_of_a_move(bool isEnd)
    {
        Start(Self, Other, Third);
        _disk.Free = 0;
        Pass(2);
        DeliveryChange change = new(DeliveryChange.Schedule, isEnd ? null : new(new TopicPartition(Target, 0), Batch(0)));
        LogEntry entry = new(new LogIndex(1), new Term(1), EntryKind.Move, KafkaOffset.Zero, _buffers.Copy(change.ToBytes()));
        Receive(new RaftMessage { Kind = MessageKind.Append, From = Other, To = Self, Term = new Term(1), Entries = [entry] });
        CompleteWrites();
        Assert.Equal(isEnd ? 1 : 0, _replica.Core.LastIndex.Value);
    }
}
