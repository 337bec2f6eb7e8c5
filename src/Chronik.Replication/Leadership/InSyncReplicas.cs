using System.Collections.Immutable;
using Chronik.Model;

namespace Chronik.Replication;

/// <summary>
/// Which voters are in sync, by Kafka's rule. A follower joins when it holds everything that the leader's log had a moment ago. It leaves
/// when it has not held the whole log for replica.lag.time.max.ms, whether its node is slow, unreachable or dead. A member that lost its
/// disk must recover first. An object serves one leader, and learns the time only from <see cref="Check"/>.
/// </summary>
/// <param name="maxLag">How long a replica may lag (replica.lag.time.max.ms).</param>
/// <param name="interval">The usual time between two looks.</param>
internal sealed class InSyncReplicas(NodeId self, TimeProvider time, TimeSpan maxLag, TimeSpan interval)
{
    /// <summary>Looks per permitted lag: the set is out of date by at most this part of the lag.</summary>
    public const int LooksPerLag = 20;

    private const long Never = long.MinValue;

    private readonly TimeSpan _pause = maxLag / 2 > 3 * interval ? maxLag / 2 : 3 * interval;

    private readonly Dictionary<NodeId, Follower> _followers = [];
    private long _lookedAt = Never;
    private LogIndex _lookedEnd; // Where the log ended at the previous look.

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
        _lookedAt = Never;
        Current = members.Contains(self) ? members : [self, .. members];
    }

    /// <summary>Updates the set; true if it has changed.</summary>
    public bool Check(long at, LogIndex end, ImmutableArray<NodeId> voters, IReadOnlyList<FollowerMatch> matches)
    {
        Excuse(at);
        for (int i = 0; i < matches.Count; i++) Update(matches[i], at, end);
        if (_followers.Count > matches.Count) ForgetAllBut(matches);
        _lookedAt = at;
        _lookedEnd = end;
        ImmutableArray<NodeId> before = Current;
        Current = [.. voters.Where(node => node == self || _followers.TryGetValue(node, out Follower? known) && known.IsInSync)];
        if (!Current.Contains(self)) Current = [self, .. Current];
        return !Current.AsSpan().SequenceEqual(before.AsSpan());
    }

    private void ForgetAllBut(IReadOnlyList<FollowerMatch> matches)
    {
        foreach (NodeId gone in _followers.Keys.Except(matches.Select(match => match.Node)).ToList()) _followers.Remove(gone);
    }

    /// <summary>A long gap between two looks is no lag: the group slept, or this process stood still and heard no follower.</summary>
    private void Excuse(long at)
    {
        if (_lookedAt == Never || time.GetElapsedTime(_lookedAt, at) <= _pause) return;
        foreach (Follower follower in _followers.Values)
        {
            if (follower.CaughtUpAt != Never) follower.CaughtUpAt += at - _lookedAt;
            follower.MarkedAt += at - _lookedAt;
        }

        _lookedAt = at;
    }

    private void Update(in FollowerMatch match, long at, LogIndex end)
    {
        if (!_followers.TryGetValue(match.Node, out Follower? follower))
        {
            bool isMember = Current.Contains(match.Node);
            long caughtUpAt = isMember ? match.LostSince ?? at : Never;
            _followers.Add(match.Node, follower = new Follower { IsInSync = isMember, CaughtUpAt = caughtUpAt });
            follower.Mark(at, end);
        }

        if (match.IsRecovering)
        {
            follower.IsInSync = false;
            follower.CaughtUpAt = Never;
            follower.Mark(at, end);
            return;
        }

        if (match.LostSince is { } lostAt && follower.CaughtUpAt > lostAt) follower.CaughtUpAt = lostAt; // Excuse() moved it too far.
        bool follows = match.LostSince is null; // A lost replica does not follow, even if it holds everything.
        if (follows && HadAllAt(match.Match, follower, at, end) is { } hadAllAt)
        {
            follower.CaughtUpAt = Math.Max(follower.CaughtUpAt, hadAllAt);
            follower.Mark(at, end);
        }

        follower.IsInSync = follower.CaughtUpAt != Never
            && (follower.IsInSync ? time.GetElapsedTime(follower.CaughtUpAt, at) <= maxLag : follower.CaughtUpAt >= _lookedAt);
    }

    /// <summary>When the follower last held the whole log of that moment. Holding the end of an earlier look is enough.</summary>
    private long? HadAllAt(LogIndex match, Follower follower, long at, LogIndex end)
    {
        if (match >= end) return at;
        if (_lookedAt != Never && match >= _lookedEnd) return _lookedAt;
        return match >= follower.MarkedEnd ? follower.MarkedAt : null;
    }

    private sealed class Follower
    {
        public bool IsInSync { get; set; }

        public long CaughtUpAt { get; set; }

        public long MarkedAt { get; set; }

        public LogIndex MarkedEnd { get; private set; }

        public void Mark(long at, LogIndex end)
        {
            MarkedAt = at;
            MarkedEnd = end;
        }
    }
}

/// <param name="Match">The last entry that is known to be durable there.</param>
/// <param name="LostSince">Since when its node is unreachable, as a timestamp of the leader's clock; null if it is reachable.</param>
/// <param name="IsRecovering">True if it lost its disk and has no vote yet.</param>
internal readonly record struct FollowerMatch(NodeId Node, LogIndex Match, long? LostSince, bool IsRecovering);
