using System.Text;
using Chronik.Model;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Replication.Tests;

/// <summary>What the next leader knows about a share group: locks, dropped records, and exceptions. The log has one record.</summary>
public sealed class InheritedLockTests : DeliveryRig, IShareReader
{
    private static readonly ShareMember Worker = new("worker", Connection: 1) { KeepsLocks = true };
    private static readonly ShareMember Rival = new("rival", Connection: 2) { KeepsLocks = true };
    private static readonly ShareTerms Terms = new() { LockMs = 60_000, MaxDeliveries = 2 };

    public InheritedLockTests()
    {
        Config = Config with { Schedule = null };
        LeadAlone();
        Send(new CoordinatorOrder("g", ShareOrderKind.Begin, new LeaderEpoch(1), KafkaOffset.Zero, _ => { }));
        Write("job");
    }

    private ShareCounts Counts
    {
        get
        {
            ShareCounts? counts = null;
            Send(new CountShares("g", answer => counts = answer));
            return counts!.Value;
        }
    }

    [Fact]
    public void A_lock_binds_the_next_leader_and_its_member_answers_there()
    {
        Assert.Equal(1, Acquire(Worker));
        Restart();
        Assert.Null(Acquire(Rival));
        Assert.Equal(new ShareCounts(Running: 1, 0, 0, default), Counts);
        Assert.Equal(KafkaError.InvalidRecordState, Acknowledge(Rival, AcknowledgeType.Accept, delivery: 0));
        Assert.Equal(KafkaError.None, Acknowledge(Worker with { Connection = 3 }, AcknowledgeType.Renew, delivery: 1));
        Assert.Equal(KafkaError.InvalidRecordState, Acknowledge(Rival, AcknowledgeType.Accept, delivery: 1));
        Assert.Equal(KafkaError.None, Acknowledge(Worker with { Connection = 4 }, AcknowledgeType.Accept, delivery: 1));
        Assert.Equal(1, _replica.View.Shares.Find("g")!.Start.Value);
    }

    [Fact]
    public void An_inherited_lock_lasts_as_long_as_the_group_says_and_then_belongs_to_the_next_delivery()
    {
        Acquire(Worker);
        Restart();
        Pass(59);
        Assert.Null(Acquire(Rival));
        Pass(2);
        _replica.TaskDue(ReplicaTask.ExpireShares);
        Assert.Equal(new ShareCounts(0, Retrying: 1, 0, default), Counts);
        Assert.Equal(2, Acquire(Rival));
        Restart();
        Assert.Equal(KafkaError.InvalidRecordState, Acknowledge(Worker, AcknowledgeType.Accept, delivery: 1));
    }

    [Fact]
    public void A_delivery_that_an_earlier_leader_may_not_have_sent_is_not_the_last()
    {
        for (int delivery = 1; delivery <= Terms.MaxDeliveries + 1; delivery++)
        {
            Assert.Equal(delivery, Acquire(Worker));
            Restart();
            Assert.Null(Acquire(Rival));
            Pass(61);
            _replica.TaskDue(ReplicaTask.ExpireShares);
        }

        Assert.Equal(new ShareCounts(0, Retrying: 1, 0, default), Counts);
    }

    [Fact]
    public void The_records_of_Kafkas_clients_are_free_at_the_next_leader()
    {
        Acquire(Worker with { KeepsLocks = false });
        Restart();
        Assert.Equal(1, Acquire(Rival));
    }

    [Fact]
    public void A_return_uses_up_no_delivery()
    {
        for (int i = 0; i < 3; i++)
        {
            Assert.Equal(1, Acquire(Worker));
            Assert.Equal(KafkaError.None, Acknowledge(Worker, AcknowledgeType.Release, delivery: 1, isReturn: true));
            Restart();
        }
    }

    [Fact]
    public void A_dropped_record_is_counted_once_and_for_good()
    {
        FailTwice();
        DroppedRecords dropped = new(1, NowMs);
        Assert.Equal(dropped, Counts.Dropped);
        Restart();
        Assert.Equal(dropped, Counts.Dropped);
        Assert.Equal(dropped, ReplicaState.ReadParts(State()).Shares.Find("g")!.Dropped);
    }

    [Fact]
    public void A_letter_of_the_next_leader_has_the_last_exception()
    {
        _targets.Letters = new DeadLetterConfig(Target, CopiesRecords: true);
        _targets.Missing.Add(Target);
        FailTwice();
        Assert.Equal("failure 2", ReplicaState.ReadParts(State()).Shares.Find("g")!.Ranges[0].Exception);
        Restart();
        Assert.Equal(new ShareCounts(0, 0, Dead: 1, default), Counts);
        _targets.Missing.Clear();
        Pass(1);
        Assert.Matches($"{DeadLetterHeaders.Exception}.failure 2", Encoding.Latin1.GetString(TakeDelivery().Batch));
    }

    [Fact]
    public void A_dead_record_counts_as_dropped_when_its_group_stops_writing_letters()
    {
        _targets.Letters = new DeadLetterConfig(Target, CopiesRecords: true);
        _targets.Missing.Add(Target);
        FailTwice();
        _targets.Letters = null;
        Pass(31);
        Assert.Equal((0, 1), (Counts.Dead, Counts.Dropped.Count));
    }

    void IShareReader.Offer(KafkaError error, KafkaOffset? from) => Assert.Equal(KafkaError.None, error);

    private byte[] State() => ReplicaState.Write(
        _replica.Core.Membership, EpochHistory.Empty, new ProducerStates(10), StateParts.Empty with { Shares = _replica.View.Shares });

    private void FailTwice()
    {
        for (int i = 0; i < 2; i++) Assert.Equal(KafkaError.None, Acknowledge(Worker, AcknowledgeType.Release, Acquire(Worker)!.Value));
    }

    /// <summary>Returns the number of the delivery; null if the record is not free.</summary>
    private int? Acquire(ShareMember member)
    {
        List<ShareRange> taken = [];
        FoundBatch[] found = [new(KafkaOffset.Zero, new KafkaOffset(1), HasRecords: true)];
        Send(new AwaitShares("g", Terms, this));
        Send(new AcquireShares("g", this, member, found, Most: 1, IsExact: true, ranges => taken.AddRange(ranges!)));
        _replica.TaskDue(ReplicaTask.ProposeLocks);
        Settle();
        return taken is [var one] ? one.Deliveries : null;
    }

    private KafkaError Acknowledge(ShareMember member, AcknowledgeType type, int delivery, bool isReturn = false)
    {
        List<KafkaError> answers = [];
        Acknowledgement answer =
            new(KafkaOffset.Zero, new KafkaOffset(1), type) { Delivery = (short)delivery, IsReturn = isReturn };
        Send(new AcknowledgeShares("g", member, [answer with { Exception = $"failure {delivery}" }], answers.Add) { Terms = Terms });
        return Assert.Single(answers);
    }

    private void Send(ShareInput input)
    {
        _replica.HandleShareInput(input);
        Settle();
    }
}
