using System.Collections.Immutable;
using Chronik.Model;
using Chronik.Raft;

namespace Chronik.Replication;

/// <summary>The leader's view of its followers. It is updated now and then, so that appends cost nothing.</summary>
internal sealed class FollowerMonitor
{
    private readonly GroupContext _group;
    private readonly RaftCore _core;
    private readonly long _ticksPerCheck;
    private readonly InSyncReplicas _isr; // Only meaningful while this member leads.
    private long _ticks;

    public FollowerMonitor(GroupContext group)
    {
        _group = group;
        _core = group.Core;
        ReplicaServices node = group.Node;
        _ticksPerCheck = Math.Max(1, (long)(node.Limits.ReplicaLagMax / InSyncReplicas.ChecksPerLag / node.TickInterval));
        _isr = new InSyncReplicas(group.Self, node.Time, node.Limits.ReplicaLagMax, node.TickInterval * _ticksPerCheck);
    }

    /// <summary>Includes this replica.</summary>
    public ImmutableArray<NodeId> InSync => _isr.Current;

    /// <summary>True while a replica counts as in sync although its node is lost: it may lag for a while.</summary>
    public bool HasLostInSync
    {
        get
        {
            foreach (NodeId node in InSync)
                if (LostSince(node).HasValue) return true;
            return false;
        }
    }

    /// <summary>min.insync.replicas, but never more than there are replicas, as in Kafka.</summary>
    public int MinInSync => _group.Has(ReplicaFault.IgnoreMinInsync)
        ? 1 : Math.Min(_group.Config.MinInsyncReplicas, _core.Membership.Voters.Length);

    public bool HasEnoughInSync => InSync.Length >= MinInSync;

    /// <summary>
    /// True if writes are refused without a voter on a stalled node. That replica may work, but can show it only while the group is awake.
    /// </summary>
    public bool NeedsStalledNode => !HasEnoughInSync && _core.Membership.Voters.Any(node => _group.Node.Nodes.StalledSince(node).HasValue);

    /// <summary>
    /// A new leader starts with itself and the replicas that the last leader recorded as in sync. They have replica.lag.time.max.ms to show
    /// that they still follow. Other replicas join the set as soon as they have caught up.
    /// </summary>
    public void Begin()
    {
        ImmutableArray<NodeId> voters = _core.Membership.Voters;
        ImmutableArray<NodeId> recorded = _group.Node.Recorded(_group.Id)?.Isr ?? voters;
        _isr.Begin([.. voters.Where(node => node == _group.Self || recorded.Contains(node))]);
    }

    /// <summary>Counts a tick; true when it is time to call <see cref="UpdateInSync"/>.</summary>
    public bool Tick() => ++_ticks % _ticksPerCheck == 0;

    /// <summary>Updates the in-sync replicas; true if they have changed.</summary>
    public bool UpdateInSync()
    {
        ImmutableArray<NodeId> voters = _core.Membership.Voters;
        Span<FollowerMatch> matches = stackalloc FollowerMatch[voters.Length];
        int count = 0;
        foreach (NodeId node in voters)
        {
            if (!_core.TryGetProgress(node, out PeerProgress progress)) continue;
            matches[count++] = new FollowerMatch(node, progress.Match, LostSince(node), progress.IsRecovering);
        }

        return _isr.Check(_group.Node.Time.GetTimestamp(), _core.LastIndex, voters, matches[..count]);
    }

    /// <summary>
    /// The last entry that at least <c>MinInSync</c> voters hold. A committed entry may be on fewer voters, for example if the group was
    /// smaller at its commit.
    /// </summary>
    public LogIndex LastIndexOnMinInSync()
    {
        int wanted = MinInSync;
        if (wanted <= 1) return _core.AppliedIndex;
        ImmutableArray<NodeId> voters = _core.Membership.Voters;
        Span<long> held = stackalloc long[voters.Length];
        for (int i = 0; i < voters.Length; i++)
        {
            if (voters[i] == _group.Self) held[i] = _core.DurableIndex.Value;
            else if (_core.TryGetProgress(voters[i], out PeerProgress progress) && !progress.IsRecovering) held[i] = progress.Match.Value;
        }

        held.Sort();
        // The n-th highest index is held by at least n voters.
        return new LogIndex(held[^wanted]);
    }

    /// <summary>Describes the group. Only a leader knows how far the other replicas are.</summary>
    public QuorumState DescribeQuorum(KafkaOffset highWatermark, bool isServing)
    {
        Membership members = _core.Membership;
        return new QuorumState(
            _core.Leader, _core.Term.ToLeaderEpoch(), highWatermark, [.. members.Voters.Select(node => Describe(node, isServing))],
            [.. members.Learners.Select(node => Describe(node, isServing))]);
    }

    /// <summary>A replica on a stalled node is lost, too, unless it has answered since. Its disk may be gone.</summary>
    private long? LostSince(NodeId node)
    {
        INodes nodes = _group.Node.Nodes;
        bool isSilent = _core.TryGetProgress(node, out PeerProgress progress) && progress.IsLost;
        return nodes.LostSince(node) ?? (isSilent ? nodes.StalledSince(node) : null);
    }

    private QuorumReplica Describe(NodeId node, bool isServing)
    {
        long now = _group.Node.NowMs;
        if (node == _group.Self) return new QuorumReplica(node, _core.NextOffset, now, now);
        if (!_core.TryGetProgress(node, out PeerProgress progress)) return new QuorumReplica(node, KafkaOffset.Unknown, -1, -1);
        bool hasAll = progress.Match >= _core.LastIndex;
        long contact = _core.IsAsleep ? now : now - (progress.SilentTicks * (long)_group.Node.TickInterval.TotalMilliseconds);
        long caughtUp = QuorumReplica.NeverCaughtUp;
        if (hasAll) caughtUp = now;
        else if (isServing && _isr.CaughtUpAt(node) is { } at) caughtUp = now - (long)_group.Node.Time.GetElapsedTime(at).TotalMilliseconds;
        return new QuorumReplica(node, hasAll ? _core.NextOffset : progress.NextOffset, Math.Max(-1, contact), caughtUp);
    }
}
