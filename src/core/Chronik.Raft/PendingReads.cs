using Chronik.Model;

namespace Chronik.Raft;

/// <summary>Reads that wait until a majority has answered a heartbeat round that began after them (thesis, 6.4).</summary>
/// <remarks>
/// <code>
///   reader --> follower --ReadIndex--> leader --Heartbeat(round)--> majority
///                 |                      |&lt;---HeartbeatReply(round)---|
///   granted &lt;-----|&lt;--ReadIndexReply-----|   the commit index of when the request came
/// </code>
/// </remarks>
internal sealed class PendingReads(RaftState state)
{
    private readonly List<PendingRead> _reads = []; // In the order of their rounds.

    public bool Any => _reads.Count > 0;

    /// <summary>
    /// Queues a read. Until the first commit of its term, a leader does not know the commit index. A read that comes so early has index and
    /// round 0 until <c>Begin</c> sets them.
    /// </summary>
    /// <returns>True if the next round must begin now.</returns>
    public bool Add(NodeId from, ulong id, ulong nextRound)
    {
        state.WorkedAt = state.Now;
        if (!state.HasCommittedInTerm)
        {
            _reads.Add(new PendingRead(from, id, LogIndex.Zero, 0));
            return false;
        }

        PendingRead read = new(from, id, state.CommitIndex, nextRound);
        if (state.Has(PlantedFault.ReadWithoutRound))
        {
            Grant(read);
            return false;
        }

        _reads.Add(read);
        return _reads.Count == 1; // Otherwise a round is under way, and the next one follows it.
    }

    /// <summary>Called when the first entry of the term is committed: the reads that waited for it begin now.</summary>
    /// <returns>True if there are any, so that the next round must begin.</returns>
    public bool Begin(ulong nextRound)
    {
        for (int i = 0; i < _reads.Count; i++) _reads[i] = _reads[i] with { Index = state.CommitIndex, Round = nextRound };
        return _reads.Count > 0;
    }

    /// <summary>Answers the reads of a round that a majority has answered.</summary>
    /// <returns>True if other reads wait for a round that has not begun.</returns>
    public bool Release(ulong confirmed, ulong latest)
    {
        if (_reads.Count == 0) return false;
        int released = 0;
        while (released < _reads.Count && _reads[released].IsConfirmedBy(confirmed))
        {
            Grant(_reads[released]);
            released++;
        }

        if (released == 0) return false;
        _reads.RemoveRange(0, released);
        return _reads.Count > 0 && _reads[0].Round > latest;
    }

    public void RefuseAll()
    {
        foreach (PendingRead read in _reads)
        {
            if (read.From == state.Self) state.Effects.ReadsRefused.Add(read.Id);
            else Reply(read.From, read.Id, LogIndex.Zero, granted: false);
        }

        _reads.Clear();
    }

    public void Refuse(in RaftMessage request) => Reply(request.From, request.Round, LogIndex.Zero, granted: false);

    private void Grant(in PendingRead read)
    {
        if (read.From == state.Self) state.Effects.ReadsGranted.Add(new ReadGrant(read.Id, read.Index));
        else Reply(read.From, read.Id, read.Index, granted: true);
    }

    private void Reply(NodeId to, ulong requestId, LogIndex index, bool granted) => state.Effects.Messages.Add(new RaftMessage
    {
        Kind = MessageKind.ReadIndexReply,
        Flags = granted ? MessageFlags.None : MessageFlags.Rejected,
        From = state.Self,
        To = to,
        Term = state.Term,
        Index = index,
        Round = requestId,
    });

    private readonly record struct PendingRead(NodeId From, ulong Id, LogIndex Index, ulong Round)
    {
        public bool HasBegun => Index > LogIndex.Zero;

        public bool IsConfirmedBy(ulong round) => HasBegun && Round <= round;
    }
}
