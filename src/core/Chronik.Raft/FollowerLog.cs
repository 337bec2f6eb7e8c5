using Chronik.Model;

namespace Chronik.Raft;

/// <summary>Makes a follower's log equal to the leader's (Raft paper, 5.3 and 7).</summary>
internal sealed class FollowerLog(RaftState state, Members members, Replies replies, Quiescence quiescence)
{
    private LogIndex _agreed;
    private Term _agreedTerm;

    /// <summary>Up to this entry, the log is known to equal that of the present term's leader.</summary>
    private LogIndex Agreed
    {
        get => _agreedTerm == state.Term ? _agreed : LogIndex.Zero;
        set
        {
            _agreed = value;
            _agreedTerm = state.Term;
        }
    }

    /// <summary>Handles entries from the leader (Raft paper, figure 2, "AppendEntries").</summary>
    public void OnEntries(in RaftMessage message)
    {
        LogIndex previous = message.Index;
        if (previous <= state.CommitIndex) RequireCommitted(previous, message.LogTerm);
        bool agrees = previous <= state.CommitIndex || state.Log.Holds(previous, message.LogTerm);
        if (!agrees)
        {
            LogIndex last = state.Log.Last;
            LogIndex hint = state.Log.LastUpTo(previous < last ? previous : last, message.LogTerm);
            Term hintTerm = hint < state.Log.Base ? Term.Zero : state.Log.TermAt(hint);
            replies.Send(message, MessageKind.AppendReply, rejected: true, index: previous, logTerm: hintTerm, hint: hint);
            return;
        }

        IReadOnlyList<LogEntry> entries = message.Entries ?? [];
        AppendMissing(entries, previous);
        LogIndex match = previous + entries.Count;
        if (match < state.CommitIndex) match = state.CommitIndex; // Every leader holds all committed entries.
        if (match > state.Log.Last) match = state.Log.Last;
        if (match > Agreed) Agreed = match;
        state.Commit(message.Commit < match ? message.Commit : match);
        replies.Send(message, MessageKind.AppendReply, index: match);
    }

    public void OnHeartbeat(in RaftMessage message)
    {
        // This log may have lost entries that the leader has heard of. So only entries that were seen to agree with the leader's log are
        // committed.
        state.Commit(message.Commit < Agreed ? message.Commit : Agreed);
        bool sleeps = message.Has(MessageFlags.Sleep) && quiescence.TryFallAsleep(message);
        if (message.Round == 0) return; // It needs no answer.
        LogIndex held = Agreed > state.CommitIndex ? Agreed : state.CommitIndex;
        replies.Send(message, MessageKind.HeartbeatReply, index: held, sleeps: sleeps);
    }

    /// <summary>Removes the entries after a snapshot's last entry, if this log has another term at that index.</summary>
    public void PrepareForSnapshot(LogIndex index, Term term)
    {
        if (index <= state.CommitIndex || state.IsLeader || state.Log.Last <= index || state.Log.Holds(index, term)) return;
        if (TruncateFrom(index.Next)) members.FormQuorum();
    }

    /// <summary>
    /// Takes over a snapshot that has replaced the state machine (Raft paper, section 7). Later entries stay if the log holds the
    /// snapshot's last entry; otherwise the whole log is dropped.
    /// </summary>
    public void InstallSnapshot(LogIndex index, Term term, KafkaOffset next, Membership membership)
    {
        bool keepsLog = state.Log.Holds(index, term);
        Invariant.Require(keepsLog || !state.IsLeader);
        if (keepsLog)
        {
            state.Log.MarkApplied(index);
            state.Log.Compact(index);
        }
        else
        {
            if (state.Log.Last > index) state.Effects.TruncateFrom = index.Next;
            state.Writes.TruncateFrom(index.Next);
            state.Log.Reset(index, term, next);
            state.DurableIndex = index;
        }

        members.History.Install(index, membership, keepsLog);
        if (state.CommitIndex < index) state.CommitIndex = index;
        if (state.DurableIndex < index) state.DurableIndex = index;
        LogIndex agreed = Agreed < index ? index : Agreed; // Every leader holds all committed entries.
        Agreed = agreed > state.Log.Last ? state.Log.Last : agreed;
        members.FormQuorum();
    }

    /// <summary>
    /// Appends missing entries. From the first different entry on, the old ones are removed. Equal entries stay, because a late message may
    /// bring fewer entries than were acknowledged since (Raft paper, figure 2, "AppendEntries", 3 and 4).
    /// </summary>
    private void AppendMissing(IReadOnlyList<LogEntry> entries, LogIndex previous)
    {
        bool changesMembership = false;
        for (int i = 0; i < entries.Count; i++)
        {
            LogEntry entry = entries[i];
            Invariant.Require(entry.Index == previous + i + 1 && entry.Term <= state.Term);
            if (entry.Index <= state.CommitIndex)
            {
                RequireCommitted(entry.Index, entry.Term);
                continue;
            }

            if (entry.Index <= state.Log.Last)
            {
                if (state.Log.TermAt(entry.Index) == entry.Term) continue;
                if (state.Has(PlantedFault.SkipTruncation)) return;
                changesMembership |= TruncateFrom(entry.Index);
            }

            state.Log.Append(entry);
            state.Effects.Append.Add(entry);
            if (entry.Kind != EntryKind.Membership) continue;
            members.History.Add(entry.Index, Membership.Read(entry.Payload.Span));
            changesMembership = true;
        }

        if (changesMembership) members.FormQuorum();
    }

    /// <summary>
    /// Throws if the leader lacks an entry that is committed here. Then a majority has lost it, with its disks or with memory that was
    /// never synced, and this member's state belongs to another history.
    /// </summary>
    private void RequireCommitted(LogIndex index, Term term)
    {
        // The terms of entries before the log's base are forgotten, but cannot be higher than the base's term.
        bool isTermKnown = index >= state.Log.Base;
        Term committed = state.Log.TermAt(isTermKnown ? index : state.Log.Base);
        bool agrees = isTermKnown ? term == committed : term <= committed;
        if (agrees) return;
        throw new InvalidDataException($"committed entry {index} was lost by a majority: the leader has an entry of term {term} instead");
    }

    /// <returns>True if a membership was removed, too.</returns>
    private bool TruncateFrom(LogIndex index)
    {
        Invariant.Require(index > state.CommitIndex);
        state.Log.TruncateFrom(index);
        state.Writes.TruncateFrom(index);
        if (state.DurableIndex >= index) state.DurableIndex = index.Previous;
        if (_agreed >= index) _agreed = index.Previous;
        state.Effects.TruncateFrom = index;
        return members.History.TruncateFrom(index);
    }
}
