using Chronik.Model;
using Chronik.Protocol;

namespace Chronik.Groups;

/// <summary>Finds or creates the group of a heartbeat, and passes the heartbeat to it.</summary>
internal abstract class ImageHeartbeats<TRequest>(GroupTable table)
    where TRequest : IRequestMessage
{
    protected GroupTable Table => table;

    /// <summary>Returns an error message if one of the ids is empty; otherwise null.</summary>
    protected static string? ValidateIds(string groupId, string memberId, string? rackId)
    {
        if (string.IsNullOrWhiteSpace(groupId)) return "GroupId must not be empty.";
        if (string.IsNullOrWhiteSpace(memberId)) return "MemberId must not be empty.";
        return rackId?.Trim() is "" ? "RackId must not be empty." : null;
    }

    /// <summary>How much larger the group becomes when it applies the member's heartbeat.</summary>
    protected abstract long BytesNeeded(Membership membership, GroupCall call, TRequest request);

    /// <summary>Changes the group's type if necessary. Returns null, maybe with a reason, when that is not possible.</summary>
    protected abstract IImageMembership? MembershipOf(Group group, TRequest request, ref string? refusal);

    /// <summary>Takes a well-formed request.</summary>
    protected void HandleHeartbeat(GroupCall call, TRequest request, string groupId, int memberEpoch)
    {
        if (table.Topics is null)
        {
            Refuse(call, request, KafkaError.CoordinatorLoadInProgress, GroupTable.TopicsAreUnknown);
            return;
        }

        if (table.WhyWritesAreFull is { } overload)
        {
            Refuse(call, request, KafkaError.CoordinatorNotAvailable, overload, isLimit: true);
            return;
        }

        bool isJoining = memberEpoch == 0;
        if (!table.TryFind(groupId, out Group? group) && !isJoining)
        {
            Refuse(call, request, KafkaError.UnknownMemberId, $"There is no group {groupId}.");
            return;
        }

        string? refusal = null;
        group ??= table.Create(groupId, call, out refusal);
        if (group is null) Refuse(call, request, KafkaError.CoordinatorNotAvailable, refusal!, isLimit: true);
        else if (group.IsDead) Refuse(call, request, KafkaError.CoordinatorNotAvailable, "The group is being deleted.");
        else HandleHeartbeat(call, request, group);
    }

    protected void Refuse(GroupCall call, TRequest request, KafkaError error, string message, bool isLimit = false) =>
        table.Reply(call.Token, GroupResponses.Error(request, call.Version, error, message), isLimit ? message : null);

    private void HandleHeartbeat(GroupCall call, TRequest request, Group group)
    {
        // Memory.CheckRoom only checks the memory limits: it returns an error, and sends no answer.
        KafkaError error =
            table.Limits.Memory.CheckRoom(group.Membership, BytesNeeded(group.Membership, call, request), out string? refusal);
        if (error != KafkaError.None) Refuse(call, request, error, refusal!, isLimit: true);
        else if (MembershipOf(group, request, ref refusal) is { } membership) membership.Take(new GroupInput(call, request));
        else Refuse(call, request, KafkaError.GroupIdNotFound, refusal ?? $"Group {group.Id} is a {group.Membership.TypeName} group.");
        table.DropIfUnused(group);
    }
}
