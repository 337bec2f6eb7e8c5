using System.Diagnostics;
using Chronik.Model;
using Chronik.Protocol.Messages;

namespace Chronik.Clients;

/// <summary>The coordinator has refused a request of a group's member.</summary>
internal sealed class GroupException(string group, KafkaError error) : Exception($"the coordinator of the group {group} answers {error}")
{
    public KafkaError Error { get; } = error;
}

/// <summary>
/// A member of a consumer group that reads one topic. Shares the partitions with the other members, which may use any Kafka client.
/// </summary>
/// <param name="coordinator">A connection for this member alone, because an answer may take as long as a rebalance.</param>
/// <param name="instance">
/// A name that stays the same after a restart, so that the member gets its partitions back at once (static membership, KIP-345). Null for
/// a dynamic member. If it disappears without leaving, the group waits until its session times out.
/// </param>
/// <param name="countPartitions">Returns the number of partitions of each topic, without topics that do not exist.</param>
/// <param name="id">The member id that the coordinator assigned on an earlier connection; empty for a new member.</param>
internal sealed class GroupMember(
    ClientConnection coordinator, string group, string topic, string? instance,
    Func<IReadOnlyList<string>, Task<IReadOnlyDictionary<string, int>>> countPartitions, string id = "")
{
    public static readonly TimeSpan HeartbeatInterval = TimeSpan.FromSeconds(3);

    private const int SessionMs = 45_000;
    private const int RebalanceMs = 60_000;
    private const short JoinVersion = 5;
    private const short SyncVersion = 3;
    private const short HeartbeatVersion = 3;
    private const short LeaveVersion = 1;
    private const short CommitVersion = 7;
    private const short FetchVersion = 5;

    private string _id = id;
    private int _generation = -1;
    private long _heartbeatAt = Stopwatch.GetTimestamp();

    /// <summary>The id that the coordinator has assigned; empty before the member has joined.</summary>
    public string Id => _id;

    /// <summary>Joins the group, also again after a rebalance. Returns the partitions that this member reads from now on.</summary>
    /// <exception cref="GroupException">The coordinator refuses the member.</exception>
    public async Task<int[]> JoinAsync()
    {
        while (true)
        {
            JoinGroupResponse joined = await coordinator.AskAsync(new JoinGroupRequest
            {
                GroupId = group,
                SessionTimeoutMs = SessionMs,
                RebalanceTimeoutMs = RebalanceMs,
                MemberId = _id,
                GroupInstanceId = instance,
                ProtocolType = "consumer",
                Protocols = [new() { Name = RangeAssignor.Name, Metadata = RangeAssignor.Subscribe(topic) }],
            }, JoinVersion).ConfigureAwait(false);
            switch ((KafkaError)joined.ErrorCode)
            {
                case KafkaError.MemberIdRequired:
                    _id = joined.MemberId;
                    continue;
                case KafkaError.UnknownMemberId when _id.Length > 0:
                    _id = string.Empty;
                    continue;
                case KafkaError.RebalanceInProgress:
                    continue;
                default:
                    Require(joined.ErrorCode);
                    break;
            }

            _id = joined.MemberId;
            _generation = joined.GenerationId;
            if (await SyncAsync(joined).ConfigureAwait(false) is { } partitions) return partitions;
        }
    }

    /// <summary>Sends a heartbeat. Returns false if the member must join again.</summary>
    /// <exception cref="GroupException">The coordinator refuses the member.</exception>
    public async Task<bool> HeartbeatAsync()
    {
        _heartbeatAt = Stopwatch.GetTimestamp();
        HeartbeatResponse answer = await coordinator.AskAsync(
            new HeartbeatRequest { GroupId = group, GenerationId = _generation, MemberId = _id, GroupInstanceId = instance },
            HeartbeatVersion).ConfigureAwait(false);
        if (MustRejoin((KafkaError)answer.ErrorCode)) return false;
        Require(answer.ErrorCode);
        return true;
    }

    /// <summary>Sends a heartbeat unless the last one is recent. Returns false if the member must join again.</summary>
    /// <exception cref="GroupException">The coordinator refuses the member.</exception>
    public Task<bool> HeartbeatIfDueAsync() =>
        Stopwatch.GetElapsedTime(_heartbeatAt) < HeartbeatInterval ? Task.FromResult(true) : HeartbeatAsync();

    /// <summary>Returns the group's committed offsets; -1 for partitions without one.</summary>
    /// <exception cref="GroupException">The coordinator refuses the request.</exception>
    public async Task<IReadOnlyDictionary<int, long>> CommittedAsync(IReadOnlyList<int> partitions)
    {
        OffsetFetchResponse answer = await coordinator.AskAsync(
            new OffsetFetchRequest { GroupId = group, Topics = [new() { Name = topic, PartitionIndexes = [.. partitions] }] },
            FetchVersion).ConfigureAwait(false);
        Require(answer.ErrorCode);
        Dictionary<int, long> committed = [];
        foreach (OffsetFetchResponse.OffsetFetchResponsePartition partition in answer.Topics.SelectMany(one => one.Partitions))
        {
            Require(partition.ErrorCode);
            committed[partition.PartitionIndex] = partition.CommittedOffset;
        }

        return committed;
    }

    /// <summary>
    /// Commits offsets. Returns false if the member must join again; another member may then read these records a second time.
    /// </summary>
    /// <exception cref="GroupException">The coordinator refuses the request.</exception>
    public async Task<bool> CommitAsync(IReadOnlyCollection<KeyValuePair<int, long>> next)
    {
        OffsetCommitResponse answer = await coordinator.AskAsync(new OffsetCommitRequest
        {
            GroupId = group,
            GenerationIdOrMemberEpoch = _generation,
            MemberId = _id,
            GroupInstanceId = instance,
            Topics =
            [
                new()
                {
                    Name = topic,
                    Partitions = [.. next.Select(one => new OffsetCommitRequest.OffsetCommitRequestPartition
                    {
                        PartitionIndex = one.Key,
                        CommittedOffset = one.Value,
                        CommittedMetadata = string.Empty,
                    })],
                },
            ],
        }, CommitVersion).ConfigureAwait(false);
        foreach (OffsetCommitResponse.OffsetCommitResponsePartition partition in answer.Topics.SelectMany(one => one.Partitions))
        {
            if (MustRejoin((KafkaError)partition.ErrorCode)) return false;
            Require(partition.ErrorCode);
        }

        return true;
    }

    /// <summary>Leaves the group, so that the other members do not wait until the session times out.</summary>
    public Task LeaveAsync() => _id.Length == 0
        ? Task.CompletedTask
        : coordinator.AskAsync(new LeaveGroupRequest { GroupId = group, MemberId = _id }, LeaveVersion);

    private static bool MustRejoin(KafkaError error) =>
        error is KafkaError.RebalanceInProgress or KafkaError.IllegalGeneration or KafkaError.UnknownMemberId;

    private async Task<int[]?> SyncAsync(JoinGroupResponse joined)
    {
        SyncGroupRequest request = new() { GroupId = group, GenerationId = _generation, MemberId = _id, GroupInstanceId = instance };
        if (joined.Leader == _id)
        {
            IReadOnlyList<string> topics = RangeAssignor.TopicsOf(joined.Members);
            IReadOnlyDictionary<string, int> partitions = await countPartitions(topics).ConfigureAwait(false);
            request.Assignments = RangeAssignor.Assign(joined.Members, partitions);
        }

        SyncGroupResponse synced = await coordinator.AskAsync(request, SyncVersion).ConfigureAwait(false);
        if (MustRejoin((KafkaError)synced.ErrorCode)) return null;
        Require(synced.ErrorCode);
        return [.. RangeAssignor.PartitionsOf(synced.Assignment).Where(one => one.Topic == topic).Select(one => one.Partition)];
    }

    private void Require(short errorCode)
    {
        if (errorCode != 0) throw new GroupException(group, (KafkaError)errorCode);
    }
}
