using System.Diagnostics;
using Chronik.Model;
using Chronik.Protocol.Messages;

namespace Chronik.Client;

/// <summary>
/// A member of a consumer group that reads one topic. Shares the partitions with the other members, which may use any Kafka client.
/// </summary>
/// <remarks>After a retriable failure, the caller repeats its call. The member stays in the group meanwhile.</remarks>
/// <param name="cluster">For this member alone. It must not stop before the member has left.</param>
/// <param name="instance">
/// A name that stays the same after a restart, so that the member gets its partitions back at once (static membership, KIP-345). Null for
/// a dynamic member. If a member disappears without leaving, the group waits until its session times out.
/// </param>
internal sealed class GroupMember(KafkaCluster cluster, string group, string topic, string? instance)
{
    public static readonly TimeSpan HeartbeatInterval = TimeSpan.FromSeconds(3);

    private const int SessionMs = 45_000;
    private const int RebalanceMs = 60_000;

    // Older versions of these four lack the name of a static member.
    private const short JoinVersion = 5;
    private const short SyncVersion = 3;
    private const short HeartbeatVersion = 3;
    private const short CommitVersion = 7;

    private static readonly RequestVersions LeaveVersions = new(0, 1);
    private static readonly RequestVersions FetchVersions = new(2, 5); // Version 2 is the first with an error for the whole group.

    // A rebalance takes as long as the slowest member of the group allows. Kafka's clients allow 5 minutes by default.
    private static readonly TimeSpan JoinAnswerTimeout = TimeSpan.FromMinutes(6);

    private readonly CoordinatorConnection _coordinator = new(cluster, group);
    private Dictionary<string, int> _assignedCounts = []; // If this member leads: how many partitions of each topic it has assigned.
    private volatile bool _hasLeft;
    private string _id = string.Empty;
    private int _generation = -1;
    private long _heartbeatAt = Stopwatch.GetTimestamp();

    /// <summary>The id that the coordinator has assigned; empty before the member has joined.</summary>
    public string Id => _id;

    /// <summary>Joins the group, also again after a rebalance. Returns the partitions that this member reads from now on.</summary>
    /// <exception cref="ClientException">The coordinator refuses the member.</exception>
    public async Task<int[]> JoinAsync()
    {
        while (!_hasLeft)
        {
            JoinGroupResponse joined = await _coordinator.AskAsync(new JoinGroupRequest
            {
                GroupId = group,
                SessionTimeoutMs = SessionMs,
                RebalanceTimeoutMs = RebalanceMs,
                MemberId = _id,
                GroupInstanceId = instance,
                ProtocolType = "consumer",
                Protocols = [new() { Name = RangeAssignor.Name, Metadata = RangeAssignor.Subscribe(topic) }],
            }, JoinVersion, JoinAnswerTimeout).ConfigureAwait(false);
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

            // Only a static member is admitted without an id. If it led the group before its restart, the answer still names its old id as
            // the leader (KIP-814). It joins a second time to learn whether it leads; otherwise no member would assign added partitions.
            bool mayHaveLed = _id.Length == 0 && joined.Leader != joined.MemberId;
            _id = joined.MemberId;
            _generation = joined.GenerationId;
            if (mayHaveLed) continue;
            if (await SyncAsync(joined).ConfigureAwait(false) is { } partitions) return partitions;
        }

        return [];
    }

    /// <summary>Sends a heartbeat. Returns false if the member must join again, also to distribute added partitions.</summary>
    /// <exception cref="ClientException">The coordinator refuses the member.</exception>
    public async Task<bool> HeartbeatAsync()
    {
        HeartbeatRequest request = new() { GroupId = group, GenerationId = _generation, MemberId = _id, GroupInstanceId = instance };
        HeartbeatResponse answer = await _coordinator.AskAsync(request, HeartbeatVersion).ConfigureAwait(false);
        if (MustRejoin((KafkaError)answer.ErrorCode)) return false;
        Require(answer.ErrorCode);
        _heartbeatAt = Stopwatch.GetTimestamp();
        if (_assignedCounts.Count == 0) return true;
        Dictionary<string, int> partitionCounts = await CountPartitionsAsync(_assignedCounts.Keys).ConfigureAwait(false);
        return !partitionCounts.Except(_assignedCounts).Any();
    }

