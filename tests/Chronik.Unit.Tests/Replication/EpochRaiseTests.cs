using Chronik.Model;
using Chronik.Raft;

namespace Chronik.Replication.Tests;

public sealed class EpochRaiseTests : ReplicaRig
{
    private static readonly NodeId Third = new(3);

    [Fact]
    public void A_leader_is_elected_again_without_a_tick_and_the_margin_saves_further_elections()
    {
        LeadAlone();
        foreach (int epoch in (int[])[1, 7, 7, 8, 108])
        {
            _replica.RaiseEpoch(new LeaderEpoch(epoch));
            CompleteWrites();
            Assert.Equal((true, epoch == 1 ? 1 : 108), (_replica.View.IsLeader, _replica.View.Epoch.Value));
        }
    }

    [Theory]
    [InlineData(2, true)]
    [InlineData(3, false)]
    public void A_follower_votes_at_once_only_for_the_raise_of_its_own_leader(int candidate, bool votes)
    {
        Start(Self, Other, Third);
        Receive(new RaftMessage { Kind = MessageKind.Heartbeat, From = Other, To = Self, Term = new Term(2) });
        CompleteWrites();
        _replica.RaiseEpoch(new LeaderEpoch(7));
        Assert.Equal(2, _replica.Core.Term.Value);

        RaftMessage request = new() { Kind = MessageKind.Vote, From = new NodeId(candidate), To = Self, Term = new Term(108) };
        Receive(request with { Flags = MessageFlags.Transfer, LogTerm = new Term(1), Index = new LogIndex(1) });
        CompleteWrites();
        Assert.Equal(votes, _outside.Messages.Exists(sent => sent.Kind == MessageKind.VoteReply && !sent.Has(MessageFlags.Rejected)));
    }
}
