using System.Collections.Immutable;
using Chronik.Model;

namespace Chronik.Broker.Partitions;

/// <summary>
/// Schedules when a damaged replica may be dropped: each voter of a group has its own turns by the wall clock. Without turns, two damaged
/// replicas that each see all others in sync could be dropped together. Each turn is followed by a pause of six times the lag limit, within
/// which the leader notices the missing replica and the others learn of it. This works while clocks differ by less than about two thirds of
/// the pause.
/// </summary>
internal static class RepairSchedule
{
    private const int TurnLengthsPerVoter = 4; // One for the voter's turn, and three for the pause after it.

    /// <summary>
    /// Returns the length of a turn: long enough for a leader to transfer its leadership, and for the next leader to know the in-sync
    /// replicas.
    /// </summary>
    public static TimeSpan Length(TimeSpan lagMax) => TimeSpan.FromMilliseconds(2 * Math.Max(1, (long)lagMax.TotalMilliseconds));

    /// <summary>Returns the time until a voter's next turn; zero during the turn and for nodes without a vote.</summary>
    /// <param name="nowMs">Milliseconds since 1970.</param>
    /// <param name="lagMax">A replica without the whole log for longer than this is out of sync.</param>
    public static TimeSpan TimeUntilTurn(long nowMs, ImmutableArray<NodeId> voters, NodeId self, TimeSpan lagMax)
    {
        if (!voters.Contains(self)) return TimeSpan.Zero;
        long turnMs = (long)Length(lagMax).TotalMilliseconds;
        // The voters take their turns in the order of their ids, in a cycle that repeats.
        long ownTurnStartMs = voters.Count(node => node.Value < self.Value) * TurnLengthsPerVoter * turnMs;
        long cycleMs = voters.Length * TurnLengthsPerVoter * turnMs;
        long sinceOwnTurnMs = (nowMs - ownTurnStartMs) % cycleMs;
        return sinceOwnTurnMs < turnMs ? TimeSpan.Zero : TimeSpan.FromMilliseconds(cycleMs - sinceOwnTurnMs);
    }
}
