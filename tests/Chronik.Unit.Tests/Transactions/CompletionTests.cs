using Chronik.Model;
using Chronik.Protocol.Messages;

namespace Chronik.Transactions.Tests;

/// <summary>Each test begins with an open transaction in partition 0, whose markers will be held.</summary>
public sealed class CompletionTests
{
    private readonly TransactionRig _rig = new() { HoldsMarkers = true };
    private readonly long _producerId;

    public CompletionTests()
    {
        _producerId = _rig.Init().ProducerId;
        _rig.Add(_producerId, 0);
    }

    [Theory]
    [InlineData(true, 4, 0)]
    [InlineData(false, 4, 0)]
    [InlineData(true, 5, 1)]
    [InlineData(false, 5, 1)]
    public void One_record_completes_a_transaction_and_begins_the_next(bool commits, short version, short nextEpoch)
    {
        _rig.End(_producerId, 0, commits, version);
        int records = _rig.Log.Count;
        int next = _rig.AskAdd(_producerId, nextEpoch, partition: 1, version);
        Assert.Equal(records, _rig.Log.Count);
        _rig.AnswerAll();
        Assert.Equal((KafkaError.None, records + 1), (_rig.AddError(next), _rig.Log.Count));

        _rig.Restart();
        Assert.Empty(_rig.Markers);
        _rig.End(_producerId, nextEpoch, commits: true, version);
        Assert.Equal([new TopicPartition("a", 1)], Assert.Single(_rig.Markers).Partitions);
    }

    [Fact]
    public void The_decision_stays_until_that_record_is_committed()
    {
        int next = HoldRecordOfNext();
        int check = _rig.AskAdd(_producerId, 0, verifies: true);
        Assert.Equal((false, false, "PrepareCommit"), (_rig.IsAnswered(next), _rig.IsAnswered(check), _rig.State()));
        _rig.Restart();
        Assert.True(Assert.Single(_rig.Markers).IsCommit);
    }

    [Fact]
    public void A_hold_does_not_wait_for_that_record()
    {
        HoldRecordOfNext();
        Assert.True(_rig.Hold(limitMs: 500).IsQuiet);
    }

    [Fact]
    public void The_completion_is_written_if_the_log_refuses_that_record()
    {
        int next = HoldRecordOfNext();
        _rig.Fail(KafkaError.NotEnoughReplicas);
        Assert.Equal(KafkaError.CoordinatorNotAvailable, _rig.AddError(next));
        _rig.HoldsWrites = false;
        _rig.Pass(new TransactionLimits().RetryMs);
        Assert.Equal("CompleteCommit", _rig.State());
    }

    [Fact]
    public void The_completion_is_written_if_the_waiting_request_is_withdrawn()
    {
        _rig.End(_producerId, 0, commits: true);
        using CancellationTokenSource client = new();
        AddPartitionsToTxnRequest add = new() { Transactions = [new() { TransactionalId = TransactionRig.Id, ProducerId = _producerId }] };
        _rig.Ask(add, 4, client.Token);
        client.Cancel();
        _rig.AnswerAll();
        Assert.Equal("CompleteCommit", _rig.State());
    }

    [Fact]
    public void The_next_transaction_does_not_overtake_a_repeated_EndTxn()
    {
        _rig.End(_producerId, 0, commits: true);
        int repeated = _rig.AskEnd(_producerId, 0, commits: true);
        _rig.AskAdd(_producerId, 0);
        _rig.AnswerAll();
        Assert.Equal((0, "Ongoing"), (_rig.Reply<EndTxnResponse>(repeated).ErrorCode, _rig.State()));
    }

    private int HoldRecordOfNext()
    {
        _rig.End(_producerId, 0, commits: true);
        int next = _rig.AskAdd(_producerId, 0);
        _rig.HoldsWrites = true;
        _rig.AnswerAll();
        return next;
    }
}
