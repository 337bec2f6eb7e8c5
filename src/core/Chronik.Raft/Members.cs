using System.Collections.Immutable;
using Chronik.Model;

namespace Chronik.Raft;

/// <summary>The members of the group, their progress, and their majority (Raft paper, section 6).</summary>
internal sealed class Members
{
    private readonly RaftState _state;

    public Members(RaftState state, RaftRestart restart)
    {
        _state = state;
        History = new MembershipHistory(restart.SnapshotIndex, restart.Membership);
        foreach (LogEntry entry in restart.Entries.Where(entry => entry.Kind == EntryKind.Membership))
            History.Add(entry.Index, restart.ReadMembership?.Invoke(entry.Index) ?? Membership.Read(entry.Payload.Span));
        Own = new Progress(state.Self);
        FormQuorum();
    }

    /// <summary>Call <see cref="FormQuorum"/> after every change.</summary>
    public MembershipHistory History { get; }

    /// <summary>In force, committed or not.</summary>
    public Membership Latest => History.Latest;

    public bool IsLatestCommitted => History.LatestIndex <= _state.CommitIndex;

    public Progress Own { get; }

    public Progress[] Peers { get; private set; } = [];

    /// <summary>Null while no member is known.</summary>
    public Quorum Quorum { get; private set; } = null!;

    /// <summary>Ticks that the slowest voter lately took to answer, or 0. A majority may need any of the voters.</summary>
    public int RoundTrip
    {
        get
        {
            int slowest = 0;
            foreach (Progress peer in Peers)
                if (peer.RoundTrip > slowest && Latest.IsVoter(peer.Id)) slowest = peer.RoundTrip;
            return slowest;
        }
    }

    public Progress? Find(NodeId node)
    {
        foreach (Progress peer in Peers)
            if (peer.Id == node) return peer;
        return null;
    }

    /// <summary>Counts by the latest membership from now on, and keeps the progress of members that stay.</summary>
    public void FormQuorum()
    {
        Membership membership = Latest;
        ImmutableArray<NodeId> others = membership.All.Remove(_state.Self);
        Progress[] peers = new Progress[others.Length];
        for (int i = 0; i < peers.Length; i++) peers[i] = Find(others[i]) ?? NewPeer(others[i]);
        Peers = peers;
        Quorum = membership.Voters.IsEmpty
            ? null!
            : new Quorum(membership, node => node == _state.Self ? Own : Find(node)!, _state.Has(PlantedFault.CountAnybody));
    }

    private Progress NewPeer(NodeId node)
    {
        Progress peer = new(node);
        peer.Restart(_state.Log.Last.Next, _state.Now);
        return peer;
    }
}
