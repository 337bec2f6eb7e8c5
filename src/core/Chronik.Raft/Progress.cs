using Chronik.Model;

namespace Chronik.Raft;

/// <summary>A member's knowledge of another one: its vote in an election, and its log while this member leads.</summary>
/// <remarks>
/// <code>
///            refused, lost, stalled                   entries below FirstIndex needed
///   Replicate -----------------------> Probe ------------------------------------------> Snapshot
///       ^                              |   ^                                                |
///       |--- acknowledged -------------|   |------ sent, failed, lost ---------------------|
/// </code>
/// Invariant: Match &lt; Next.
/// </remarks>
internal sealed class Progress(NodeId id)
{
    private const int MaxTimeoutDoublings = 2;

    private Inflight[] _inflight = []; // A ring of unanswered appends. Its length is a power of two, so a mask wraps an index.
    private int _head;
    private long _inflightBytes;
    private int _resendCount; // Resends in a row without an answer. Each one doubles the timeout.
    private ulong _timedRound; // The round whose answer is timed; 0 if there is none.
    private long _timedFrom;

    public NodeId Id { get; } = id;

    /// <summary>Its answer in the present election; null before it answers.</summary>
    public bool? Vote { get; set; }

    /// <summary>The last entry that is durable there. It only grows within a term, unless the member loses its data.</summary>
    public LogIndex Match { get; set; }

    public LogIndex Next { get; set; } = LogIndex.Zero.Next;

    public ReplicationState State { get; private set; }

    /// <summary>True until a probe, or entries that were read from disk, are answered. Nothing else is sent meanwhile.</summary>
    public bool AwaitsReply { get; private set; }

    /// <summary>Since when there was no progress, although messages are under way.</summary>
    public long WaitingSince { get; private set; }

    /// <summary>The latest heartbeat round that the peer has answered in this term.</summary>
    public ulong Round { get; set; }

    /// <summary>The latest round in which it said that it sleeps.</summary>
    public ulong SleepRound { get; set; }

    /// <summary>The round of the last message to it, if that was a request to sleep; otherwise 0.</summary>
    public ulong SleepRequest { get; set; }

    public bool HasAgreedToSleep => SleepRequest != 0 && SleepRound == SleepRequest;

    /// <summary>Ticks that it lately took to answer; 0 while unknown.</summary>
    public int RoundTrip { get; private set; }

    public long HeardAt { get; set; }

    public KafkaOffset NextOffset { get; set; } = KafkaOffset.Unknown;

    /// <summary>The last commit index that was sent to it.</summary>
    public LogIndex SentCommit { get; set; }

    /// <summary>True since <see cref="LostAt"/> if its node is unreachable.</summary>
    public bool IsLost { get; set; }

    public long LostAt { get; set; }

    /// <summary>True if it lost its disk: its acknowledgements do not count.</summary>
    public bool IsRecovering { get; set; }

    /// <summary>Not an index: a unique number that the peer chose after it lost its disk (<see cref="RaftRestart.Life"/>).</summary>
    public LogIndex Life { get; set; }

    /// <summary>The other voters must have answered this round or a later one before it may vote again.</summary>
    public ulong RecoveryRound { get; set; }

    /// <summary>The last entry that may have been committed with the peer's help before the peer lost its disk.</summary>
    public LogIndex RecoveryMark { get; set; }

    /// <summary>True while every message invites the peer, that is, tells it that it may vote again.</summary>
    public bool IsInvited { get; set; }

    /// <summary>The round in which the invitation began, or 0. A member that answers has recovered, or lost its disk again.</summary>
    public ulong InvitedRound { get; set; }

    public int InflightCount { get; private set; }

    public bool IsIdle => InflightCount == 0 && !AwaitsReply;

    /// <summary>Called when a term of leadership begins, or when the peer joins the group.</summary>
    public void Restart(LogIndex next, long now)
    {
        Match = LogIndex.Zero;
        StopTiming();
        Round = 0;
        SleepRound = 0;
        SleepRequest = 0;
        HeardAt = now;
        SentCommit = LogIndex.Zero;
        NextOffset = KafkaOffset.Unknown;
        IsRecovering = false;
        RecoveryRound = 0;
        RecoveryMark = LogIndex.Zero;
        IsInvited = false;
        InvitedRound = 0;
        Probe(next);
    }

