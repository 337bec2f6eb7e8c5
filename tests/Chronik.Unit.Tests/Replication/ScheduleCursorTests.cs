using Chronik.Model;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Replication.Tests;

/// <summary>A schedule knows what it has delivered, after a step of the clock, a resume and late metadata.</summary>
public sealed class ScheduleCursorTests : DeliveryRig
{
    [Fact]
    public void A_clock_that_was_ahead_delays_no_later_record_and_repeats_none()
    {
        LeadAlone();
        _time.AdjustTime(_time.GetUtcNow().AddDays(1));
        Write("holds the log", In(900));
        Write("during");
        Assert.Equal(["during"], DeliverAfter(0));
        _time.AdjustTime(_time.GetUtcNow().AddDays(-1));
        Restart();
        Write("late", In(900));
        Write("soon", In(1));
        Assert.Equal(["soon"], DeliverAfter(1));
        Restart();
        Assert.Equal(["late", "holds the log"], DeliverAfter(90_000));
        Assert.False(_replica.Deliveries.Cursor!.IsExtended);
    }

    [Theory]
    [InlineData(0, 5_000, "a b", "b")]
    [InlineData(5_000, 0, "b", "a b")]
    public void A_leader_with_late_metadata_does_not_resume_again(int firstMs, int secondMs, string first, string second)
    {
        LeadAlone();
        long startMs = NowMs;
        Write("a", In(1));
        Write("b", In(9));
        DeliverAfter(10);
        ResumeAt(startMs + firstMs, version: 1);
        Assert.Equal(first.Split(' '), DeliverAfter(0));
        TopicConfig late = Config;
        ResumeAt(startMs + secondMs, version: 2);
        Assert.Equal(second.Split(' '), DeliverAfter(0));
        Config = late;
        Restart();
        Assert.Empty(DeliverAfter(1));
        ResumeAt(startMs + secondMs, version: 3);
        Assert.Empty(DeliverAfter(1));
    }

    [Fact]
    public void A_resume_repeats_each_use_of_an_id_but_no_replaced_record()
    {
        const string Id = $"{ScheduleHeaders.Id}=x";
        _targets.Config = _targets.Config with { MaxMessageBytes = 300 }; // One record in each move.
        LeadAlone();
        long startMs = NowMs;
        Write("replaced", Id, In(1));
        foreach (string day in (string[])["monday", "tuesday", "friday"])
        {
            Write(day, Id);
            Assert.Equal([day], DeliverAfter(1));
        }

        ResumeAt(startMs, version: 1);
        Settle();
        Assert.Equal(["monday"], ValuesOf(TakeDelivery()));
        Restart();
        Assert.Equal(["monday", "tuesday", "friday"], DeliverAfter(1));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_repeated_record_does_not_get_its_id_back_on_its_way(bool restarts)
    {
        const string Id = $"{ScheduleHeaders.Id}=x";
        LeadAlone();
        long startMs = NowMs;
        foreach (string day in (string[])["monday", "tuesday"])
        {
            Write(day, Id);
            Assert.Equal([day], DeliverAfter(1));
        }

        ResumeAt(startMs, version: 1);
        Settle();
        Assert.Equal(["monday", "tuesday"], ValuesOf(AnswerDelivery(KafkaError.NotLeaderOrFollower)));
        if (restarts)
        {
            Restart();
            Settle();
            AnswerDelivery(KafkaError.NotLeaderOrFollower);
        }

        Write("friday", Id);
        Assert.Equal(["monday", "friday"], DeliverAfter(10));
    }

    private void ResumeAt(long timeMs, long version) =>
        Configure(Config with { Schedule = Config.Schedule! with { ResumeAtMs = timeMs, ResumeVersion = version } });
}
