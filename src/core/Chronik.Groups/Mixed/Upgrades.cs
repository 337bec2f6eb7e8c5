using Chronik.Model;
using Chronik.Protocol.Messages;

namespace Chronik.Groups;

/// <summary>
/// Turns a classic group with members into a consumer group, when the first member with the consumer protocol (KIP-848) joins. The classic
/// members keep their partitions, and the generation becomes the epoch. The group is written together with the new member.
/// </summary>
internal sealed class Upgrades(GroupTable table, Rebalances rebalances)
{
    /// <param name="classic">The group.</param>
    /// <param name="joining">The new member's first heartbeat.</param>
    /// <param name="refusal">Why the group must stay as it is.</param>
    public ConsumerMembership? TryUpgrade(ClassicMembership classic, ConsumerGroupHeartbeatRequest joining, out string? refusal)
    {
        refusal = Refusal(classic, joining);
        if (refusal is not null) return null;
        if (ImageOf(classic) is not { } image)
        {
            refusal = $"The members of group {classic.Id} have subscriptions or assignments that a consumer group cannot keep.";
            return null;
        }

        foreach (GroupMember member in classic.Members.Values)
            rebalances.FailWaitingRequests(classic, member, KafkaError.RebalanceInProgress);
        ConsumerMembership consumers = classic.Group.ChangeMembership(new ConsumerMembership(classic.Group, table));
        consumers.Load(image);
        consumers.Resume();
        return consumers;
    }

    /// <summary>
    /// Finds an assigned topic that the coordinator does not know, because the topic is new or deleted. A consumer group could not record
    /// who owns its partitions. So the upgrade waits until the topic is known, or no longer assigned.
    /// </summary>
    public string? FindUnknownTopic(ClassicMembership classic)
    {
        if (!classic.IsConsumerGroup) return null;
        IEnumerable<string> assignedTopics = classic.Members.Values.SelectMany(member => ClassicMessages.TopicsOf(member.Assignment));
        return assignedTopics.FirstOrDefault(topic => table.Topics?.FindTopic(topic) is null);
    }

    private string? Refusal(ClassicMembership classic, ConsumerGroupHeartbeatRequest joining)
    {
        GroupMigration policy = table.ConfigOf(classic.Id).Migration;
        if (!policy.HasFlag(GroupMigration.Upgrade))
            return $"Group {classic.Id} has classic members, and {GroupConfig.MigrationKey} = {policy.ToString().ToLowerInvariant()}.";
        if (!classic.IsConsumerGroup) return $"Group {classic.Id} has members of the protocol type {classic.ProtocolType}.";
        bool replacesStaticMember = joining.InstanceId is { } instanceId && classic.TryGetStatic(instanceId, out _);
        return classic.Members.Count + (replacesStaticMember ? 0 : 1) > table.Limits.GroupSizeMax
            ? $"Group {classic.Id} has group.max.size = {table.Limits.GroupSizeMax} members."
            : null;
    }

    /// <summary>The group as a consumer group; null if a subscription or an assignment cannot be converted.</summary>
    private ConsumerGroup? ImageOf(ClassicMembership classic)
    {
        int epoch = classic.Generation;
        ConsumerGroup image = new() { Epoch = epoch, AssignmentEpoch = epoch };
        HashSet<PartitionId> owned = [];
        List<(ConsumerMember Member, ConsumerProtocolSubscription Subscription)> members = [];
        foreach (GroupMember member in classic.Members.Values)
        {
            if (member.Protocols.Count == 0) return null;
            if (ClassicMessages.ReadSubscription(member.Protocols[0].Metadata) is not { } subscription) return null;
            if (ClassicMessages.ReadAssignment(member.Assignment, epoch, table.Topics!) is not { } assigned) return null;
            foreach (GrantedPartition partition in assigned)
                if (!owned.Add(partition.Id)) return null; // Two members have the same partition.
            members.Add((new ConsumerMember
            {
                Id = member.Id,
                InstanceId = member.InstanceId,
                RackId = subscription.RackId,
                ClientId = member.ClientId,
                ClientHost = member.ClientHost,
                RebalanceTimeoutMs = member.RebalanceTimeoutMs,
                Topics = NameList.From(subscription.Topics),
                Epoch = epoch,
                PreviousEpoch = epoch,
                Assigned = assigned,
                Classic = new ClassicClient(member.SessionTimeoutMs, member.Protocols),
            }, subscription));
        }

        foreach ((ConsumerMember member, ConsumerProtocolSubscription subscription) in members)
        {
            // During a rebalance, members may still read their old partitions, although these are assigned to no member.
            List<PartitionId> stillRead = [];
            foreach (PartitionId partition in ClassicMessages.OwnedBy(subscription, table.Topics!))
                if (owned.Add(partition)) stillRead.Add(partition);
            PartitionSet kept = PartitionSet.From(stillRead, epoch);
            PartitionSet all = table.Limits.PlantedFault == GroupFault.ForgetOwners ? PartitionSet.Empty : member.Assigned.Union(kept);
            image = image.With(member with { Assigned = all, Target = all });
        }

        return image;
    }
}
