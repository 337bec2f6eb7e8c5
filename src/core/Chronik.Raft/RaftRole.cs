namespace Chronik.Raft;

/// <summary>The roles of a member (Raft paper, section 5.1).</summary>
internal enum RaftRole : byte
{
    Follower = 0, // Follows a leader, or waits for one.
    Candidate = 1, // Has started an election.
    Leader = 2, // Leads, and accepts proposals.
    PreCandidate = 3, // Asks whether it would be elected, before it begins a term (thesis, 9.6).
}
