using System.Buffers.Text;
using Chronik.Model;
using Chronik.Protocol.Messages;

namespace Chronik.Clients;

/// <summary>A member of a share group (KIP-932) that reads one topic. Handles one call at a time.</summary>
internal sealed class ShareGroupMember(KafkaCluster cluster, string group, string topic)
{
    private const short Version = 1;
    private const int LeaveEpoch = -1;

    private readonly CoordinatorConnection _coordinator = new(cluster, group);
    private int _epoch;

    public string Group => group;

    public string Id { get; } = Base64Url.EncodeToString(Guid.NewGuid().ToByteArray()); // Kafka's form of a UUID.

    public Guid TopicId { get; private set; }

    public IReadOnlyList<int> Partitions { get; private set; } = [];

    /// <summary>Joins the group, or stays in it. Returns the longest time until the next heartbeat.</summary>
    /// <exception cref="ClientException">The coordinator refuses the member.</exception>
    public async Task<TimeSpan> HeartbeatAsync()
    {
        ShareGroupHeartbeatRequest request = new() { GroupId = group, MemberId = Id, MemberEpoch = _epoch };
        if (_epoch == 0) request.SubscribedTopicNames = [topic];
        _epoch = 0; // After a failure the member joins again, because a lost answer may have had an assignment.
        ShareGroupHeartbeatResponse answer = await _coordinator.AskAsync(request, Version);
        if ((KafkaError)answer.ErrorCode == KafkaError.GroupIdNotFound)
            throw new ClientException($"{group}: {answer.ErrorMessage ?? "this is not a share group"}");
        if ((KafkaError)answer.ErrorCode is KafkaError.UnknownMemberId or KafkaError.FencedMemberEpoch) return RetryTimeout.Backoff;
        _coordinator.ThrowIfError(answer.ErrorCode, answer.ErrorMessage);
        _epoch = answer.MemberEpoch;
        if (answer.Assignment is { } assignment)
        {
            TopicId = assignment.TopicPartitions.FirstOrDefault()?.TopicId ?? default;
            Partitions = assignment.TopicPartitions.FirstOrDefault()?.Partitions ?? [];
        }

        return TimeSpan.FromMilliseconds(answer.HeartbeatIntervalMs);
    }

    public Task LeaveAsync() => _epoch == 0
        ? Task.CompletedTask
        : _coordinator.AskAsync(new ShareGroupHeartbeatRequest { GroupId = group, MemberId = Id, MemberEpoch = LeaveEpoch }, Version);
}
