using Chronik.Model;

namespace Chronik.Raft;

/// <summary>
/// A leader's heartbeat rounds. A member that answers a round knew of no later leader when the round began. So while a majority answers,
/// this leader leads (check-quorum; thesis, 6.2), and each round confirms the reads that came before it (thesis, 6.4).
/// </summary>
internal sealed class HeartbeatRounds(RaftState state, Members members, PendingReads reads, LeaderTransfer transfer)
{
    private const long NoLease = long.MinValue / 2;

    private readonly Queue<(ulong Round, long At)> _starts = new(); // Rounds that no majority has answered yet.
    private long _latestAt;
    private long _contactAt; // When the latest round began that a majority has answered.
    private long _leaseFrom = NoLease;

    /// <summary>The latest round. Rounds count up from 1 in each term.</summary>
    public ulong Latest { get; private set; }

    public bool IsDue => state.Now - _latestAt >= state.Options.HeartbeatTicks;

    /// <summary>
    /// True if no majority has answered for an election timeout plus the round trip: another leader may have been elected. While the nodes
    /// of a majority are reachable, their replicas may only be busy, and get more time.
    /// </summary>
    public bool HasLostQuorum
    {
        get
        {
            int timeout = state.TimeoutWith(members.RoundTrip);
            if (members.Quorum.IsReachable) timeout *= RaftOptions.BusyFactor;
            return state.Now - _contactAt > timeout;
        }
    }

    /// <summary>Ticks since the start of the round on which the lease rests; -1 if there is no lease.</summary>
    public long ContactTicks => state.IsLeader && _leaseFrom != NoLease && !transfer.HasSentTimeoutNow ? state.Now - _leaseFrom : -1;

    public void Reset()
    {
        Latest = 0;
        ForgetRoundTimes();
        BeginSilentRound();
    }

    /// <summary>Called when the group wakes. Ticks stood still while it slept, so older times mean nothing.</summary>
    /// <param name="sendHeartbeat">True: followers hear of it at once, not with the next tick.</param>
    public void Wake(bool sendHeartbeat)
    {
        ForgetRoundTimes();
        foreach (Progress peer in members.Peers) peer.StopTiming();
        if (sendHeartbeat) Begin();
        else _latestAt = state.Now - state.Options.HeartbeatTicks;
    }

    public void Begin()
    {
        BeginSilentRound();
        foreach (Progress peer in members.Peers) Send(peer);
        Confirm();
        transfer.Continue();
    }

    /// <summary>Asks the peers to sleep, except those that still owe an answer to such a request.</summary>
    public void BeginSleepRound()
    {
        BeginSilentRound();
        foreach (Progress peer in members.Peers)
        {
            if (peer.Round >= peer.SleepRequest) Send(peer, Latest, MessageFlags.Sleep);
        }

        Confirm();
    }

    /// <summary>Begins a round without sending heartbeats, so that answers to earlier messages can be told from later ones.</summary>
    public void BeginSilentRound()
    {
        Latest++;
        _latestAt = state.Now;
        _starts.Enqueue((Latest, state.Now));
    }

    public void Send(Progress peer) => Send(peer, Latest, MessageFlags.None);

    /// <summary>Sends a peer the commit index. The peer need not answer.</summary>
    public void SendCommit(Progress peer) => Send(peer, round: 0, MessageFlags.None);

    /// <summary>
    /// Renews the lease and grants the reads for the rounds that a majority has answered. Begins another round if further reads need one.
    /// </summary>
    public void Confirm()
    {
        ulong confirmed = members.Quorum.Round;
        while (_starts.TryPeek(out (ulong Round, long At) start) && start.Round <= confirmed)
        {
            _contactAt = start.At;
            _leaseFrom = start.At;
            _starts.Dequeue();
        }

        if (reads.Release(confirmed, Latest)) Begin();
    }

    private void ForgetRoundTimes()
    {
        _starts.Clear();
        _contactAt = state.Now;
        _leaseFrom = NoLease;
    }

    private void Send(Progress peer, ulong round, MessageFlags flags)
    {
        LogIndex commit = peer.Match < state.CommitIndex ? peer.Match : state.CommitIndex;
        bool asksToSleep = flags == MessageFlags.Sleep;
        peer.SentCommit = commit;
        peer.SleepRequest = asksToSleep ? round : 0;
        if (round > 0) peer.StartTiming(round, state.Now);
        // A peer that lost its disk is invited once it may vote again. Life names the start of its node for which that holds.
        state.Effects.Messages.Add(new RaftMessage
        {
            Kind = MessageKind.Heartbeat,
            Flags = flags | (peer.IsInvited ? MessageFlags.MayVote : MessageFlags.None),
            From = state.Self,
            To = peer.Id,
            Term = state.Term,
            Index = asksToSleep ? state.Log.Last : LogIndex.Zero,
            LogTerm = asksToSleep ? state.Log.LastTerm : Term.Zero,
            Commit = commit,
            Hint = peer.IsInvited ? peer.Life : LogIndex.Zero,
            Round = round,
        });
    }
}
