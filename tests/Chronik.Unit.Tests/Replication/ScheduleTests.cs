using Chronik.Model;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Replication.Tests;

/// <summary>Which records a <see cref="Schedule"/> delivers, and when.</summary>
public sealed class ScheduleTests : DeliveryRig
{
    [Fact]
    public void Records_go_by_due_time_then_by_offset_and_never_early()
    {
        LeadAlone();
        Write("last", In(20));
        Write("first", In(10));
        Write("second", In(10));
        Assert.Equal([1, 2, 0], Status.Next.Select(record => record.Offset));
        Assert.Empty(DeliverAfter(9.999));
        Assert.Equal(["first", "second"], DeliverAfter(0.001));
        Assert.Equal(["last"], DeliverAfter(10));
        Assert.Equal(0, Status.Waiting);
    }

    [Fact]
    public void A_cancellation_is_acknowledged_only_after_its_commit_even_with_acks_1()
    {
        LeadThree();
        Answer answer = Send(Record("key", "-", $"{ScheduleHeaders.Cancel}=x").Build(), RequiredAcks.Leader);
        Assert.Null(answer.Error);
        Confirm();
        Assert.Equal(KafkaError.None, answer.Error);
    }

    [Fact]
    public void A_record_without_a_time_waits_for_the_topics_delay()
    {
        Config = Config with { Schedule = Config.Schedule! with { DelayMs = 5_000 } };
        LeadAlone();
        Write("a");
        Assert.Empty(DeliverAfter(4));
        Assert.Equal(["a"], DeliverAfter(1));
    }

    [Theory]
    [InlineData($"{ScheduleHeaders.Id}=x", "new other")]
    [InlineData($"{ScheduleHeaders.Cancel}=x", "other")]
    [InlineData($"{ScheduleHeaders.CancelOffset}=0", "other")]
    public void A_later_record_replaces_or_cancels_a_waiting_one(string header, string delivered)
    {
        LeadAlone();
        Write("old", In(10), $"{ScheduleHeaders.Id}=x");
        Write("other", In(10), $"{ScheduleHeaders.Id}=y");
        Write("new", header);
        Assert.Equal(delivered.Split(' '), DeliverAfter(10));
    }

    [Theory]
    [InlineData(true, "inside behind")]
    [InlineData(false, "behind")]
    public void Records_wait_for_the_end_of_a_transaction(bool isCommit, string delivered)
    {
        LeadAlone();
        BeginTransaction(Record("key", "inside"));
        Write("behind");
        Assert.Empty(DeliverAfter(1));
        EndTransaction(isCommit);
        Assert.Equal(delivered.Split(' '), DeliverAfter(0));
    }

    [Fact]
    public void An_open_transaction_hides_no_acknowledged_cancellation_and_its_own_do_not_count_yet()
    {
        LeadAlone();
        Write("a", In(10), $"{ScheduleHeaders.Id}=a");
        Write("b", In(10), $"{ScheduleHeaders.Id}=b");
        BeginTransaction(Record("key", "-", $"{ScheduleHeaders.Cancel}=b"));
        Write("-", $"{ScheduleHeaders.Cancel}=a");
        Assert.Equal(["b"], DeliverAfter(10));
        EndTransaction(isCommit: false);
        Assert.Empty(DeliverAfter(1));
    }

    [Fact]
    public void A_new_leader_delivers_only_what_still_waits()
    {
        LeadAlone();
        Write("late", In(20));
        Write("early", In(10));
        Assert.Equal(["early"], DeliverAfter(10));
        Restart();
        Assert.Equal(["late"], DeliverAfter(10));
    }

    [Fact]
    public void A_new_leader_reads_all_cancellations_before_it_delivers()
    {
        ScanBytes = 1;
        LeadAlone();
        Write("cancelled", In(10));
        Write("wanted", In(10));
        Write("-", $"{ScheduleHeaders.CancelOffset}=0");
        Restart();
        Assert.Equal(["wanted"], DeliverAfter(10));
    }

    [Fact]
    public void Deleted_records_hold_up_no_others()
    {
        LeadAlone();
        Write("deleted", In(10));
        Write("kept", In(10));
        DeleteBefore(1);
        Assert.Equal(["kept"], DeliverAfter(10));
        Assert.Equal(0, Status.Waiting);
    }

    [Fact]
    public void Retention_keeps_the_records_from_the_oldest_waiting_one_on()
    {
        LeadAlone();
        Write("a");
        Write("waits", In(100));
        Write("b");
        Assert.Equal(["a", "b"], DeliverAfter(0));
        Assert.Equal(1, ApplyRetention());
        Assert.Equal(["waits"], DeliverAfter(100));
        Assert.Equal(3, ApplyRetention());
    }

    [Fact]
    public void A_new_leader_does_not_go_back_to_the_time_to_resume_at_again()
    {
        LeadAlone();
        Write("a", In(1));
        Write("b", In(9));
        Assert.Equal(["a", "b"], DeliverAfter(10));
        ResumeAt(NowMs - 5_000);
        Assert.Equal(["b"], DeliverAfter(0));
        Restart();
        Assert.Empty(DeliverAfter(1));
    }

    [Fact]
    public void A_full_schedule_takes_only_cancellations()
    {
        Config = Config with { Schedule = Config.Schedule! with { MaxRecords = 1 } };
        LeadAlone();
        Write("a", In(10));
        Assert.Equal(KafkaError.NotEnoughReplicas, Produce(Record("key", "b", In(10))));
        Write("-", $"{ScheduleHeaders.CancelOffset}=0");
        Write("c", In(10));
        Assert.Equal(["c"], DeliverAfter(10));
    }

    private void ResumeAt(long timeMs) => Configure(Config with { Schedule = Config.Schedule! with { ResumeAtMs = timeMs } });
}
