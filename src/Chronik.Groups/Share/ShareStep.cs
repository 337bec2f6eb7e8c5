using Chronik.Model;
using Chronik.Protocol.Messages;

namespace Chronik.Groups;

/// <summary>Decides about inputs of a share group.</summary>
internal sealed class ShareStep(ShareGroup before, GroupTable table, GroupTimings timings)
    : ImageStep<ShareGroup, ShareGroupMember>(before, table, timings)
{
    protected override bool IsIdle => base.IsIdle || Before.Initialized.Count == 0;

    protected override GroupAnswer? Admit(GroupInput input)
    {
        ShareGroupHeartbeatRequest heartbeat = (ShareGroupHeartbeatRequest)input.Request!;
        ShareGroupMember? member = Image.Members.GetValueOrDefault(heartbeat.MemberId);
        if (member is null && heartbeat.MemberEpoch != 0) return RefuseUnknown(input);
        if (heartbeat.MemberEpoch < 0)
        {
            Remove(heartbeat.MemberId);
            return new GroupAnswer(new ShareGroupHeartbeatResponse { MemberId = heartbeat.MemberId, MemberEpoch = heartbeat.MemberEpoch });
        }

        if (heartbeat.MemberEpoch > 0 && heartbeat.MemberEpoch != member!.Epoch && heartbeat.MemberEpoch != member.PreviousEpoch)
            return RefuseEpoch(input, member, heartbeat.MemberEpoch);
        if (member is null && RefuseIfFull(input) is { } full) return full;
        SeenMembers.Add(heartbeat.MemberId);
        MustRebalance |= member is null;
        member ??= new ShareGroupMember { Id = heartbeat.MemberId };
        List<string>? names = heartbeat.SubscribedTopicNames;
        ShareGroupMember updated = member with
        {
            ClientId = input.Call!.Origin.ClientId,
            ClientHost = input.Call.Origin.ClientHost,
            RackId = heartbeat.RackId ?? member.RackId,
            Topics = names is null || names.SequenceEqual(member.Topics) ? member.Topics : NameList.From(names),
        };
        MustRebalance |= !updated.Topics.Equals(member.Topics);
        Put(updated);
        return null;
    }

    protected override void Note(GroupInput input)
    {
        if (input.Result is SharesChanged change) Note(change);
        else base.Note(input);
    }

    private void Note(SharesChanged change)
    {
        Image = Image with
        {
            Initialized = Image.Initialized.Union(change.Initialized).Except(change.Ended),
            Initializing = Image.Initializing.Except(change.Initialized).Except(change.Ended),
        };
        MustRebalance |= !Image.Members.IsEmpty;
    }

    protected override void CompareTopics()
    {
        if (!MustRebalance && ReferenceEquals(Image.ComparedWith, Topics)) return;
        Image = Image with { ComparedWith = Topics };
        CataloguedTopic[] subscribed = Existing(NameList.From(Image.Members.Values.SelectMany(member => member.Topics)));
        if (RaiseEpoch(TopicsHash.Of(subscribed))) Begin(subscribed);
    }

    /// <summary>
    /// Notes the partitions that the group does not read yet. After a time without members, all leaders are asked again: one may have
    /// forgotten the group, when its deletion did not succeed everywhere.
    /// </summary>
    private void Begin(CataloguedTopic[] subscribed)
    {
        PartitionSet known = PartitionSet.From(Image.Known.Where(one => Topics.FindTopic(one.Id.Topic) is not null));
        HashSet<TopicId> read = [.. known.Select(one => one.Id.Topic)];
        bool beginsAgain = Before.Members.IsEmpty && !Image.Members.IsEmpty;
        List<GrantedPartition> beginning = [.. Image.Initializing.Where(one => known.Contains(one.Id))];
        foreach (CataloguedTopic topic in subscribed)
        {
            for (int i = 0; i < topic.PartitionCount; i++)
            {
                PartitionId partition = new(topic.Id, i);
                bool isKnown = known.Contains(partition);
                if (!isKnown) beginning.Add(new GrantedPartition(partition, read.Contains(topic.Id) ? ShareGroup.FromStart : 0));
                else if (beginsAgain && Image.Initialized.Contains(partition)) beginning.Add(new GrantedPartition(partition));
            }
        }

        PartitionSet all = PartitionSet.From(beginning);
        PartitionSet begun = PartitionSet.From(Image.Initialized.Where(one => known.Contains(one.Id))).Except(all);
        if (!all.Equals(Image.Initializing) || !begun.Equals(Image.Initialized))
            Image = Image with { Initializing = all, Initialized = begun };
    }

    protected override void Assign()
    {
        ShareGroupMember[] members = [.. Image.Members.Values];
        PartitionSet[] targets = SimpleAssignor.Assign(
            [.. members.Select(member => new Subscriber(member.Id, null, Existing(member.Topics), member.Target))],
            Image.Initialized.Contains);
        for (int i = 0; i < members.Length; i++) Put(members[i] with { Target = targets[i] });
    }

    /// <summary>Names the assignment when the member does not have it yet, or joins.</summary>
    protected override GroupAnswer Answer(GroupInput input)
    {
        ShareGroupHeartbeatRequest heartbeat = (ShareGroupHeartbeatRequest)input.Request!;
        if (!Image.Members.TryGetValue(heartbeat.MemberId, out ShareGroupMember? member)) return RefuseUnknown(input);
        bool hasNewAssignment = heartbeat.MemberEpoch != Image.AssignmentEpoch;
        if (!Image.IsAtTarget(member))
            member = Advance(member, member with { PreviousEpoch = member.Epoch, Epoch = Image.AssignmentEpoch }, heartbeat.MemberEpoch);
        return new GroupAnswer(new ShareGroupHeartbeatResponse
        {
            MemberId = member.Id,
            MemberEpoch = member.Epoch,
            HeartbeatIntervalMs = HeartbeatIntervalMs(waits: Image.Initializing.Count > 0),
            Assignment = hasNewAssignment ? ShareMessages.AssignmentOf(member.Target) : null,
        });
    }
}
