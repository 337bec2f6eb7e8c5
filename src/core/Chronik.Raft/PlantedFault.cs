namespace Chronik.Raft;

/// <summary>Rules that a test switches off, to show that the simulator notices. Never set outside of tests.</summary>
[Flags]
internal enum PlantedFault
{
    None = 0,
    AcknowledgeBeforeFsync = 1, // A follower acknowledges entries before its own fsync.
    CommitOldTerms = 1 << 1, // A leader commits entries of older terms by counting (Raft paper, figure 8).
    SkipTruncation = 1 << 2, // A follower keeps entries that conflict with the leader's log.
    LeaderCountsUnsynced = 1 << 3, // A leader counts itself before its own fsync.
    VoteForAnyLog = 1 << 4, // A candidate gets votes although its log lacks entries (Raft paper, 5.4.1).
    ReadWithoutRound = 1 << 5, // A leader grants reads without asking whether it still leads.
    DirectMembership = 1 << 6, // Voters are replaced in one step, without the joint configuration.
    RecoveringVotes = 1 << 7, // A member that lost its votes votes at once.
    CountAnybody = 1 << 8, // Acknowledgements of learners and of recovering members count.
    HalfLoyal = 1 << 9, // A follower may elect another leader after half an election timeout, while the old leader's lease is still valid.
}
