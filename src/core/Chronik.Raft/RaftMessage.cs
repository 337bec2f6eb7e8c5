using Chronik.Model;

namespace Chronik.Raft;

internal enum MessageKind : byte
{
    PreVote = 1, // Asks whether the receiver would vote for the sender. Changes nothing there (thesis, 9.6).
    PreVoteReply = 2,
    Vote = 3, // Asks for a vote (Raft paper, 5.2).
    VoteReply = 4, // A granted vote only leaves once it is durable.
    Append = 5, // Sends entries after a position, or asks whether the receiver has that position (Raft paper, 5.3).
    AppendReply = 6, // The acknowledged entries are durable.
    Heartbeat = 7, // Shows that the leader is alive, and how far entries are committed.
    HeartbeatReply = 8, // Not sent for a heartbeat of round 0.
    TimeoutNow = 9, // Tells the receiver to start an election now (thesis, 3.10).
    ReadIndex = 10, // A follower asks how far a linearizable read must wait (thesis, 6.4).
    ReadIndexReply = 11,
}

[Flags]
internal enum MessageFlags : byte
{
    None = 0,
    Rejected = 1,
    Recovering = 2, // In a reply: the sender has lost data, so its acknowledgement does not count.
    MayVote = 4, // From a leader: the receiver has recovered.
    Transfer = 16, // In a vote request: the leader itself has asked for this election.
    Sleep = 32, // In a heartbeat: asks the receiver to sleep if it has the leader's log. In the answer: the receiver sleeps.
}

/// <summary>
/// A message from one member of a group to another. The kind decides which fields have a meaning; the others are zero. Messages may be
/// lost, delayed, duplicated and reordered.
/// </summary>
internal readonly record struct RaftMessage
{
    public required MessageKind Kind { get; init; }

    public MessageFlags Flags { get; init; }

    public required NodeId From { get; init; }

    public required NodeId To { get; init; }

    /// <summary>The sender's term. In pre-votes and their grants, the term that would begin.</summary>
    public required Term Term { get; init; }

    /// <summary>
    /// Votes: the candidate's last entry. Append: the entry before the first one sent. AppendReply: the last entry that is known to equal
    /// the leader's, or the <see cref="Index"/> of the refused message. HeartbeatReply: the last entry that is known to equal the leader's.
    /// Heartbeat with <see cref="MessageFlags.Sleep"/>: the leader's last entry. ReadIndexReply: the entry that must be applied before the
    /// read.
    /// </summary>
    public LogIndex Index { get; init; }

    /// <summary>The term of the entry at <see cref="Index"/>; in a refusal, of the entry at <see cref="Hint"/>.</summary>
    public Term LogTerm { get; init; }

    /// <summary>
    /// Append and Heartbeat: how far the receiver's log is committed, as far as the leader knows. With
    /// <see cref="MessageFlags.Recovering"/>: the number of the sender's life (<see cref="RaftRestart.Life"/>).
    /// </summary>
    public LogIndex Commit { get; init; }

    /// <summary>AppendReply: the log end offset after the sender's last entry.</summary>
    public KafkaOffset NextOffset { get; init; }

    /// <summary>
    /// Append and Heartbeat: the leader's latest round of contact; 0 in a heartbeat that needs no answer. ReadIndex: the follower's number
    /// for its request. Votes: the candidate's tick; 0 if it is unknown. Replies repeat the number.
    /// </summary>
    public ulong Round { get; init; }

    /// <summary>
    /// In the refusal of an append: the last position at which the two logs can agree, as far as the follower knows. With
    /// <see cref="MessageFlags.MayVote"/>: the life of the receiver that may vote.
    /// </summary>
    public LogIndex Hint { get; init; }

    /// <summary>Append: the entries, or null. The list never changes. Retain the payloads that are needed after the call.</summary>
    public IReadOnlyList<LogEntry>? Entries { get; init; }

    /// <summary>
    /// Append with a <see cref="LoadCount"/> above 0: the first entry to send, always <see cref="Index"/> + 1. The core no longer holds
    /// these entries. Before the shell sends the message, it reads them from disk into <see cref="Entries"/>; it may send fewer, but at
    /// least one. They are durable on this node.
    /// </summary>
    public LogIndex LoadFrom { get; init; }

    /// <summary>How many entries to read from <see cref="LoadFrom"/> on; 0 in every message that is sent.</summary>
    public int LoadCount { get; init; }

    public bool Has(MessageFlags flag) => (Flags & flag) != 0;
}
