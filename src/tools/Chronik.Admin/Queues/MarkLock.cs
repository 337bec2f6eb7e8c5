using System.Diagnostics;
using Chronik.Client;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;

namespace Chronik.Admin;

/// <summary>A lock on the marks that say which dead letters of a topic are handled.</summary>
/// <remarks>
/// A group's committed offsets store the marks. To take the lock, a client joins that group with a random protocol name, so that the
/// coordinator refuses every other member. Heartbeats keep the lock, and leaving the group frees it.
/// </remarks>
internal sealed class MarkLock(KafkaCluster cluster, string topic) : IAsyncDisposable
{
    private const int SessionSeconds = 45;
    private const int RebalanceMs = 10_000;
    private const short JoinVersion = 3; // Later versions join in two steps, and the winner of a race would wait for the loser.
    private const short MemberVersion = 1; // Of SyncGroup, Heartbeat and LeaveGroup.
    private const short CommitVersion = 4; // The last version in which the client chooses how long its offsets are kept.
    private const long RetentionMs = 100 * 365 * TimeSpan.MillisecondsPerDay;

    private readonly string _group = LetterMarks.GroupOf(topic);
    private string _member = "";
    private int _generation = -1;
    private long _renewedAt;

    /// <summary>Whether the caller has Read on the group. The heartbeat of a non-member shows that, and changes nothing.</summary>
    public async Task<bool> IsAllowedAsync()
    {
        try
        {
            await AskAsync(new HeartbeatRequest { GroupId = _group }, MemberVersion, answer =>
                (KafkaError)answer.ErrorCode == KafkaError.GroupAuthorizationFailed ? answer.ErrorCode : default);
            return true;
        }
        catch (ClientException e) when (e.Error == KafkaError.GroupAuthorizationFailed)
        {
            return false;
        }
    }

    /// <exception cref="ClientException">Someone else has the lock.</exception>
    public async Task TakeAsync()
    {
        JoinGroupRequest join = new()
        {
            GroupId = _group,
            SessionTimeoutMs = SessionSeconds * 1000,
            RebalanceTimeoutMs = RebalanceMs,
            ProtocolType = "letters",
            Protocols = [new() { Name = $"{Guid.NewGuid():N}" }], // A group refuses a member that shares no protocol with it.
        };
        JoinGroupResponse joined = await AskAsync(join, JoinVersion, answer => answer.ErrorCode);
        _member = joined.MemberId;
        _generation = joined.GenerationId;
        SyncGroupRequest sync = new() { GroupId = _group, MemberId = _member, GenerationId = _generation };
        await AskAsync(sync, MemberVersion, answer => answer.ErrorCode);
        _renewedAt = Stopwatch.GetTimestamp();
    }

    /// <summary>Costs nothing if the last renewal is recent.</summary>
    /// <exception cref="ClientException">The lock has expired.</exception>
    public async Task RenewAsync()
    {
        if (Stopwatch.GetElapsedTime(_renewedAt) < GroupMember.HeartbeatInterval) return;
        HeartbeatRequest beat = new() { GroupId = _group, MemberId = _member, GenerationId = _generation };
        await AskAsync(beat, MemberVersion, answer => answer.ErrorCode);
        _renewedAt = Stopwatch.GetTimestamp();
    }

    public Task CommitAsync(int partition, long offset, string text)
    {
        OffsetCommitRequest request =
            new() { GroupId = _group, MemberId = _member, GenerationIdOrMemberEpoch = _generation, RetentionTimeMs = RetentionMs };
        request.Topics.Add(new() { Name = topic });
        request.Topics[0].Partitions.Add(new() { PartitionIndex = partition, CommittedOffset = offset, CommittedMetadata = text });
        return AskAsync(request, CommitVersion, answer => answer.Topics[0].Partitions[0].ErrorCode);
    }

    public async ValueTask DisposeAsync()
    {
        if (_member.Length == 0) return;
        LeaveGroupRequest leave = new() { GroupId = _group, MemberId = _member };
        await AskAsync(leave, MemberVersion, answer => answer.ErrorCode).Quietly(); // If this fails, the lock ends with the session.
    }

    private async Task<TResponse> AskAsync<TResponse>(IRequestMessage<TResponse> request, short version, Func<TResponse, short> errorOf)
        where TResponse : IResponseMessage
    {
        try
        {
            return await cluster.AskCoordinatorAsync(_group, request, version, errorOf);
        }
        catch (ClientException e) when (e.Error == KafkaError.InconsistentGroupProtocol)
        {
            throw new ClientException(
                $"Someone else is handling the letters of {topic}. Try again later: an interrupted run holds them for {SessionSeconds} s.");
        }
        catch (ClientException e) when (e.Error is KafkaError.UnknownMemberId or KafkaError.IllegalGeneration)
        {
            throw new ClientException($"This run has lost its lock on {topic}, as happens after {SessionSeconds} s of silence.");
        }
    }
}
