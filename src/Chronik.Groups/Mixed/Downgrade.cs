namespace Chronik.Groups;

/// <summary>
/// Makes a consumer group classic when only classic members are left. It waits until each has its target. Then generation, leader and
/// partitions stay as they are, and no client notices.
/// </summary>
internal static class Downgrade
{
    public static bool IsDue(ConsumerGroup group) =>
        !group.Members.IsEmpty && group.Epoch == group.AssignmentEpoch
        && group.Members.Values.All(member => member.Classic is not null && group.IsAtTarget(member));

    public static void Run(ConsumerMembership consumers, GroupTable table)
    {
        ConsumerGroup image = consumers.Image;
        ClassicSubgroup part = new(image);
        ClassicMembership classic = consumers.Group.Become(new ClassicMembership(consumers.Group, table)
        {
            Generation = image.Epoch,
            ProtocolType = ConsumerSubscription.ProtocolType,
            ProtocolName = part.Protocol,
        });
        foreach (ConsumerMember member in part.Members)
        {
            GroupMember next = new(member.Id, member.InstanceId, member.ClientId, member.ClientHost)
            {
                SessionTimeoutMs = member.Classic!.SessionTimeoutMs,
                RebalanceTimeoutMs = member.RebalanceTimeoutMs,
                Protocols = member.Classic.Protocols,
                Assignment = ClassicMessages.AssignmentOf(member, table.Topics!),
            };
            classic.Add(next);
            classic.RestartSession(next);
        }

        classic.LeaderId = part.Leader.Id;
        classic.Restore(GroupState.Stable, table.Now);
        classic.LearnSubscriptions();

        // If this write fails, the log still has the group, as a consumer group. When the log is cut, it needs this record.
        classic.Persisted = GroupRecords.Metadata(classic, null).Value;
        classic.Write(null, _ => { });
    }
}
