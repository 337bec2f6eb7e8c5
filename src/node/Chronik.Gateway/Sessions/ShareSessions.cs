using System.Collections.Concurrent;
using Chronik.Gateway.Memory;
using Chronik.Model;
using Chronik.Replication;

namespace Chronik.Gateway.Sessions;

/// <summary>Opens, finds and closes the sessions of share groups' members. Each connection has one at most.</summary>
internal sealed class ShareSessions(GatewayLimits limits)
{
    public const int FinalEpoch = -1;
    public const int InitialEpoch = 0;

    private const int BytesPerPartition = 128;

    private readonly ConcurrentDictionary<long, ShareSession> _byConnection = new();
    private readonly MemoryBudget _memory = new(limits.SessionMemory, reserve: 0);
    private int _count;

    /// <summary>Finds the session of a request, or opens one. Call on the connection's thread.</summary>
    /// <param name="mayOpen">False for a request that only acknowledges.</param>
    public (ShareSession? Session, KafkaError Error) FindOrOpen(string groupId, ShareMember member, int epoch, bool mayOpen)
    {
        ShareSession? known = _byConnection.GetValueOrDefault(member.Connection);
        bool isSameMember = known is not null && known.GroupId == groupId && known.Member.Id == member.Id;
        if (epoch == InitialEpoch && mayOpen) return Open(groupId, member, isSameMember);
        if (epoch == InitialEpoch) return (null, KafkaError.InvalidShareSessionEpoch);
        if (!isSameMember) return (null, KafkaError.ShareSessionNotFound);
        if (epoch == FinalEpoch) return (known, KafkaError.None);
        if (epoch != known!.NextEpoch) return (null, KafkaError.InvalidShareSessionEpoch);
        known.AdvanceEpoch();
        return (known, KafkaError.None);
    }

    /// <summary>Takes memory for a session's partitions. The last quarter is for known sessions, which may hold records.</summary>
    public bool TryReserve(ShareSession session)
    {
        long bytes = (long)session.Partitions.Count * BytesPerPartition;
        bool isNew = session.Memory.Bytes == 0;
        return (!isNew || _memory.InUse + bytes <= _memory.Limit / 4 * 3) && session.Memory.TryGrowTo(bytes);
    }

    /// <summary>Ends the session of a connection, if it has one. The connection may end at the same time.</summary>
    public void Close(long connectionId, bool isNodeStopping = false)
    {
        if (!_byConnection.TryRemove(connectionId, out ShareSession? session)) return;
        session.End(isNodeStopping);
        Interlocked.Decrement(ref _count);
    }

    /// <summary>A member that opens its session again on the same connection keeps its acquired records.</summary>
    private (ShareSession?, KafkaError) Open(string groupId, ShareMember member, bool isSameMember)
    {
        if (!isSameMember) Close(member.Connection);
        if (!_byConnection.TryGetValue(member.Connection, out ShareSession? session))
        {
            if (Interlocked.Increment(ref _count) > limits.ShareSessions)
            {
                Interlocked.Decrement(ref _count);
                return (null, KafkaError.ShareSessionLimitReached);
            }

            session = new ShareSession(groupId, member, _memory.NewLease());
            _byConnection[member.Connection] = session;
        }

        session.Restart();
        return (session, KafkaError.None);
    }
}
