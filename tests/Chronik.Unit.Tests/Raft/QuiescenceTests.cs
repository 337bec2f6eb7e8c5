using Chronik.Model;

namespace Chronik.Raft.Tests;

/// <summary>Groups without work sleep, and any input wakes them.</summary>
public sealed class QuiescenceTests
{
    [Fact]
    public void A_group_without_work_falls_asleep_and_sends_nothing()
    {
        Network network = Asleep();
        network.Tick(500);
        Assert.All(network.Members.Values, member => Assert.Equal((true, new Term(1)), (member.Core.IsAsleep, member.Core.Term)));
        network.Collect();
        Assert.Empty(network.InFlight);
        Assert.True(network.Leader!.Core.HasQuorumContact);
    }

    [Fact]
    public void A_proposal_wakes_all_members()
    {
        Network network = Asleep();
        network.Leader!.Propose(1);
        Assert.True(network.Leader.Effects.AwakeChanged);
        network.Settle();
        Assert.All(network.Members.Values, member => Assert.False(member.Core.IsAsleep));
        Assert.All(network.Members.Values, member => Assert.Equal(new LogIndex(2), member.Core.CommitIndex));
    }

    [Fact]
    public void A_read_wakes_the_group_and_is_confirmed_by_a_round()
    {
        Network network = Asleep();
        network[3].Step(RaftInput.ReadIndex(1));
        network.Settle();
        Assert.Single(network[3].ReadsGranted);
        Assert.False(network.Leader!.Core.IsAsleep);
    }

    [Fact]
    public void The_loss_of_the_leader_wakes_its_followers_and_they_elect_another()
    {
        Network network = Asleep();
        network.Isolate(1);
        foreach (int id in new[] { 2, 3 }) network[id].Step(RaftInput.PeerLost(new NodeId(1)));
        network.Tick(9);
        Assert.Equal(new NodeId(1), network.Leader!.Id);
        network.Tick(5);
        Assert.Equal(new NodeId(2), network.Leader!.Id);
    }

    [Fact]
    public void The_loss_of_a_majority_wakes_the_leader_and_it_steps_down()
    {
        Network network = Asleep();
        network.Isolate(1);
        Member leader = network[1];
        leader.Step(RaftInput.PeerLost(new NodeId(2)));
        Assert.True(leader.Core.IsAsleep);
        Assert.True(leader.Core.HasQuorumContact);
        leader.Step(RaftInput.PeerLost(new NodeId(3)));
        Assert.False(leader.Core.IsAsleep);
        Assert.False(leader.Core.HasQuorumContact);
        leader.Tick(12);
        Assert.NotEqual(RaftRole.Leader, leader.Core.Role);
    }

    [Fact]
    public void A_leader_sleeps_only_when_every_follower_does()
    {
        Network network = new(3, options => options with { QuiesceTicks = 20 });
        Member leader = network.Elect();
        for (int i = 0; i < 100; i++)
        {
            foreach (Member member in network.Members.Values) member.Tick();
            leader.Outbox.RemoveAll(message => message.To.Value == 3 && message.Has(MessageFlags.Sleep));
            network.Settle();
            Assert.False(leader.Core.IsAsleep);
        }

        Term term = leader.Core.Term;
        network.Tick(60);
        Assert.All(network.Members.Values, member => Assert.Equal((true, term), (member.Core.IsAsleep, member.Core.Term)));
    }

    /// <summary>One follower's node has lost the leader's node, and sends nothing to it. The third node reaches both.</summary>
    [Theory]
    [InlineData(2, 3)]
    [InlineData(3, 2)]
    public void A_sleeping_leader_stays_when_one_follower_loses_it(int deaf, int third)
    {
        Network network = Asleep();
        network.Cut(1, deaf);
        network.Cut(deaf, 1);
        network[deaf].Step(RaftInput.PeerLost(new NodeId(1)));
        network.Settle();
        network.Tick(200);
        Assert.Equal(RaftRole.Leader, network[1].Core.Role);
        Assert.Equal((new NodeId(1), new Term(1)), (network[third].Core.Leader, network[third].Core.Term));
    }

