using Chronik.Model;
using Chronik.Protocol.Messages;

namespace Chronik.Groups;

/// <summary>Computes a share group's next image and its responses from a batch of heartbeats, timers and answers of leaders.</summary>
/// <remarks>
/// A subscribed partition is first initializing. It is initialized once its leader has state for the group, and only then assigned.
/// </remarks>
internal sealed class ShareStep(ShareGroup before, GroupTable table, GroupTimings timings)
    : ImageStep<ShareGroup, ShareGroupMember>(before, table, timings)
{
    /// <summary>Part of the topics' hash, so that a group which an older assignor has assigned gets a new assignment.</summary>
    private const long AssignorVersion = 1;

    /// <summary>True when no member has partitions yet, so that the next assignment need not wait.</summary>
    protected override bool IsIdle => base.IsIdle || Before.Initialized.Count == 0;

    /// <summary>The partitions that follow the last known one of their topic. The group must not miss their first records.</summary>
    public static PartitionSet AddedPartitions(ShareGroup image, ITopicCatalogue topics)
    {
        List<PartitionId> added = [];
        foreach ((TopicId topic, ArraySegment<GrantedPartition> known) in image.Known.ByTopic())
        {
            for (int i = known[^1].Id.Partition + 1; i < topics.FindTopic(topic)?.PartitionCount; i++) added.Add(new PartitionId(topic, i));
        }

        return PartitionSet.From(added, ShareGroup.FromStart);
    }

    protected override bool HasWork(ShareGroup image) => image.Initialized.Count > 0;

    protected override GroupAnswer? Admit(GroupInput input)
    {
        ShareGroupHeartbeatRequest heartbeat = (ShareGroupHeartbeatRequest)input.Request!;
        ShareGroupMember? member = Image.Members.GetValueOrDefault(heartbeat.MemberId);
        bool isJoining = heartbeat.MemberEpoch == 0;
        bool isLeaving = heartbeat.MemberEpoch < 0;
        if (member is null && !isJoining) return RefuseUnknown(input);
        if (isLeaving)
        {
            Remove(heartbeat.MemberId);
            return new GroupAnswer(new ShareGroupHeartbeatResponse { MemberId = heartbeat.MemberId, MemberEpoch = heartbeat.MemberEpoch });
        }

        if (member is null)
        {
            if (RefuseIfFull(input) is { } refusal) return refusal;
            member = new ShareGroupMember { Id = heartbeat.MemberId };
            MustRebalance = true;
        }

        // A client that has missed a response still uses its previous epoch.
        bool hasValidEpoch = heartbeat.MemberEpoch == member.Epoch || heartbeat.MemberEpoch == member.PreviousEpoch;
        if (!isJoining && !hasValidEpoch) return RefuseEpoch(input, member, heartbeat.MemberEpoch);

        SeenMembers.Add(heartbeat.MemberId);
        List<string>? names = heartbeat.SubscribedTopicNames; // Null if the subscription is unchanged.
        ShareGroupMember updated = member with
        {
            ClientId = input.Call!.Origin.ClientId,
            ClientHost = input.Call.Origin.ClientHost,
            RackId = heartbeat.RackId ?? member.RackId,
            Topics = names is null || names.SequenceEqual(member.Topics) ? member.Topics : NameList.From(names),
        };
        MustRebalance |= !updated.Topics.Equals(member.Topics);
        PutMember(Image.Members.ContainsKey(member.Id) ? updated : updated with { Target = FirstTarget(updated.Topics) });
        return null;
    }

    /// <summary>Until the next assignment is due, a new member reads the partitions of another member with the same topics.</summary>
    private PartitionSet FirstTarget(NameList topics)
    {
        if ((Image.Members.Count + 1L) * Image.Initialized.Count is 0 or > SimpleAssignor.PairsMax) return PartitionSet.Empty;
        PartitionSet target = Image.Members.Values.FirstOrDefault(other => other.Topics.Equals(topics))?.Target ?? PartitionSet.Empty;

        // The other member may have changed its topics since the last assignment.
        bool isSubscribed = target.ByTopic().All(part => Topics.FindTopic(part.Topic) is { } topic && topics.Contains(topic.Name));
        return isSubscribed ? target : PartitionSet.Empty;
    }

    protected override void ApplyEvent(GroupInput input)
    {
        if (input.Result is SharesChanged change) ApplyEvent(change);
        else if (input.Result is PartitionsAdded)
            Image = Image with { Initializing = Image.Initializing.Union(AddedPartitions(Image, Topics)) };
        else base.ApplyEvent(input);
    }

    private void ApplyEvent(SharesChanged change)
    {
        Image = Image with
        {
            Initialized = Image.Initialized.Union(change.Initialized).Except(change.Ended),
            Initializing = Image.Initializing.Except(change.Initialized).Except(change.Ended),
            ArePartitionsCurrent = false,
        };
        MustRebalance |= !Image.Members.IsEmpty;
    }

    protected override void UpdateGroupEpoch()
    {
        long hash = Image.TopicsHash;
        if (!ReferenceEquals(Image.ComparedWith, Topics))
        {
            Image = Image with { ComparedWith = Topics, ArePartitionsCurrent = false };
            hash = TopicsHash.Of(SubscribedTopics()) ^ AssignorVersion;
        }

        if (RaiseEpochIfChanged(hash) && !Image.ArePartitionsCurrent) UpdatePartitions(SubscribedTopics());
    }

    private CataloguedTopic[] SubscribedTopics() => ExistingTopics(NameList.From(Image.SubscribedNames.Keys));

    /// <summary>Drops the partitions of deleted topics, and marks the subscribed partitions that need state as initializing.</summary>
    private void UpdatePartitions(CataloguedTopic[] subscribed)
    {
        PartitionSet known = PartitionSet.From(Image.Known.Where(partition => Topics.FindTopic(partition.Id.Topic) is not null));
        PartitionSet initializing = PartitionsToInitialize(subscribed, known);
        PartitionSet initialized = Image.Initialized.Intersect(known).Except(initializing);
        Image = Image with { Initializing = initializing, Initialized = initialized, ArePartitionsCurrent = true };
    }

    /// <param name="subscribed">The topics of all members.</param>
    /// <param name="known">The partitions of existing topics that are initializing or initialized already.</param>
    private PartitionSet PartitionsToInitialize(CataloguedTopic[] subscribed, PartitionSet known)
    {
        HashSet<TopicId> knownTopics = [.. known.Select(partition => partition.Id.Topic)];
        bool gotFirstMember = Before.Members.IsEmpty && !Image.Members.IsEmpty;
        List<GrantedPartition> initializing = [.. Image.Initializing.Intersect(known)];
        foreach (CataloguedTopic topic in subscribed)
        {
            for (int i = 0; i < topic.PartitionCount; i++)
            {
                PartitionId partition = new(topic.Id, i);
                if (!known.Contains(partition))
                {
                    // The group must not miss the first records of a partition that was added to one of its topics.
                    int fromStartFlag = knownTopics.Contains(topic.Id) ? ShareGroup.FromStart : 0;
                    initializing.Add(new GrantedPartition(partition, fromStartFlag));
                }
                else if (gotFirstMember && Image.Initialized.Contains(partition))
                {
                    // While the group was empty, a deletion that failed halfway may have removed this leader's state.
                    initializing.Add(new GrantedPartition(partition));
                }
            }
        }

        return PartitionSet.From(initializing);
    }

    protected override void Assign()
    {
        ShareGroupMember[] members = [.. Image.Members.Values];
        Subscriber[] subscribers =
            [.. members.Select(member => new Subscriber(member.Id, InstanceId: null, ExistingTopics(member.Topics), member.Target))];
        PartitionSet[] targets = SimpleAssignor.Assign(subscribers, mayAssign: Image.Initialized.Contains);
        for (int i = 0; i < members.Length; i++) PutMember(members[i] with { Target = targets[i] });
    }

    /// <summary>The response includes the assignment only when the member joins, or does not have it yet.</summary>
    protected override GroupAnswer Answer(GroupInput input)
    {
        ShareGroupHeartbeatRequest heartbeat = (ShareGroupHeartbeatRequest)input.Request!;
        if (!Image.Members.TryGetValue(heartbeat.MemberId, out ShareGroupMember? member)) return RefuseUnknown(input);
        bool hasNewAssignment = heartbeat.MemberEpoch != Image.AssignmentEpoch;
        if (!Image.IsAtTarget(member))
        {
            ShareGroupMember next = member with { PreviousEpoch = member.Epoch, Epoch = Image.AssignmentEpoch };
            member = AdvanceMember(member, next, heartbeat.MemberEpoch);
        }

        return new GroupAnswer(new ShareGroupHeartbeatResponse
        {
            MemberId = member.Id,
            MemberEpoch = member.Epoch,
            HeartbeatIntervalMs = HeartbeatIntervalMs(waits: Image.Initializing.Count > 0),
            Assignment = hasNewAssignment ? ShareMessages.AssignmentOf(member.Target) : null,
        });
    }
}
