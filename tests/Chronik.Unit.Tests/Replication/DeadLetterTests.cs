using Chronik.Model;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Replication.Tests;

/// <summary>The mover of a share group. A member holds three records, and rejects the second.</summary>
public sealed class DeadLetterTests : DeliveryRig
{
    private static readonly ShareMember Member = new("m", Connection: 1);

    public DeadLetterTests()
    {
        Config = Config with { Schedule = null };
        _targets.Letters = new DeadLetterConfig(Target, CopiesRecords: true);
        LeadAlone();
        _replica.HandleShareInput(new CoordinatorOrder("g", ShareOrderKind.Begin, new LeaderEpoch(1), KafkaOffset.Zero, _ => { }));
        foreach (string value in (string[])["a", "bad", "c"]) Write(value);
        Reader reader = new();
        FoundBatch[] found = [new(KafkaOffset.Zero, new KafkaOffset(3), HasRecords: true)];
        _replica.HandleShareInput(new AwaitShares("g", ShareTerms.Default with { HasDeadLetters = true }, reader));
        _replica.HandleShareInput(new AcquireShares("g", reader, Member, found, Most: 3, IsExact: true, _ => { }));
    }

    [Fact]
    public void A_rejected_record_gets_one_letter()
    {
        Reject();
        Assert.Equal(["bad"], DeliverAfter(0));
        Restart();
        Assert.Empty(DeliverAfter(1));
    }

    [Fact]
    public void Retention_keeps_a_record_until_it_has_its_letter()
    {
        _targets.Missing.Add(Target);
        Reject();
        Assert.Equal(1, ApplyRetention());
        _targets.Missing.Clear();
        Assert.Equal(["bad"], DeliverAfter(1));
        Assert.Equal(3, ApplyRetention());
    }

    [Fact]
    public void The_default_retention_asks_for_open_letters_once_they_have_arrived_and_waits_for_the_answer()
    {
        _replica.Configure(Config with { SparesUnfinished = true });
        List<Action<NeededByLetters>> surveys = _targets.Surveys;
        Reject();
        Acknowledge(0, AcknowledgeType.Accept);
        Acknowledge(2, AcknowledgeType.Accept);
        Assert.Equal((0, 0), (ApplyRetention(), surveys.Count));
        Assert.Equal(["bad"], DeliverAfter(0));
        Assert.Equal((0, 0, 1), (ApplyRetention(), ApplyRetention(), surveys.Count));

        surveys[0](new([], "no leader"));
        Assert.Equal((0, 2), (ApplyRetention(), surveys.Count));
        surveys[1](new([new NeededRecord("letters", new KafkaOffset(1))]));
        Assert.Equal(1, ApplyRetention());
        Assert.Equal("letters", Assert.Single(_replica.Statistics.Holds).Group);
        surveys[2](new([]));
        Assert.Equal(3, ApplyRetention());
    }

    [Fact]
    public void An_open_move_goes_to_the_topic_that_replaces_a_deleted_one()
    {
        Reject();
        AnswerDelivery(KafkaError.UnknownTopicOrPartition);
        _targets.Missing.Add(Target);
        _targets.Letters = new DeadLetterConfig("other", CopiesRecords: true);
        Pass(1);
        Delivery move = TakeDelivery();
        Assert.Equal(("other", "bad"), (move.Target.Topic, Assert.Single(ValuesOf(move))));
    }

    [Fact]
    public void A_letter_that_was_refused_for_hours_arrives_with_the_present_time_and_its_first_sequence()
    {
        Reject();
        Delivery refused = TakeDelivery();
        _replica.DeliverySent(refused, KafkaError.NotEnoughReplicas, null);
        Pass(2 * 3600);

        RecordBatchView first = new(refused.Batch), later = new(TakeDelivery().Batch);

        Assert.InRange(later.BaseTimestamp - first.BaseTimestamp, 7_200_000, 7_300_000);
        Assert.Equal(refused.MadeAtMs, Assert.Single(_replica.View.Deliveries.Open).Value.MadeAtMs); // The backup still waits for it.
        Assert.Equal(
            (later.BaseTimestamp, first.ProducerId, first.BaseSequence), (later.MaxTimestamp, later.ProducerId, later.BaseSequence));
    }

    [Fact]
    public void An_open_move_leaves_a_topic_without_a_leader_for_the_new_one()
    {
        Reject();
        AnswerDelivery(KafkaError.NotLeaderOrFollower);
        _targets.Letters = new DeadLetterConfig("other", CopiesRecords: true);
        Pass(1);
        Assert.Equal("other", TakeDelivery().Target.Topic);
    }

    [Fact]
    public void A_deleted_record_frees_retention_while_no_member_fetches()
    {
        _targets.Missing.Add(Target);
        Reject();
        DeleteBefore(2);
        Assert.Equal(3, ApplyRetention());
    }

    [Fact]
    public void Outdated_metadata_keep_a_rejected_record()
    {
        DeadLetterConfig? letters = _targets.Letters;
        _targets.Letters = null;
        _replica.Configure(Config with { MayBeOutdated = true });
        Reject();

        _targets.Letters = letters;
        _replica.Configure(Config);

        Assert.Equal(["bad"], DeliverAfter(1));
    }

    private void Reject() => Acknowledge(1, AcknowledgeType.Reject);

    private void Acknowledge(long offset, AcknowledgeType type)
    {
        List<KafkaError> answers = [];
        Acknowledgement one = new(new KafkaOffset(offset), new KafkaOffset(offset + 1), type);
        _replica.HandleShareInput(new AcknowledgeShares("g", Member, [one], answers.Add));
        Settle();
        Assert.Equal([KafkaError.None], answers);
    }

    private sealed class Reader : IShareReader
    {
        public void Offer(KafkaError error, KafkaOffset? from) => Assert.Equal(KafkaError.None, error);
    }
}