    [Fact]
    public void A_sleeping_follower_votes_only_after_its_leaders_lease_has_ended()
    {
        Network network = Asleep();
        network.Isolate(1); // Its node is still heard, so no node reports it lost.
        Member follower = network[3];
        follower.Step(RaftInput.ReadIndex(1));
        for (int i = 0; !follower.Effects.LeaderGivenUp.IsSome; i++)
        {
            Assert.True(i < 20);
            Assert.False(Grants(follower));
            follower.Tick();
        }

        Assert.Equal(new NodeId(1), follower.Effects.LeaderGivenUp);
        for (int i = 0; i < 9; i++)
        {
            Assert.False(Grants(follower));
            follower.Tick();
        }

        network.Tick(60); // The third node was asleep, too.
        Assert.Equal(new Term(2), network.Leader!.Core.Term);

        bool Grants(Member voter)
        {
            voter.Step(RaftInput.Receive(new RaftMessage
            {
                Kind = MessageKind.PreVote,
                From = new NodeId(2),
                To = voter.Id,
                Term = new Term(2),
                Index = voter.Core.LastIndex,
                LogTerm = voter.Core.TermAt(voter.Core.LastIndex),
            }));
            return voter.Outbox.Exists(reply => reply.Kind == MessageKind.PreVoteReply && !reply.Has(MessageFlags.Rejected));
        }
    }

    [Fact]
    public void A_group_does_not_sleep_while_a_voter_that_can_be_reached_is_behind()
    {
        Network network = new(3, options => options with { QuiesceTicks = 20 });
        Member leader = network.Elect();
        network.Isolate(3);
        network.Tick(40);
        Assert.False(leader.Core.IsAsleep);
        network.Heal();
        network.Tick(60);
        Assert.True(leader.Core.IsAsleep);
    }

    [Fact]
    public void A_lost_voter_does_not_keep_the_group_awake_and_gets_everything_when_it_is_back()
    {
        Network network = new(3, options => options with { QuiesceTicks = 20 });
        Member leader = network.Elect();
        network.Isolate(3);
        leader.Step(RaftInput.PeerLost(new NodeId(3)));
        leader.Propose(1);
        network.Tick(60);
        Assert.True(leader.Core.IsAsleep);
        Assert.True(network[2].Core.IsAsleep);
        network.Heal();
        leader.Step(RaftInput.PeerBack(new NodeId(3)));
        network.Tick(20);
        Assert.Equal(leader.Core.LastIndex, network[3].Core.CommitIndex);
        Assert.All(network.Members.Values, member => Assert.Equal((true, new Term(1)), (member.Core.IsAsleep, member.Core.Term)));
    }

    [Fact]
    public void A_group_that_was_woken_without_work_sleeps_again_after_two_heartbeats()
    {
        Network network = Asleep();
        network.Leader!.Step(RaftInput.Wake());
        network.Tick(3);
        Assert.False(network.Leader!.Core.IsAsleep);
        network.Tick(3);
        Assert.All(network.Members.Values, member => Assert.True(member.Core.IsAsleep));
    }

    [Fact]
    public void A_learner_that_is_away_does_not_keep_the_group_awake_and_wakes_it_when_it_is_back()
    {
        Network network = new([1, 2, 3], [4], options => options with { QuiesceTicks = 20 });
        Member leader = network.Elect();
        leader.Step(RaftInput.ChangeMembership(new Membership([new(1), new(2), new(3)], [], [new(4)])));
        network.Settle();
        network.Isolate(4);
        leader.Step(RaftInput.PeerLost(new NodeId(4)));
        leader.Propose(1);
        network.Tick(60);
        Assert.True(leader.Core.IsAsleep);
        network.Heal();
        leader.Step(RaftInput.PeerBack(new NodeId(4)));
        network.Settle();
        Assert.Equal(leader.Core.LastIndex, network[4].Core.CommitIndex);
    }

    [Fact]
    public void A_voter_that_lost_its_disk_while_the_group_slept_wakes_it_and_recovers()
    {
        Network network = Asleep();
        network[3].Wipe();
        network.Tick(100);
        Assert.False(network[3].Core.IsRecovering);
        Assert.Equal(network[1].Core.CommitIndex, network[3].Core.CommitIndex);
        Assert.All(network.Members.Values, member => Assert.Equal((true, new Term(1)), (member.Core.IsAsleep, member.Core.Term)));
    }

    [Fact]
    public void A_learner_that_started_again_while_the_group_slept_wakes_it()
    {
        Network network = new([1, 2, 3], [4], options => options with { QuiesceTicks = 20 });
        Member leader = network.Elect();
        leader.Step(RaftInput.ChangeMembership(new Membership([new(1), new(2), new(3)], [], [new(4)])));
        network.Tick(60);
        Assert.True(network[4].Core.IsAsleep);
        network[4].Crash();
        network.Tick(100);
        Assert.Equal(leader.Core.CommitIndex, network[4].Core.CommitIndex);
        Assert.All(network.Members.Values, member => Assert.Equal((true, new Term(1)), (member.Core.IsAsleep, member.Core.Term)));
    }

