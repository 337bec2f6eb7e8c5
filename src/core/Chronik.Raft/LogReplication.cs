using Chronik.Model;

namespace Chronik.Raft;

/// <summary>Sends the leader's log to the other members, and tracks how much of it each one holds (Raft paper, 5.3).</summary>
/// <remarks>
/// The window limits the unanswered messages and bytes for one peer. For entries that have left memory, a message only names the indexes;
/// the shell (the code around the Raft core) reads those entries from disk.
/// </remarks>
internal sealed class LogReplication(RaftState state, Members members, HeartbeatRounds rounds, RecoveringMembers recovering)
{
    private const int LoadEntries = 1024; // Entries that the shell is asked to read at a time; its own byte limit comes first.

    private LogEntry[]? _batch; // The last entries sent in this step. Followers that need the same ones get the same array.
    private long _batchBytes;

    public void EndStep() => _batch = null;

    public void SendToAll()
    {
        foreach (Progress peer in members.Peers) Send(peer);
    }

    /// <summary>Sends missing entries as the window allows, in parallel with this node's own disk write (thesis, 10.2.1).</summary>
    public void Send(Progress peer)
    {
        if (peer.IsLost) return;
        if (peer.State == ReplicationState.Probe) SendProbe(peer);
        while (peer.State == ReplicationState.Replicate && !peer.AwaitsReply && peer.Next <= state.Log.Last)
        {
            LogIndex before = peer.Next;
            if (!IsInMemory(peer.Next))
            {
                if (peer.InflightCount == 0) SendFromDisk(peer);
                return;
            }

            if (!peer.HasRoom(state.Options.InflightMessages, state.Options.InflightBytes)) return;
            LogEntry[] entries = PrepareBatch(peer.Next);
            SendAppend(peer, entries, loadCount: 0);
            peer.Sent(entries[^1].Index, _batchBytes, state.Now);
            Invariant.Require(peer.Next > before);
        }
    }

    /// <summary>Repeats messages that were not answered in time.</summary>
    public void Tick()
    {
        foreach (Progress peer in members.Peers)
        {
            if (!peer.IsOverdue(state.TimeoutWith(peer.RoundTrip), state.Options.InflightBytes, state.Now)) continue;
            peer.RewindToMatch();
            Send(peer);
        }
    }

    /// <returns>True if the peer had not acknowledged that much before.</returns>
    public bool Acknowledge(Progress peer, LogIndex match)
    {
        Invariant.Require(match <= state.Log.Last);
        bool hasAdvanced = peer.Acknowledge(match, state.Now);
        if (peer.State == ReplicationState.Probe || (peer.State == ReplicationState.Snapshot && match >= state.Log.Base)) peer.Replicate();
        return hasAdvanced;
    }

    /// <summary>Finds where the peer's log agrees. Hint and terms skip a whole term at a time (Raft paper, end of 5.3).</summary>
    public void BackOff(Progress peer, in RaftMessage reply)
    {
        LogIndex last = state.Log.Last;
        LogIndex lastPossibleMatch = state.Log.LastUpTo(reply.Hint < last ? reply.Hint : last, reply.LogTerm);
        bool answersCurrentAppend = peer.State switch
        {
            ReplicationState.Probe => peer.Next.Previous == reply.Index,
            ReplicationState.Replicate => true,
            _ => false,
        };
        if (reply.Index <= peer.Match)
        {
            bool hasLostEntries = peer.State == ReplicationState.Probe && answersCurrentAppend && lastPossibleMatch < peer.Match;
            if (!peer.IsRecovering && !hasLostEntries) return; // Out of date: the peer has acknowledged more since.
            // The peer lost its disk, or the last writes on it.
            if (lastPossibleMatch < peer.Match) peer.Match = peer.IsRecovering ? lastPossibleMatch : LogIndex.Zero;
            peer.IsInvited = false;
            recovering.Begin(peer);
        }

        if (!answersCurrentAppend) return;
        LogIndex next = lastPossibleMatch.Next < reply.Index ? lastPossibleMatch.Next : reply.Index;
        peer.Probe(next > peer.Match ? next : peer.Match.Next);
    }

