using Chronik.Model;
using Chronik.Protocol.RecordBatches;
using Chronik.Raft;

namespace Chronik.Replication.Tests;

/// <summary>Transactions in one partition: the batches that it accepts, and the records that readers with read_committed see.</summary>
public sealed class TransactionTests
{
    private const long Producer = 7;

    private ProducerStates _states = new(maxProducers: 10);
    private KafkaOffset _next = KafkaOffset.Zero;

    [Fact]
    public void Only_the_first_batch_of_a_transaction_needs_the_coordinators_confirmation()
    {
        Assert.Equal(SequenceVerdict.WrongTransaction, _states.ValidateTransaction(Records(0), null));
        Assert.Equal(SequenceVerdict.Append, _states.ValidateTransaction(Records(0), _next));
        Apply(Records(0));
        Assert.Equal(SequenceVerdict.Append, _states.ValidateTransaction(Records(1), null));
        ProducerBatch plain = Records(1) with { Kind = ProducerBatchKind.Records };
        Assert.Equal(SequenceVerdict.WrongTransaction, _states.ValidateTransaction(plain, null));
    }

    [Fact]
    public void A_batch_that_comes_after_the_abort_does_not_open_the_transaction_again()
    {
        KafkaOffset asked = _next; // The coordinator says that the transaction is open, and then it is aborted.
        Apply(Records(0));
        Apply(Marker(ProducerBatchKind.Abort));
        Assert.Equal(SequenceVerdict.WrongTransaction, _states.ValidateTransaction(Records(1), asked));
        Assert.Equal(SequenceVerdict.Append, _states.ValidateTransaction(Records(1), _next));
    }

    [Fact]
    public void Readers_stop_at_the_oldest_open_transaction_and_learn_the_aborted_ones()
    {
        Apply(Records(0, producer: 1));
        Apply(Records(0, producer: 2));
        Apply(Marker(ProducerBatchKind.Abort, producer: 2));
        Assert.Equal(new KafkaOffset(0), _states.Transactions.StableBelow(_next));
        Apply(Marker(ProducerBatchKind.Commit, producer: 1));
        Assert.Equal(_next, _states.Transactions.StableBelow(_next));
        AbortedTransaction aborted = Assert.Single(_states.Transactions.AbortedBetween(new KafkaOffset(0), _next));
        Assert.Equal((2, new KafkaOffset(1), new KafkaOffset(2)), (aborted.ProducerId, aborted.FirstOffset, aborted.LastOffset));
        Assert.Empty(_states.Transactions.AbortedBetween(new KafkaOffset(3), _next));
        Assert.Empty(_states.Transactions.AbortedBetween(new KafkaOffset(0), new KafkaOffset(1)));
    }

    [Fact]
    public void Any_range_names_the_aborted_transactions_with_records_in_it()
    {
        Random random = new(5);
        Dictionary<long, KafkaOffset> open = [];
        List<(long Producer, long First, long Last)> aborted = [];
        for (int i = 0; i < 400; i++)
        {
            long producer = random.Next(1, 6);
            if (!open.TryGetValue(producer, out KafkaOffset first))
            {
                open.Add(producer, _next);
                Apply(Records(0, producer));
            }
            else if (random.Next(3) == 0)
            {
                bool aborts = random.Next(2) == 0;
                if (aborts) aborted.Add((producer, first.Value, _next.Value));
                Apply(Marker(aborts ? ProducerBatchKind.Abort : ProducerBatchKind.Commit, producer));
                open.Remove(producer);
            }
            else
            {
                Apply(Records(1, producer));
            }
        }

        for (int i = 0; i < 500; i++)
        {
            long from = random.Next((int)_next.Value);
            long to = random.Next((int)from, (int)_next.Value) + 1;
            Assert.Equal(
                aborted.Where(one => one.Last >= from && one.First < to).Select(one => (one.Producer, one.First)).Order(),
                _states.Transactions.AbortedBetween(new(from), new(to)).Select(one => (one.ProducerId, one.FirstOffset.Value)).Order());
        }
    }

    [Fact]
    public void A_marker_that_is_late_ends_no_later_transaction()
    {
        Record(Records(0), -1);
        Assert.Equal(SequenceVerdict.Append, _states.ValidateMarker(Marker(ProducerBatchKind.Commit), isRaised: false, decision: 5));
        Record(Marker(ProducerBatchKind.Commit), 5);
        Record(Records(1), -1);
        Assert.Equal(SequenceVerdict.Duplicate, _states.ValidateMarker(Marker(ProducerBatchKind.Commit), isRaised: false, decision: 5));
        Assert.Equal(SequenceVerdict.Append, _states.ValidateMarker(Marker(ProducerBatchKind.Abort), isRaised: false, decision: 6));
        ProducerBatch older = Marker(ProducerBatchKind.Abort) with { Epoch = -1 };
        Assert.Equal(SequenceVerdict.Fenced, _states.ValidateMarker(older, isRaised: false, decision: 7));
    }