    [Fact]
    public void Late_answers_do_not_wake_a_leader()
    {
        Network network = Asleep();
        Member leader = network.Leader!;
        leader.Step(RaftInput.Receive(new RaftMessage
        {
            Kind = MessageKind.HeartbeatReply,
            From = new NodeId(2),
            To = leader.Id,
            Term = leader.Core.Term,
            Round = 1,
        }));
        Assert.True(leader.Core.IsAsleep);
    }

    [Fact]
    public void A_follower_is_calm_only_while_its_leader_has_just_spoken()
    {
        Network network = new(3);
        Member leader = network.Elect();
        Member silent = network[2], bereft = network[3];
        Assert.Equal((false, true, true), (leader.Core.IsCalm, silent.Core.IsCalm, bereft.Core.IsCalm));
        silent.Tick(new RaftOptions { Self = silent.Id }.HeartbeatTicks);
        bereft.Step(RaftInput.PeerLost(leader.Id));
        Assert.Equal((false, false), (silent.Core.IsCalm, bereft.Core.IsCalm));
    }

    [Fact]
    public void In_a_new_group_only_the_first_voter_needs_its_first_tick_at_once()
    {
        Network network = new(3);
        Assert.Equal([false, true, true], network.Members.Values.Select(member => member.Core.IsCalm));
        network[2].Tick(new RaftOptions { Self = network[2].Id }.HeartbeatTicks);
        Assert.False(network[2].Core.IsCalm);
    }

    [Fact]
    public void An_only_voter_needs_its_first_tick_after_a_restart()
    {
        RaftRestart restart = new() { HardState = new HardState(new Term(3), new NodeId(1)), Membership = new([new NodeId(1)]) };
        Assert.False(new RaftCore(new RaftOptions { Self = new NodeId(1) }, restart).IsCalm);
    }

    [Fact]
    public void A_follower_is_not_calm_after_its_leaders_node_has_given_up_the_group()
    {
        Network network = new(3);
        network[2].Step(RaftInput.LeaderGone(network.Elect().Id));
        Assert.False(network[2].Core.IsCalm);
    }

    /// <summary>The follower is no longer loyal, so an answer to the round would give the leader a lease that nobody keeps.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_leader_that_counts_as_lost_gets_no_answer_to_its_round(bool isAppend)
    {
        Network network = new(3);
        Member leader = network.Elect();
        if (isAppend) leader.Propose(1);
        else leader.Step(RaftInput.ReadIndex(1));
        Member follower = network[2];
        follower.Step(RaftInput.PeerLost(leader.Id));
        RaftMessage late = leader.Outbox.Single(message => message.To == follower.Id);
        Assert.True(late.Round > 0);
        follower.Step(RaftInput.Receive(late));
        follower.FinishAllWrites();
        Assert.Equal(isAppend ? [0UL] : [], follower.Outbox.Select(reply => reply.Round));
    }

    [Fact]
    public void A_follower_does_not_fall_asleep_under_a_leader_that_counts_as_lost()
    {
        Network network = new(3, options => options with { QuiesceTicks = 20 });
        Member leader = network.Elect();
        Member follower = network[2];
        RaftMessage request = AskToSleep(network, follower);
        follower.Step(RaftInput.PeerLost(leader.Id));
        follower.Step(RaftInput.Receive(request));
        Assert.False(follower.Core.IsAsleep);
    }

    [Fact]
    public void A_late_answer_makes_a_sleeping_leader_send_nothing()
    {
        Network network = Asleep();
        Member leader = network[1];

        // It says that the follower has nothing, which an awake leader would answer with a probe.
        RaftMessage late = new() { Kind = MessageKind.HeartbeatReply, From = new NodeId(2), To = leader.Id, Term = new Term(1), Round = 1 };
        leader.Step(RaftInput.Receive(late));
        leader.Step(RaftInput.Receive(late with { Kind = MessageKind.AppendReply, NextOffset = KafkaOffset.Unknown }));
        Assert.True(leader.Core.IsAsleep);
        Assert.Empty(leader.Outbox);
        Assert.True(leader.Core.TryGetProgress(late.From, out PeerProgress progress));
        Assert.Equal(KafkaOffset.Unknown, progress.NextOffset);
    }

    /// <summary>Ticks the leader until it asks a follower to sleep, and returns that request.</summary>
    private static RaftMessage AskToSleep(Network network, Member follower)
    {
        Member leader = network.Leader!;
        while (!leader.Outbox.Exists(message => message.Has(MessageFlags.Sleep)))
        {
            network.Settle();
            leader.Tick();
        }

        return leader.Outbox.Single(message => message.To == follower.Id);
    }

    private static Network Asleep()
    {
        Network network = new(3, options => options with { QuiesceTicks = 20 });
        network.Elect();
        network.Tick(40);
        Assert.All(network.Members.Values, member => Assert.True(member.Core.IsAsleep));
        return network;
    }
}