    /// <summary>Sends a heartbeat unless the last one is recent. Returns false if the member must join again.</summary>
    /// <exception cref="ClientException">The coordinator refuses the member.</exception>
    public Task<bool> HeartbeatIfDueAsync() =>
        Stopwatch.GetElapsedTime(_heartbeatAt) < HeartbeatInterval ? Task.FromResult(true) : HeartbeatAsync();

    /// <summary>The id of the topic as the coordinator knows it; empty if it does not. Only for brokers that have topic ids.</summary>
    public async Task<Guid> FindTopicIdAsync()
    {
        MetadataRequest request = new() { Topics = [new() { Name = topic }], AllowAutoTopicCreation = false };
        return (await _coordinator.AskAsync(request, KafkaCluster.MetadataVersionWithIds).ConfigureAwait(false)).Topics[0].TopicId;
    }

    /// <summary>Returns the group's committed offsets; -1 for partitions without one.</summary>
    /// <exception cref="ClientException">The coordinator refuses the request.</exception>
    public async Task<IReadOnlyDictionary<int, long>> CommittedAsync(IReadOnlyList<int> partitions)
    {
        OffsetFetchRequest request = new() { GroupId = group, Topics = [new() { Name = topic, PartitionIndexes = [.. partitions] }] };
        OffsetFetchResponse answer = await _coordinator.AskAsync(request, FetchVersions).ConfigureAwait(false);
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
    /// <exception cref="ClientException">The coordinator refuses the request.</exception>
    public async Task<bool> CommitAsync(IReadOnlyCollection<KeyValuePair<int, long>> next)
    {
        OffsetCommitResponse answer = await _coordinator.AskAsync(new OffsetCommitRequest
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
    /// <remarks>May be called while a join is pending.</remarks>
    public Task LeaveAsync()
    {
        _hasLeft = true;
        LeaveGroupRequest request = new() { GroupId = group, MemberId = _id };
        return _id.Length == 0 ? Task.CompletedTask : _coordinator.AskAsync(request, LeaveVersions);
    }

    private static bool MustRejoin(KafkaError error) =>
        error is KafkaError.RebalanceInProgress or KafkaError.IllegalGeneration or KafkaError.UnknownMemberId;

    /// <summary>
    /// Returns this member's partitions; null if it must join again. As the leader, first assigns the partitions of all members.
    /// </summary>
    private async Task<int[]?> SyncAsync(JoinGroupResponse joined)
    {
        SyncGroupRequest request = new() { GroupId = group, GenerationId = _generation, MemberId = _id, GroupInstanceId = instance };
        bool leads = joined.Leader == _id;
        _assignedCounts = leads ? await CountPartitionsAsync(RangeAssignor.TopicsOf(joined.Members)).ConfigureAwait(false) : [];
        if (leads) request.Assignments = RangeAssignor.Assign(joined.Members, _assignedCounts);
        SyncGroupResponse synced =
            await _coordinator.AskAsync(request, SyncVersion, TimeSpan.FromMilliseconds(RebalanceMs)).ConfigureAwait(false);
        if (MustRejoin((KafkaError)synced.ErrorCode)) return null;
        Require(synced.ErrorCode);
        return [.. RangeAssignor.PartitionsOf(synced.Assignment).Where(one => one.Topic == topic).Select(one => one.Partition)];
    }

    // A topic that does not exist has no partitions.
    private async Task<Dictionary<string, int>> CountPartitionsAsync(IEnumerable<string> topics) =>
        (await cluster.MetadataAsync(topics).ConfigureAwait(false)).Topics.ToDictionary(one => one.Name!, one => one.Partitions.Count);

    private void Require(short error) => _coordinator.ThrowIfError(error, (KafkaError)error switch
    {
        KafkaError.InconsistentGroupProtocol => "this is no consumer group, or one of its members does not offer the assignor range",
        KafkaError.FencedInstanceId => $"another process has joined with the same name, {instance}",
        _ => null,
    });
}
