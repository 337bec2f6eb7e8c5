using System.Collections.Immutable;
using Chronik.Model;

namespace Chronik.Raft;

/// <summary>A follower's reads. It asks the leader how far they must wait (thesis, 6.4), with one request at a time.</summary>
internal sealed class ForwardedReads(RaftState state, ulong firstRequestId)
{
    private readonly List<ulong> _waiting = [];
    private readonly List<ulong> _asked = []; // Covered by the request under way.
    private ulong _requestId = firstRequestId;
    private long _askedAt;
    private long _waitSince;

    public bool Any => _waiting.Count + _asked.Count > 0;

    public bool IsAsking => _asked.Count > 0;

    public void Add(ulong id)
    {
        if (!Any) _waitSince = state.Now;
        _waiting.Add(id);
        Ask();
    }

    /// <summary>Repeats the request to a new leader, with all waiting reads.</summary>
    public void AskAgain()
    {
        _waiting.InsertRange(0, _asked);
        _asked.Clear();
        Ask();
    }

    /// <summary>Returns all reads when this member leads: it can answer them itself.</summary>
    public ImmutableArray<ulong> TakeAll()
    {
        if (!Any) return [];
        ImmutableArray<ulong> all = [.. _asked, .. _waiting];
        _asked.Clear();
        _waiting.Clear();
        return all;
    }

    public void OnReply(in RaftMessage reply)
    {
        if (reply.From != state.Leader || reply.Round != _requestId || _asked.Count == 0) return;
        foreach (ulong id in _asked)
        {
            if (reply.Has(MessageFlags.Rejected)) state.Effects.ReadsRefused.Add(id);
            else state.Effects.ReadsGranted.Add(new ReadGrant(id, reply.Index));
        }

        _asked.Clear();
        _waitSince = state.Now;
        Ask();
    }

    /// <summary>Repeats a request that may be lost, and refuses reads that got no answer for two election timeouts.</summary>
    public void Tick()
    {
        if (!Any) return;
        if (state.Now - _waitSince >= 2 * state.Options.ElectionTimeoutTicks)
        {
            state.Effects.ReadsRefused.AddRange(_asked);
            state.Effects.ReadsRefused.AddRange(_waiting);
            _asked.Clear();
            _waiting.Clear();
        }
        else if (_asked.Count > 0 && state.Leader.IsSome && state.Now - _askedAt >= state.Options.HeartbeatTicks * 2)
        {
            // The request keeps its id, so a slow answer still counts. That is safe: the reads began before the first attempt.
            _askedAt = state.Now;
            SendRequest(state.Leader);
        }
    }

    /// <summary>Wakes an unknown leader by sending a ReadIndex request to all voters. No client waits for the answer.</summary>
    public void LookForLeader(ImmutableArray<NodeId> voters)
    {
        _requestId++;
        foreach (NodeId voter in voters)
        {
            if (voter != state.Self) SendRequest(voter);
        }
    }

    public void SendRequest(NodeId to) => state.Effects.Messages.Add(new RaftMessage
    {
        Kind = MessageKind.ReadIndex,
        From = state.Self,
        To = to,
        Term = state.Term,
        Round = _requestId,
    });

    private void Ask()
    {
        if (_asked.Count > 0 || _waiting.Count == 0 || !state.Leader.IsSome) return;
        _asked.AddRange(_waiting);
        _waiting.Clear();
        _requestId++;
        _askedAt = state.Now;
        SendRequest(state.Leader);
    }
}
