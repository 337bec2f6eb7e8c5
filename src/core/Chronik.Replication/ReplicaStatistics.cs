using System.Collections.Immutable;
using Chronik.Model;
using Chronik.Raft;

namespace Chronik.Replication;

/// <summary>
/// A replica's Raft indexes and its followers' lag. The replica writes them after each step, without a lock or an allocation; any thread
/// may read them.
/// </summary>
internal sealed class ReplicaStatistics
{
    private volatile FollowerStatistics[] _followers = [];
    private long _term;
    private long _commit;
    private long _applied;
    private long _end;

    public Term Term => new(Volatile.Read(ref _term));

    public LogIndex Commit => new(Volatile.Read(ref _commit));

    public LogIndex Applied => new(Volatile.Read(ref _applied));

    /// <summary>True from a report of damage until the replica ends, or the disk's errors have passed.</summary>
    public bool IsDamaged { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    /// <summary>As of the last check of retention; empty unless this replica leads.</summary>
    public RetentionHold[] Holds { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); } = [];

    /// <summary>How far each other member is behind, in records; empty unless this replica leads.</summary>
    public IReadOnlyList<FollowerLag> Followers
    {
        get
        {
            FollowerStatistics[] followers = _followers;
            if (followers.Length == 0) return [];
            long end = Volatile.Read(ref _end);
            FollowerLag[] lags = new FollowerLag[followers.Length];
            for (int i = 0; i < lags.Length; i++) lags[i] = new FollowerLag(followers[i].Node, followers[i].LagBehind(end));
            return lags;
        }
    }

    public long LagMax
    {
        get
        {
            long end = Volatile.Read(ref _end);
            long max = 0;
            foreach (FollowerStatistics follower in _followers) max = Math.Max(max, follower.LagBehind(end));
            return max;
        }
    }

    /// <summary>
    /// The end of a follower's log, as it last told this leader. Unknown if it has not, if this replica does not lead, or if the follower's
    /// log is damaged or cannot be written. No reader is sent to an unknown end.
    /// </summary>
    public KafkaOffset EndOf(NodeId follower) => Find(follower)?.ReportedEnd ?? KafkaOffset.Unknown;

    public void SetEnd(NodeId follower, KafkaOffset end) => Find(follower)?.ReportedEnd = end;

    public void Update(RaftCore core)
    {
        Volatile.Write(ref _term, core.Term.Value);
        Volatile.Write(ref _commit, core.CommitIndex.Value);
        Volatile.Write(ref _applied, core.AppliedIndex.Value);
        Volatile.Write(ref _end, core.NextOffset.Value);
    }

    /// <summary>Called when leadership begins, and when the members change. A member that has not reported yet has no lag.</summary>
    public void Lead(ImmutableArray<NodeId> others, KafkaOffset end)
    {
        FollowerStatistics[] followers = new FollowerStatistics[others.Length];
        for (int i = 0; i < followers.Length; i++) followers[i] = Find(others[i]) ?? new FollowerStatistics(others[i], end);
        _followers = followers;
    }

    public void StopLeading() => (_followers, Holds) = ([], []);

    public void Acknowledged(RaftCore core, in RaftMessage reply)
    {
        if (!core.TryGetProgress(reply.From, out PeerProgress progress) || Find(reply.From) is not { } follower) return;
        // A sleeping core ignores replies, so its progress may be out of date. Only the reply shows whether the follower names its end.
        bool hasEnd = reply.NextOffset != KafkaOffset.Unknown;
        KafkaOffset end = core.IsAsleep && progress.Match >= core.LastIndex ? core.NextOffset : progress.NextOffset;
        follower.ReportedEnd = hasEnd ? end : KafkaOffset.Unknown;
        if (progress.Match >= core.LastIndex) follower.SetConfirmedEnd(core.NextOffset);
        else if (progress.NextOffset != KafkaOffset.Unknown) // A damaged follower does not say.
            follower.SetConfirmedEnd(progress.NextOffset);
    }

    private FollowerStatistics? Find(NodeId node)
    {
        foreach (FollowerStatistics follower in _followers)
            if (follower.Node == node) return follower;
        return null;
    }

    private sealed class FollowerStatistics(NodeId node, KafkaOffset end)
    {
        private long _end = end.Value;
        private long _reportedEnd = KafkaOffset.Unknown.Value;

        public NodeId Node => node;

        public KafkaOffset ReportedEnd
        {
            get => new(Volatile.Read(ref _reportedEnd));
            set => Volatile.Write(ref _reportedEnd, value.Value);
        }

        public void SetConfirmedEnd(KafkaOffset end) => Volatile.Write(ref _end, end.Value);

        public long LagBehind(long end) => Math.Max(0, end - Volatile.Read(ref _end));
    }
}

/// <summary>The records that the leader has, and that the follower has not confirmed to have on disk.</summary>
internal readonly record struct FollowerLag(NodeId Node, long Records);