    /// <summary>
    /// Probes the peer's log after a snapshot. If the snapshot failed, the probe is only marked as sent, so that it goes out after a
    /// timeout.
    /// </summary>
    public void SnapshotSent(Progress peer, bool ok)
    {
        if (peer.State != ReplicationState.Snapshot) return;
        LogIndex held = ok && state.Log.Base > peer.Match ? state.Log.Base : peer.Match;
        peer.Probe(held.Next);
        if (ok) Send(peer);
        else peer.SentAlone(bytes: 0, state.Now);
    }

    private void SendProbe(Progress peer)
    {
        if (peer.AwaitsReply) return;
        bool hasMore = peer.Next <= state.Log.Last;
        if (hasMore && !IsInMemory(peer.Next))
        {
            SendFromDisk(peer);
            return;
        }

        LogEntry[]? entries = hasMore ? PrepareBatch(peer.Next) : null;
        SendAppend(peer, entries, loadCount: 0);
        peer.SentAlone(entries is null ? 0 : _batchBytes, state.Now);
    }

    /// <summary>Sends entries from disk. One message at a time: the shell may shorten it, and only the reply tells where.</summary>
    private void SendFromDisk(Progress peer)
    {
        if (peer.Next.Previous < state.Log.Base)
        {
            peer.AwaitSnapshot();
            state.Effects.SnapshotsNeeded.Add(peer.Id);
            return;
        }

        LogIndex through = state.Log.LastOnDiskOnly;
        if (through > state.DurableIndex) through = state.DurableIndex;
        long count = Math.Min(LoadEntries, through - peer.Next.Previous);
        if (count <= 0) return; // Applied, but not durable on this disk yet: sent once it is.
        SendAppend(peer, null, (int)count);
        peer.SentAlone(bytes: 0, state.Now);
    }

    private bool IsInMemory(LogIndex index) => index > state.Log.LastOnDiskOnly;

    /// <summary>
    /// Returns the entries from an index on, and sets <c>_batchBytes</c> to their size: at least one entry, and more up to the byte limit
    /// of a message. The array never changes.
    /// </summary>
    private LogEntry[] PrepareBatch(LogIndex from)
    {
        if (_batch is not null && _batch[0].Index == from) return _batch;
        long bytes = 0;
        int count = 0;
        for (LogIndex index = from; index <= state.Log.Last; index = index.Next)
        {
            bytes += state.Log.Unapplied(index).Payload.Length;
            if (count > 0 && bytes > state.Options.MessageBytes) break;
            count++;
        }

        _batch = new LogEntry[count];
        _batchBytes = 0;
        for (int i = 0; i < count; i++)
        {
            _batch[i] = state.Log.Unapplied(from + i);
            _batchBytes += _batch[i].Payload.Length;
        }

        return _batch;
    }

    private void SendAppend(Progress peer, LogEntry[]? entries, int loadCount)
    {
        LogIndex previous = peer.Next.Previous;
        LogIndex last = previous + (entries?.Length ?? loadCount);
        peer.SentCommit = last < state.CommitIndex ? last : state.CommitIndex;
        peer.SleepRequest = 0;
        state.Effects.Messages.Add(new RaftMessage
        {
            Kind = MessageKind.Append,
            Flags = peer.IsInvited ? MessageFlags.MayVote : MessageFlags.None,
            From = state.Self,
            To = peer.Id,
            Term = state.Term,
            Index = previous,
            LogTerm = state.Log.TermAt(previous),
            Commit = state.CommitIndex,
            Hint = peer.IsInvited ? peer.Life : LogIndex.Zero,
            Round = rounds.Latest,
            Entries = entries,
            LoadFrom = loadCount > 0 ? peer.Next : LogIndex.Zero,
            LoadCount = loadCount,
        });
    }
}
