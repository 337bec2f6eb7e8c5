using Chronik.Model;
using Chronik.Protocol.Messages;

namespace Chronik.Transactions.Tests;

/// <summary>Each test begins with an open transaction.</summary>
public sealed class CommitHoldTests
{
    private readonly TransactionRig _rig = new();
    private readonly InitProducerIdResponse _producer;

    public CommitHoldTests()
    {
        _producer = _rig.Init();
        _rig.Add(_producer.ProducerId, _producer.ProducerEpoch);
    }

    [Theory]
    [InlineData("release")]
    [InlineData("limit")]
    [InlineData("next hold")]
    public void A_commit_waits_only_until_the_hold_ends(string end)
    {
        CommitHold hold = _rig.Hold(limitMs: 500);
        int commit = AskEnd(commits: true);
        _rig.Pass(499);
        Assert.Equal((true, false), (hold.IsQuiet, _rig.IsAnswered(commit)));

        if (end == "release") _rig.Release(hold);
        else if (end == "limit") _rig.Pass(1);
        else _rig.Hold(limitMs: 500);
        Assert.Equal((false, 0, "CompleteCommit"), (hold.IsQuiet, _rig.Reply<EndTxnResponse>(commit).ErrorCode, _rig.State()));
    }

    [Fact]
    public void An_abort_neither_waits_nor_ends_the_hold()
    {
        CommitHold hold = _rig.Hold(limitMs: 500);
        AskEnd(commits: false);
        Assert.Equal((true, "CompleteAbort"), (hold.IsQuiet, _rig.State()));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_hold_waits_for_the_markers_of_an_earlier_commit(bool isInherited)
    {
        _rig.HoldsMarkers = true;
        AskEnd(commits: true);
        if (isInherited) _rig.Restart();
        CommitHold hold = _rig.Hold(limitMs: 500);
        Assert.False(hold.IsQuiet);
        _rig.AnswerAll();
        Assert.True(hold.IsQuiet);
    }

    [Fact]
    public void A_hold_waits_only_for_the_markers_that_the_restore_point_needs()
    {
        _rig.Add(_producer.ProducerId, _producer.ProducerEpoch, partition: 1);
        _rig.HoldsMarkers = true;
        AskEnd(commits: true);
        CommitHold hold = _rig.Hold(limitMs: 500, needsMarker: partition => partition.Partition == 0);
        Assert.False(hold.IsQuiet);

        TransactionMarker marker = Assert.Single(_rig.Markers);
        _rig.Answer(marker with { Partitions = [marker.Partitions[0]] });

        Assert.Equal((true, 1), (hold.IsQuiet, Assert.Single(hold.Unmarked).Partition));
    }

    [Fact]
    public void A_hold_waits_for_a_decision_that_is_being_written_and_ends_with_its_coordinator()
    {
        _rig.HoldsWrites = true;
        AskEnd(commits: true);
        CommitHold hold = _rig.Hold(limitMs: 500);
        Assert.False(hold.IsQuiet);
        _rig.Fail(KafkaError.NotEnoughReplicas);
        Assert.True(hold.IsQuiet);
        _rig.Core.Stop();
        Assert.False(hold.IsQuiet);
    }

    private int AskEnd(bool commits) => _rig.AskEnd(_producer.ProducerId, _producer.ProducerEpoch, commits);
}
