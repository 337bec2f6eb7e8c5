using Chronik.Model;
using Chronik.Protocol.Messages;

namespace Chronik.Client;

/// <summary>The partitions that a member of a share group reads.</summary>
internal sealed record ShareAssignment(Guid TopicId, IReadOnlyList<int> Partitions);

/// <summary>A member of a share group (KIP-932) that reads one topic. Handles one call at a time.</summary>
internal sealed class ShareGroupMember(KafkaCluster cluster, string group, string topic, string? name)
{
    private const short Version = 1;
    private const int LeaveEpoch = -1;

    private readonly CoordinatorConnection _coordinator = new(cluster, group);
    private int _epoch;

    public string Group => group;

    public string Id { get; } = MemberIds.Create(name);

    /// <summary>True once the coordinator has accepted the member.</summary>
    public bool HasJoined { get; private set; }

    public ShareAssignment Assignment { get; private set; } = new(default, []);

    public static ClientException OtherKindOf(string group) =>
        new($"{group} is not a share group. Use another name, or drop its offsets: {ShellCommand.Line(["group", "delete", group])}");

    /// <summary>Joins the group, or stays in it. Returns the longest time until the next heartbeat.</summary>
    /// <exception cref="ClientException">The coordinator refuses the member.</exception>
    public async Task<TimeSpan> HeartbeatAsync()
    {
        ShareGroupHeartbeatRequest request = new() { GroupId = group, MemberId = Id, MemberEpoch = _epoch };
        if (_epoch == 0) request.SubscribedTopicNames = [topic];
        _epoch = 0; // After a failure the member joins again, because a lost answer may have had an assignment.
        ShareGroupHeartbeatResponse answer = await _coordinator.AskAsync(request, Version);
        if ((KafkaError)answer.ErrorCode == KafkaError.GroupIdNotFound) throw OtherKindOf(group);
        if ((KafkaError)answer.ErrorCode is KafkaError.UnknownMemberId or KafkaError.FencedMemberEpoch) return RetryTimeout.Backoff;
        _coordinator.ThrowIfError(answer.ErrorCode, answer.ErrorMessage);
        _epoch = answer.MemberEpoch;
        HasJoined = true;
        if (answer.Assignment is { } assignment)
            Assignment = assignment.TopicPartitions is [var first, ..] ? new(first.TopicId, first.Partitions) : new(default, []);
        return TimeSpan.FromMilliseconds(answer.HeartbeatIntervalMs);
    }

    public Task LeaveAsync() => _epoch == 0
        ? Task.CompletedTask
        : _coordinator.AskAsync(new ShareGroupHeartbeatRequest { GroupId = group, MemberId = Id, MemberEpoch = LeaveEpoch }, Version);
}
