using Chronik.Model;
using Chronik.Protocol.Messages;

namespace Chronik.Groups;

/// <summary>ConsumerGroupHeartbeat: checks a request, and passes it to its group.</summary>
/// <remarks>
/// Member epoch 0 means that the member joins. A heartbeat with a new regular expression waits for an <c>ExpressionCheck</c>, which
/// compiles the expression on another thread.
/// </remarks>
internal sealed class ConsumerHeartbeats(GroupTable table, Upgrades upgrades, Func<Guid> newId)
    : ImageHeartbeats<ConsumerGroupHeartbeatRequest>(table)
{
    /// <summary>Since this version, clients make their own member ids.</summary>
    private const short OwnIdSince = 1;

    private const int QuotedLengthMax = 200; // The message must fit into a response.

    /// <summary>Heartbeats that wait while the regular expression of the first one is compiled on another thread.</summary>
    private readonly List<(GroupCall Call, ConsumerGroupHeartbeatRequest Request)> _waiting = [];

    /// <summary>Cached, because members join with the same expression, and a refused client may repeat it.</summary>
    private ExpressionCheck? _lastCheck;

    public void Heartbeat(GroupCall call, ConsumerGroupHeartbeatRequest request)
    {
        if (call.Version < OwnIdSince && request is { MemberEpoch: 0, MemberId: "" }) request.MemberId = newId().ToString("D");
        string? problem = ValidateIds(request.GroupId, request.MemberId, request.RackId) ?? Validate(request);
        if (problem is not null)
        {
            Refuse(call, request, KafkaError.InvalidRequest, problem);
            return;
        }

        if (request.ServerAssignor is not (null or UniformAssignor.Name or RangeAssignor.Name))
        {
            Refuse(call, request, KafkaError.UnsupportedAssignor,
                $"There is no assignor {request.ServerAssignor}, only {UniformAssignor.Name} and {RangeAssignor.Name}.");
            return;
        }

        if (MustWait(request)) QueueUntilChecked(call, request);
        else if (ValidateExpression(request) is { } wrong) Refuse(call, request, KafkaError.InvalidRegularExpression, wrong);
        else PassToGroup(call, request);
    }

    /// <summary>
    /// A heartbeat for a classic group upgrades it to a consumer group. Only a joining member may cause that, and only when the coordinator
    /// knows all topics of the group.
    /// </summary>
    private void PassToGroup(GroupCall call, ConsumerGroupHeartbeatRequest request)
    {
        if (!Table.TryFind(request.GroupId, out ClassicMembership? classic) || classic.Group.IsDead)
            HandleHeartbeat(call, request, request.GroupId, request.MemberEpoch);
        else if (request.MemberEpoch != 0)
            Refuse(call, request, KafkaError.UnknownMemberId, $"Group {classic.Id} is a classic group: the member has to join it first.");
        else if (upgrades.FindUnknownTopic(classic) is { } topic)
            Refuse(call, request, KafkaError.CoordinatorLoadInProgress, $"The group reads {topic}, which the coordinator does not know.");
        else HandleHeartbeat(call, request, request.GroupId, request.MemberEpoch);
    }

    /// <summary>Takes the result of a check, and handles all waiting heartbeats again. One of them may start the next check.</summary>
    public void OnExpressionChecked(ExpressionCheck check)
    {
        _lastCheck = check;
        (GroupCall, ConsumerGroupHeartbeatRequest)[] waiting = [.. _waiting];
        _waiting.Clear();
        foreach ((GroupCall call, ConsumerGroupHeartbeatRequest request) in waiting) Heartbeat(call, request);
    }

    private static string? Validate(ConsumerGroupHeartbeatRequest request) => request switch
    {
        { InstanceId: "" } => "InstanceId must not be empty.",
        { MemberEpoch: < ConsumerMember.StaticLeaveEpoch } => "MemberEpoch must not be below -2.",
        { MemberEpoch: ConsumerMember.StaticLeaveEpoch, InstanceId: null } =>
            "Only a static member, with an InstanceId, can leave with epoch -2.",
        { MemberEpoch: 0, RebalanceTimeoutMs: < 0 } => "A member that joins must send RebalanceTimeoutMs.",
        { MemberEpoch: 0, TopicPartitions: not { Count: 0 } } => "A member that joins must send an empty list of TopicPartitions.",
        { MemberEpoch: 0, SubscribedTopicNames: null, SubscribedTopicRegex: null } =>
            "A member that joins must send SubscribedTopicNames or SubscribedTopicRegex.",
        _ => null,
    };

    /// <summary>A member's heartbeats keep their order. If its leave overtook its join, the member would stay in the group.</summary>
    private bool MustWait(ConsumerGroupHeartbeatRequest request) =>
        NeedsCheck(request)
        || _waiting.Exists(earlier => earlier.Request.MemberId == request.MemberId && earlier.Request.GroupId == request.GroupId);

    private bool NeedsCheck(ConsumerGroupHeartbeatRequest request)
    {
        string? text = request.SubscribedTopicRegex;
        if (string.IsNullOrEmpty(text) || text == _lastCheck?.Expression) return false;
        if (TopicExpression.WhyTooLong(text) is not null) return false;
        bool isKnown = Table.TryFind(request.GroupId, out ConsumerMembership? group) && group.Image.Expressions.ContainsKey(text);
        return !isKnown;
    }

    /// <summary>One check runs at a time, so that clients cannot occupy the thread pool.</summary>
    private void QueueUntilChecked(GroupCall call, ConsumerGroupHeartbeatRequest request)
    {
        if (_waiting.Count == 0) Table.Effects.Checks.Add(new ExpressionCheck(request.SubscribedTopicRegex!));
        _waiting.Add((call, request));
    }

    private string? ValidateExpression(ConsumerGroupHeartbeatRequest request)
    {
        if (request.SubscribedTopicRegex is not { } text) return null;
        string? wrong = text == _lastCheck?.Expression ? _lastCheck.Refusal : TopicExpression.WhyTooLong(text);
        return wrong is null ? null : $"The expression {Cut(text)} is not valid: {Cut(wrong)}";

        static string Cut(string quoted) => quoted.Length > QuotedLengthMax ? $"{quoted[..QuotedLengthMax]}..." : quoted;
    }

    /// <summary>Turns a classic group into a consumer group. Returns null if that fails, or if the group has a third type.</summary>
    protected override IImageMembership? MembershipOf(Group group, ConsumerGroupHeartbeatRequest request, ref string? refusal) =>
        group.Membership switch
        {
            ClassicMembership { IsEmpty: true } => group.ChangeMembership(new ConsumerMembership(group, Table)),
            ClassicMembership classic => upgrades.TryUpgrade(classic, request, out refusal),
            _ => group.Membership as ConsumerMembership,
        };

    protected override long BytesNeeded(Membership membership, GroupCall call, ConsumerGroupHeartbeatRequest request)
    {
        ConsumerMember? known = (membership as ConsumerMembership)?.Image.Members.GetValueOrDefault(request.MemberId);
        NameList topics = request.SubscribedTopicNames is { } names ? NameList.From(names) : known?.Topics ?? NameList.Empty;
        long newBytes = topics.Bytes + (sizeof(char) * (request.SubscribedTopicRegex?.Length ?? 0));
        if (known is not null) return newBytes - known.Topics.Bytes;
        return newBytes + new ConsumerMember { Id = request.MemberId }.Bytes;
    }
}
