using System.Collections.Immutable;
using Chronik.Model;

namespace Chronik.Raft;

/// <summary>
/// Computes votes, acknowledgements and contact of a majority; in the joint configuration, of both majorities (Raft paper, section 6).
/// </summary>
internal sealed class Quorum
{
    private readonly Majority _voters;
    private readonly Majority? _outgoing;

    /// <param name="countsAnybody">A planted fault: learners and members that lost their disk count, too.</param>
    public Quorum(Membership membership, Func<NodeId, Progress> progressOf, bool countsAnybody = false)
    {
        ImmutableArray<NodeId> countedLearners = countsAnybody ? membership.Learners : [];
        _voters = new Majority(membership.Voters, countedLearners, progressOf, countsAnybody);
        if (membership.IsJoint) _outgoing = new Majority(membership.Outgoing, countedLearners, progressOf, countsAnybody);
    }

    public bool IsElected => _voters.IsDecided(vote: true) && (_outgoing is null || _outgoing.IsDecided(vote: true));

    /// <summary>True if so many voters refused or are unreachable that the remaining votes cannot elect the candidate.</summary>
    public bool CannotBeElected => _voters.IsDecided(vote: false) || (_outgoing is not null && _outgoing.IsDecided(vote: false));

    public bool IsReachable => _voters.IsReachable && (_outgoing is null || _outgoing.IsReachable);

    /// <summary>The highest entry that is durable on a majority (Raft paper, figure 2, "Rules for Servers, Leaders").</summary>
    public LogIndex Match => _outgoing is null ? _voters.Match() : Min(_voters.Match(), _outgoing.Match());

    /// <summary>The latest round that a majority has answered.</summary>
    public ulong Round => _outgoing is null ? _voters.Round() : Math.Min(_voters.Round(), _outgoing.Round());

    private static LogIndex Min(LogIndex a, LogIndex b) => a < b ? a : b;

    private sealed class Majority
    {
        private readonly Progress[] _members;
        private readonly ulong[] _sorted;
        private readonly int _voters;
        private readonly int _needed;
        private readonly bool _countsAnybody;

        public Majority(
            ImmutableArray<NodeId> voters, ImmutableArray<NodeId> countedLearners, Func<NodeId, Progress> progressOf, bool countsAnybody)
        {
            _voters = voters.Length;
            _needed = (_voters / 2) + 1;
            _members = new Progress[_voters + countedLearners.Length];
            for (int i = 0; i < _members.Length; i++) _members[i] = progressOf(i < _voters ? voters[i] : countedLearners[i - _voters]);
            _sorted = new ulong[_members.Length];
            _countsAnybody = countsAnybody;
        }

        public bool IsReachable
        {
            get
            {
                int reached = 0;
                for (int i = 0; i < _voters; i++) reached += _members[i].IsLost ? 0 : 1;
                return reached >= _needed;
            }
        }

        /// <summary>True if enough members voted so: a majority in favour, or so many against that no majority is left.</summary>
        public bool IsDecided(bool vote)
        {
            int votes = 0;
            for (int i = 0; i < _voters; i++) votes += HasVoted(_members[i], vote) ? 1 : 0;
            return votes >= (vote ? _needed : _voters - _needed + 1);
        }

        /// <summary>An unreachable node counts as a refusal, so that a candidate does not wait for it.</summary>
        private static bool HasVoted(Progress member, bool vote) => member.Vote == vote || (!vote && member.Vote is null && member.IsLost);

        public LogIndex Match()
        {
            for (int i = 0; i < _members.Length; i++) _sorted[i] = Counts(_members[i]) ? (ulong)_members[i].Match.Value : 0;
            return new LogIndex((long)HighestOfMajority());
        }

        public ulong Round()
        {
            for (int i = 0; i < _members.Length; i++) _sorted[i] = Counts(_members[i]) ? _members[i].Round : 0;
            return HighestOfMajority();
        }

        private bool Counts(Progress member) => !member.IsRecovering || _countsAnybody;

        /// <summary>The highest value that a majority has reached. The caller has put each member's value into <c>_sorted</c>.</summary>
        private ulong HighestOfMajority()
        {
            Array.Sort(_sorted);
            return _sorted[^_needed];
        }
    }
}
