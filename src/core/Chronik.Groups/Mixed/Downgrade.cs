namespace Chronik.Groups;

/// <summary>
/// Makes a consumer group classic when only classic members are left. It waits until each has its target. Then generation, leader and
/// partitions stay as they are, and no client notices.
/// </summary>
internal static class Downgrade
{
    public static bool IsDue(ConsumerGroup group) =>
        !group.Members.IsEmpty && group.Epoch == group.AssignmentEpoch
        && group.Classic.Members.Count == group.Members.Count && group.AreAllAtTarget;

    public static void Run(ConsumerMembership consumers, GroupTable table)
    {
        ConsumerGroup image = consumers.Image;
        ClassicMembership classic = consumers.Group.ChangeMembership(new ClassicMembership(consumers.Group, table)
        {
            Generation = image.Epoch,
            ProtocolType = ConsumerSubscription.ProtocolType,
            ProtocolName = ClassicSubgroup.ProtocolOf(image),
        });
        foreach (ConsumerMember member in image.Members.Values)
        {
            GroupMember classicMember = new(member.Id, member.InstanceId, member.ClientId, member.ClientHost)
            {
                SessionTimeoutMs = member.Classic!.SessionTimeoutMs,
                RebalanceTimeoutMs = member.RebalanceTimeoutMs,
                Protocols = member.Classic.Protocols,
                Assignment = ClassicMessages.AssignmentOf(member, table.Topics!),
            };
            classic.Add(classicMember);
            classic.RestartSession(classicMember);
        }

        classic.LeaderId = image.Classic.LeaderId;
        classic.Restore(GroupState.Stable, table.Now);
        classic.LearnSubscriptions();

        // CommittedMetadata is the record that the coordinator appends again before the old part of the log is deleted. It is set
        // before the write, so that the group also survives if the write fails. The log then still has the group as a consumer group.
        classic.CommittedMetadata = GroupRecords.Metadata(classic, assignments: null).Value;
        classic.AppendMetadata(assignments: null, _ => { });
    }
}