    [Fact]
    public void A_marker_with_a_raised_epoch_fences_and_its_repetition_is_known_without_a_number()
    {
        Apply(Records(0));
        ProducerBatch marker = Marker(ProducerBatchKind.Commit) with { Epoch = 1 };
        Assert.Equal(SequenceVerdict.Append, _states.ValidateMarker(marker, isRaised: true, -1));
        Apply(marker);
        Assert.Equal(SequenceVerdict.Fenced, _states.ValidateSequence(Records(1), out _));
        Assert.Equal(SequenceVerdict.Duplicate, _states.ValidateMarker(marker, isRaised: true, -1));
        Assert.Equal(SequenceVerdict.Append, _states.ValidateSequence(Records(0) with { Epoch = 1 }, out _));
        Apply(Records(0) with { Epoch = 1 });
        Assert.Equal(SequenceVerdict.Fenced, _states.ValidateMarker(marker, isRaised: true, -1));
    }

    [Fact]
    public void A_coordinator_that_was_replaced_is_fenced()
    {
        Apply(Records(0));
        Apply(Marker(ProducerBatchKind.Commit) with { CoordinatorEpoch = 4 });
        ProducerBatch old = Marker(ProducerBatchKind.Abort) with { CoordinatorEpoch = 3 };
        Assert.Equal(SequenceVerdict.CoordinatorFenced, _states.ValidateMarker(old, isRaised: false, -1));
    }

    [Fact]
    public void A_producer_with_an_open_transaction_is_never_forgotten()
    {
        Apply(Records(0));
        for (long producer = 100; producer < 200; producer++) Apply(Records(0, producer) with { Kind = ProducerBatchKind.Records });
        _states.Expire(long.MaxValue);
        Assert.True(_states.Knows(Producer));
        Assert.Equal(1, _states.Count);
        Apply(Marker(ProducerBatchKind.Commit));
        _states.Expire(long.MaxValue);
        Assert.Equal(0, _states.Count);
    }

    [Fact]
    public void Checkpoints_contain_transactions_and_otherwise_keep_the_old_format()
    {
        Apply(Records(0) with { Kind = ProducerBatchKind.Records });
        Assert.Equal(2, State()[0]); // The format that older versions read.
        Apply(Records(0, producer: 8));
        Apply(Marker(ProducerBatchKind.Abort, producer: 8));
        Apply(Records(0, producer: 9));
        byte[] state = State();
        Assert.Equal(3, state[0]);
        ProducerStates read = new(maxProducers: 10);
        ReplicaState.Read(state, read);
        Assert.Equal(_states.Transactions.Aborted, read.Transactions.Aborted);
        Assert.Equal(_states.Transactions.StableBelow(_next), read.Transactions.StableBelow(_next));
        Assert.Equal(_states.Summaries(), read.Summaries());
        _states = read;
        Apply(Marker(ProducerBatchKind.Commit, producer: 9));
        Assert.Equal(_next, _states.Transactions.StableBelow(_next));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_marker_is_read_as_it_was_written(bool isCommit)
    {
        RecordBatchView batch = new(TransactionMarkers.Build(7, 3, isCommit, 12, 1000));
        Assert.True(batch is { IsControl: true, IsTransactional: true, ProducerId: 7, ProducerEpoch: 3, BaseSequence: -1, IsIntact: true });
        Assert.Equal((isCommit, 12), TransactionMarkers.Read(batch));
    }

    private static ProducerBatch Records(int sequence, long producer = Producer) =>
        new(producer, 0, sequence, sequence, 1000) { Kind = ProducerBatchKind.Transactional };

    private static ProducerBatch Marker(ProducerBatchKind kind, long producer = Producer) =>
        new(producer, 0, -1, -1, 1000) { Kind = kind, CoordinatorEpoch = 1 };

    private byte[] State() => ReplicaState.Write(new Membership([new NodeId(1)]), EpochHistory.Empty, _states, StateParts.Empty);

    private void Apply(in ProducerBatch batch)
    {
        KafkaOffset at = _next;
        _next += 1;
        _states.Apply(batch, at, _next);
    }

    private void Record(in ProducerBatch batch, long decision)
    {
        KafkaOffset at = _next;
        _next += 1;
        _states.Record(batch, at, _next, decision);
    }
}
