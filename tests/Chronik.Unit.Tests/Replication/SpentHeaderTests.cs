using System.Text;
using Chronik.Model;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Replication.Tests;

/// <summary>A consumer may pass all headers of a delivered record on to a schedule.</summary>
public sealed class SpentHeaderTests : DeliveryRig
{
    private const string Id = $"{ScheduleHeaders.Id}=x";

    private readonly string[] _passedOn;

    public SpentHeaderTests()
    {
        Config = Config with { Schedule = Config.Schedule! with { DelayMs = 60_000 } };
        LeadAlone();
        Write("first", In(0), Id);
        _passedOn = NextHeaders();
    }

    [Fact]
    public void The_copy_has_its_time_and_its_id() => Assert.Equal([In(0), Id], _passedOn[..2]);

    [Fact]
    public void Spent_headers_skip_no_delay_and_replace_nothing()
    {
        Write("own", Id);
        Write("mail", _passedOn);
        Write("sms", _passedOn);
        Assert.Empty(DeliverAfter(59));
        Restart();
        Assert.Equal(["own", "mail", "sms"], DeliverAfter(1));
    }

    [Fact]
    public void A_time_that_is_added_beside_the_spent_one_counts_in_each_round()
    {
        string[] headers = _passedOn;
        for (int round = 0; round < 3; round++)
        {
            Write("again", [.. headers, In(5)]);
            Assert.Empty(DeliverAfter(4));
            Pass(1);
            headers = NextHeaders();
            Assert.Equal(_passedOn.Length, headers.Length);
        }
    }

    [Fact]
    public void A_cancellation_finds_all_records_that_have_inherited_its_id()
    {
        Write("mail", _passedOn);
        Write("sms", _passedOn);
        Write("-", [.. _passedOn, $"{ScheduleHeaders.Cancel}=x"]);
        Assert.Empty(DeliverAfter(60));
    }

    [Theory]
    [InlineData("chronik-deliver-at", true)]
    [InlineData("Chronik.Deliver.At", true)]
    [InlineData("X-Chronik-Schedule-Id", true)]
    [InlineData("chronic.schedule.cancel", true)]
    [InlineData("chronik.shcedule.id", true)]
    [InlineData("chronik-delivery-count", false)]
    [InlineData("chronik.partition", false)]
    public void A_near_miss_is_refused(string name, bool isRefused) =>
        Assert.Equal(isRefused ? KafkaError.InvalidRecord : KafkaError.None, Produce(Record("key", "a", $"{name}=1")));

    [Fact]
    public void A_near_miss_beside_the_right_header_is_the_applications_own()
    {
        Assert.Equal(KafkaError.None, Produce(Record("key", "a", In(1), "Chronik-Deliver-At=noon")));
        Assert.Equal(KafkaError.InvalidRecord, Produce(Record("key", "a", In(1), "Chronik-Schedule-Id=7")));
    }

    [Theory]
    [InlineData(".4377")]
    [InlineData(",5")]
    [InlineData("1E-1")]
    public void A_fraction_is_rounded_up(string fraction)
    {
        Write("a", In(1) + fraction);
        Assert.Equal(NowMs + 1_001, Assert.Single(Status.Next).DueMs);
    }

    private string[] NextHeaders()
    {
        List<string> headers = [];
        foreach (RecordView copy in new RecordBatchView(AnswerDelivery(KafkaError.None).Batch).Records())
        {
            foreach (RecordHeaderView header in copy.Headers)
                headers.Add($"{Encoding.ASCII.GetString(header.Key)}={Encoding.ASCII.GetString(header.Value)}");
        }

        return [.. headers];
    }
}
