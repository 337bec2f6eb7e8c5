using System.Diagnostics.CodeAnalysis;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;

namespace Chronik.Groups;

/// <summary>
/// Requests of classic members in a consumer group. The coordinator assigns the partitions: JoinGroup returns the member's epoch as the
/// generation, SyncGroup its partitions, and Heartbeat tells the member to join again when it has to give back or can get partitions.
/// </summary>
internal sealed class MixedGroups(GroupTable table, Func<Guid> newId)
{
    /// <summary>Finds a consumer group with members.</summary>
    public bool TryFind(string groupId, [NotNullWhen(true)] out ConsumerMembership? group) =>
        table.TryFind(groupId, out group) && !group.Group.IsDead && !group.Image.Members.IsEmpty;

    public void Join(ConsumerMembership group, JoinAttempt join)
    {
        JoinGroupRequest request = join.Request;
        KafkaError error = CheckAvailable(out string? refusal);
        if (error != KafkaError.None)
        {
            Refuse(error, refusal);
            return;
        }

        if (group.Config.Migration == GroupMigration.Disabled && !group.Image.Members.ContainsKey(request.MemberId))
        {
            Refuse(KafkaError.InconsistentGroupProtocol, $"{GroupConfig.MigrationKey} = disabled keeps classic members out of {group.Id}");
            return;
        }

        if (ClassicJoin.From(join, table.Topics!) is not { } classic)
        {
            Refuse(KafkaError.InconsistentGroupProtocol, null);
            return;
        }

        long bytesBefore = group.Image.Members.GetValueOrDefault(request.MemberId)?.Bytes ?? 0;
        ConsumerMember joiningMember = new()
        {
            Id = request.MemberId,
            Topics = NameList.From(classic.Heartbeat.SubscribedTopicNames!),
            Classic = classic.Client,
        };
        error = table.Limits.Memory.CheckRoom(group, joiningMember.Bytes - bytesBefore, out refusal);
        if (error != KafkaError.None) Refuse(error, refusal);
        else if (join.NeedsId)
            table.Reply(join.Call.Token, GroupResponses.JoinError(join.MakeId(newId()), join.Call.Version, KafkaError.MemberIdRequired));
        else
        {
            if (request.MemberId.Length == 0) classic.Heartbeat.MemberId = join.MakeId(newId());
            group.Take(new GroupInput(join.Call, request) { Join = classic });
        }

        void Refuse(KafkaError refused, string? reason) =>
            table.Reply(join.Call.Token, GroupResponses.JoinError(request.MemberId, join.Call.Version, refused), reason);
    }

    /// <summary>Heartbeat and LeaveGroup.</summary>
    public void HeartbeatOrLeave(GroupCall call, IRequestMessage request, ConsumerMembership group)
    {
        KafkaError error = CheckAvailable(out string? refusal);
        if (error == KafkaError.None) group.Take(new GroupInput(call, request));
        else table.Reply(call.Token, GroupResponses.Error(request, call.Version, error), refusal);
    }

    public void Sync(GroupCall call, SyncGroupRequest request, ConsumerMembership group)
    {
        KafkaError error = group.Image.ValidateClassic(request.MemberId, request.GroupInstanceId);
        if (error == KafkaError.None && table.Topics is null) error = KafkaError.CoordinatorNotAvailable;
        ConsumerMember? member = group.Image.Members.GetValueOrDefault(request.MemberId);
        if (error == KafkaError.None && request.GenerationId != member!.Epoch) error = KafkaError.IllegalGeneration;

        // The upgrade to a consumer group is not written yet. The log still has the classic group, maybe with newer assignments.
        if (error == KafkaError.None && group.PendingTombstones.Count > 0) error = KafkaError.RebalanceInProgress;
        if (error != KafkaError.None)
        {
            table.Reply(call.Token, new SyncGroupResponse { ErrorCode = (short)error });
            return;
        }

        group.RestartSession(request.MemberId);
        table.Reply(call.Token, new SyncGroupResponse
        {
            ProtocolType = request.ProtocolType,
            ProtocolName = request.ProtocolName,
            Assignment = ClassicMessages.AssignmentOf(member!, table.Topics!),
        });
    }

    private KafkaError CheckAvailable(out string? refusal)
    {
        refusal = table.WhyWritesAreFull;
        return table.WritesAreFull || table.Topics is null ? KafkaError.CoordinatorNotAvailable : KafkaError.None;
    }
}
