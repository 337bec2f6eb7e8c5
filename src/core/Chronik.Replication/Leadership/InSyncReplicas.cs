using System.Collections.Immutable;
using Chronik.Model;

namespace Chronik.Replication;

/// <summary>
/// Which voters are in sync, by Kafka's rule. A follower joins when it holds everything that the leader's log had a moment ago. It leaves
/// when it has not held the whole log for replica.lag.time.max.ms, whether its node is slow, unreachable or dead. A member that lost its
/// disk must recover first. An object serves one leader, and learns the time only from <see cref="Check"/>.
/// </summary>
/// <param name="maxLag">How long a replica may lag (replica.lag.time.max.ms).</param>
/// <param name="interval">The usual time between two checks.</param>
internal sealed class InSyncReplicas(NodeId self, TimeProvider time, TimeSpan maxLag, TimeSpan interval)
{
    /// <summary>Checks per permitted lag: the set is out of date by at most this part of the lag.</summary>
    public const int ChecksPerLag = 20;

    private const long Never = long.MinValue;

    // A gap between two checks is a pause of the leader if it exceeds both half the permitted lag and 3 usual intervals.
    private readonly TimeSpan _pauseThreshold = maxLag / 2 > 3 * interval ? maxLag / 2 : 3 * interval;

    private readonly Dictionary<NodeId, Follower> _followers = [];
    private long _checkedAt = Never;
    private LogIndex _checkedEnd; // Where the log ended at the previous check.

    /// <summary>Includes the leader; in the order of the voters.</summary>
    public ImmutableArray<NodeId> Current { get; private set; } = [self];

    /// <summary>When a voter last held the whole log, as a timestamp of the clock; null if it never did.</summary>
    public long? CaughtUpAt(NodeId node) =>
        _followers.TryGetValue(node, out Follower? follower) && follower.CaughtUpAt != Never ? follower.CaughtUpAt : null;

    /// <summary>
    /// Begins a term with these replicas in sync. Each has the permitted lag to show that it still follows. For a replica whose node is
    /// lost, that time began with the loss, so that frequent changes of leadership do not keep it in the set.
    /// </summary>
    public void Begin(ImmutableArray<NodeId> members)
    {
        _followers.Clear();
        _checkedAt = Never;
        Current = members.Contains(self) ? members : [self, .. members];
    }

    /// <summary>Updates the set; true if it has changed.</summary>
    public bool Check(long at, LogIndex end, ImmutableArray<NodeId> voters, ReadOnlySpan<FollowerMatch> matches)
    {
        DiscountPause(at);
        foreach (FollowerMatch match in matches) Update(match, at, end);
        if (_followers.Count > matches.Length) ForgetAllBut([.. matches]);
        _checkedAt = at;
        _checkedEnd = end;

        // Thousands of partitions check every second, so an unchanged set allocates nothing.
        Span<NodeId> inSync = stackalloc NodeId[voters.Length + 1];
        int count = 0;
        if (!voters.Contains(self)) inSync[count++] = self;
        foreach (NodeId node in voters)
        {
            if (node == self || IsInSync(node)) inSync[count++] = node;
        }

        if (inSync[..count].SequenceEqual(Current.AsSpan())) return false;
        Current = [.. inSync[..count]];
        return true;
    }

    private bool IsInSync(NodeId node) => _followers.TryGetValue(node, out Follower? follower) && follower.IsInSync;

    private void ForgetAllBut(IReadOnlyList<FollowerMatch> matches)
    {
        foreach (NodeId gone in _followers.Keys.Except(matches.Select(match => match.Node)).ToList()) _followers.Remove(gone);
    }

    /// <summary>A long gap between two checks is no lag: the group slept, or this process stood still and heard no follower.</summary>
    private void DiscountPause(long at)
    {
        if (_checkedAt == Never || time.GetElapsedTime(_checkedAt, at) <= _pauseThreshold) return;
        foreach (Follower follower in _followers.Values)
        {
            if (follower.CaughtUpAt != Never) follower.CaughtUpAt += at - _checkedAt;
            follower.GoalSetAt += at - _checkedAt;
        }

        _checkedAt = at;
    }

    private void Update(in FollowerMatch match, long at, LogIndex end)
    {
        if (!_followers.TryGetValue(match.Node, out Follower? follower))
        {
            bool startsInSync = Current.Contains(match.Node);
            long caughtUpAt = startsInSync ? match.LostSince ?? at : Never;
            follower = new Follower { IsInSync = startsInSync, CaughtUpAt = caughtUpAt };
            _followers.Add(match.Node, follower);
            follower.SetGoal(at, end);
        }

        if (match.IsRecovering)
        {
            follower.IsInSync = false;
            follower.CaughtUpAt = Never;
            follower.SetGoal(at, end);
            return;
        }

        // DiscountPause may have moved CaughtUpAt past the moment when the node was lost.
        if (match.LostSince is { } lostAt && follower.CaughtUpAt > lostAt) follower.CaughtUpAt = lostAt;
        bool follows = match.LostSince is null; // A lost replica does not follow, even if it holds everything.
        if (follows && HadAllAt(match.Match, follower, at, end) is { } hadAllAt)
        {
            follower.CaughtUpAt = Math.Max(follower.CaughtUpAt, hadAllAt);
            follower.SetGoal(at, end);
        }

        // A follower stays in the set while its lag is permitted. To join, it must have been caught up at the previous check or later.
        if (follower.CaughtUpAt == Never) follower.IsInSync = false;
        else if (follower.IsInSync) follower.IsInSync = time.GetElapsedTime(follower.CaughtUpAt, at) <= maxLag;
        else follower.IsInSync = follower.CaughtUpAt >= _checkedAt;
    }

    /// <summary>When the follower last held the whole log of that moment. Holding the end of an earlier check is enough.</summary>
    private long? HadAllAt(LogIndex match, Follower follower, long at, LogIndex end)
    {
        if (match >= end) return at;
        if (_checkedAt != Never && match >= _checkedEnd) return _checkedAt;
        return match >= follower.GoalEnd ? follower.GoalSetAt : null;
    }

    private sealed class Follower
    {
        public bool IsInSync { get; set; }

        public long CaughtUpAt { get; set; }

        public long GoalSetAt { get; set; }

        public LogIndex GoalEnd { get; private set; }

        /// <summary>Sets the follower's next goal: once it holds this end of the log, it counts as caught up at this time.</summary>
        public void SetGoal(long at, LogIndex end)
        {
            GoalSetAt = at;
            GoalEnd = end;
        }
    }
}

/// <param name="Match">The last entry that is known to be durable there.</param>
/// <param name="LostSince">Since when its node is unreachable, as a timestamp of the leader's clock; null if it is reachable.</param>
/// <param name="IsRecovering">True if it lost its disk and has no vote yet.</param>
internal readonly record struct FollowerMatch(NodeId Node, LogIndex Match, long? LostSince, bool IsRecovering);