    /// <summary>Starts to measure the round trip, unless a measurement is under way.</summary>
    public void StartTiming(ulong round, long now)
    {
        if (_timedRound != 0) return;
        _timedRound = round;
        _timedFrom = now;
    }

    public void OnRoundAnswered(ulong round, long now)
    {
        if (_timedRound == 0 || round < _timedRound) return;
        if (round == _timedRound) SetRoundTrip(now - _timedFrom);
        StopTiming();
    }

    public void SetRoundTrip(long ticks) => RoundTrip = (int)Math.Clamp(ticks, 0, int.MaxValue);

    /// <summary>The group slept, or a term begins: the pending answer tells nothing about the round trip.</summary>
    public void StopTiming() => _timedRound = 0;

    public void Probe(LogIndex next)
    {
        State = ReplicationState.Probe;
        Next = next;
        ClearInflight();
    }

    public void Replicate()
    {
        State = ReplicationState.Replicate;
        Next = Match.Next;
        ClearInflight();
    }

    public void AwaitSnapshot()
    {
        State = ReplicationState.Snapshot;
        ClearInflight();
    }

    public bool HasRoom(int messages, long bytes) => InflightCount < messages && (InflightCount == 0 || _inflightBytes < bytes);

    /// <summary>Notes that entries up to <paramref name="last"/> were sent. More may follow at once.</summary>
    public void Sent(LogIndex last, long bytes, long now)
    {
        if (InflightCount == _inflight.Length) Grow();
        if (InflightCount == 0) WaitingSince = now;
        _inflight[(_head + InflightCount++) & (_inflight.Length - 1)] = new Inflight(last, bytes);
        _inflightBytes += bytes;
        Next = last.Next;
    }

    /// <summary>Notes a message that must be answered before the next one.</summary>
    public void SentAlone(long bytes, long now)
    {
        AwaitsReply = true;
        WaitingSince = now;
        _inflightBytes = bytes;
    }

    /// <summary>
    /// True if messages under way count as lost. Large or repeated ones get more time, because duplicates delay each other.
    /// </summary>
    /// <param name="timeout">Ticks to wait for up to <paramref name="window"/> bytes.</param>
    /// <param name="window">For each further window of bytes, the wait is as long again.</param>
    public bool IsOverdue(int timeout, int window, long now)
    {
        if (IsIdle) return false;
        long windows = 1 + (_inflightBytes / window);
        long allowedTicks = (timeout * windows) << _resendCount;
        return now - WaitingSince >= allowedTicks;
    }

    /// <summary>Goes back to the entry after <see cref="Match"/>, so that the caller sends from there again.</summary>
    public void RewindToMatch()
    {
        int resent = Math.Min(_resendCount + 1, MaxTimeoutDoublings);
        Probe(Match.Next);
        _resendCount = resent; // Probe has reset the count.
    }

    /// <returns>True if it had not acknowledged that much before.</returns>
    public bool Acknowledge(LogIndex match, long now)
    {
        if (match <= Match) return false;
        Match = match;
        WaitingSince = now;
        _resendCount = 0;
        if (match >= Next)
        {
            Next = match.Next;
            if (AwaitsReply) _inflightBytes = 0;
            AwaitsReply = false;
        }

        while (InflightCount > 0 && _inflight[_head].Last <= match)
        {
            _inflightBytes -= _inflight[_head].Bytes;
            _head = (_head + 1) & (_inflight.Length - 1);
            InflightCount--;
        }

        return true;
    }

    private void ClearInflight()
    {
        AwaitsReply = false;
        InflightCount = 0;
        _inflightBytes = 0;
        _resendCount = 0;
    }

    private void Grow()
    {
        Inflight[] grown = new Inflight[Math.Max(4, _inflight.Length * 2)];
        for (int i = 0; i < InflightCount; i++) grown[i] = _inflight[(_head + i) & (_inflight.Length - 1)];
        _inflight = grown;
        _head = 0;
    }

    private readonly record struct Inflight(LogIndex Last, long Bytes);
}
