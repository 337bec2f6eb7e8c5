using Chronik.Model;

namespace Chronik.Raft;

/// <summary>Checks the term of a message first (Raft paper, 5.1), then passes the message to the part that handles its kind.</summary>
internal sealed class MessageReceiver(
    RaftState state, Members members, Elections elections, LeaderRole leader, FollowerLog followerLog, ForwardedReads forwardedReads,
    PendingReads pendingReads, HeartbeatRounds rounds, Replies replies, Quiescence quiescence)
{
    private const int StaleTicks = 2; // For this long, messages of a lost node may still arrive.

    public void Receive(in RaftMessage message)
    {
        if (message.To != state.Self || message.From == state.Self) return;
        if (IsLateReply(message))
        {
            leader.OnLateReply(message);
            return;
        }

        quiescence.Wake(sendHeartbeat: false);
        HearFrom(message.From);
        if (message.Term > state.Term && !HandleHigherTerm(message)) return;
        switch (message.Kind)
        {
            case MessageKind.PreVote:
                elections.AnswerPreVote(message);
                // The sender has not heard from its leader lately; a leader that is alive shows itself.
                if (state.IsLeader && members.Find(message.From) is { } peer) rounds.Send(peer);
                break;
            case MessageKind.Vote:
                elections.AnswerVote(message);
                break;
            case MessageKind.PreVoteReply:
                elections.CountPreVote(message);
                break;
            case MessageKind.Append or MessageKind.Heartbeat when message.Term < state.Term:
                replies.RefuseOutdated(message);
                break;
            case MessageKind.ReadIndex:
                if (state.IsLeader && message.Term == state.Term) leader.Read(message.From, message.Round);
                else pendingReads.Refuse(message);
                break;
            case var _ when message.Term < state.Term:
                break; // Out of date, and the sender waits for no answer.
            case MessageKind.VoteReply:
                elections.CountVote(message);
                break;
            case MessageKind.Append:
                followerLog.OnEntries(elections.Follow(message) ? message : WithoutPromise(message));
                break;
            case MessageKind.Heartbeat:
                followerLog.OnHeartbeat(elections.Follow(message) ? message : WithoutPromise(message));
                break;
            case MessageKind.AppendReply:
                leader.OnAppendReply(message);
                break;
            case MessageKind.HeartbeatReply:
                leader.OnHeartbeatReply(message);
                break;
            case MessageKind.TimeoutNow:
                elections.CampaignNow();
                break;
            case MessageKind.ReadIndexReply:
                forwardedReads.OnReply(message);
                break;
        }
    }

    public void AdoptTerm(Term term)
    {
        if (state.IsLeader) leader.StepDown(term);
        else state.BecomeFollower(term, NodeId.None);
    }

    /// <summary>
    /// Usually adopts the message's term. While a leader is alive, this member ignores vote requests (thesis, 4.2.3), unless that leader
    /// asked for them. A pre-vote is about a term that has not begun.
    /// </summary>
    /// <returns>False if the message must be ignored.</returns>
    private bool HandleHigherTerm(in RaftMessage message)
    {
        switch (message.Kind)
        {
            case MessageKind.PreVote:
            case MessageKind.PreVoteReply when !message.Has(MessageFlags.Rejected):
                return true;
            case MessageKind.Vote when !elections.MayConsider(message):
                return false;
            default:
                AdoptTerm(message.Term);
                return true;
        }
    }

    /// <summary>
    /// Removes the round and the request to sleep from a message whose sender this member does not follow. An answer to either would
    /// promise not to vote for others, and the sender's lease would rest on that promise.
    /// </summary>
    private static RaftMessage WithoutPromise(in RaftMessage message) =>
        message with { Round = 0, Flags = message.Flags & ~MessageFlags.Sleep };

    /// <summary>True for a reply to a message that this sleeping leader sent before it fell asleep.</summary>
    private bool IsLateReply(in RaftMessage message) =>
        state.IsAsleep && state.IsLeader && message.Term == state.Term && message.Round < rounds.Latest
        && message.Kind is (MessageKind.HeartbeatReply or MessageKind.AppendReply);

    private void HearFrom(NodeId node)
    {
        // A message that was under way when the node was lost does not show that the node is back.
        if (members.Find(node) is { IsLost: true } peer && state.Now - peer.LostAt >= StaleTicks) peer.IsLost = false;
    }
}
