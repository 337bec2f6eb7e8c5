using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;

namespace Chronik.Groups;

/// <summary>
/// Admin requests that read or change a share group's progress. Leaders of partitions know it, so each request waits for their
/// answers.
/// </summary>
internal sealed class ShareGroupOffsets(GroupTable table)
{
    public void Describe(GroupCall call, DescribeShareGroupOffsetsRequest request)
    {
        DescribeShareGroupOffsetsResponse response = new();
        int open = request.Groups.Count;
        if (open == 0) table.Reply(call.Token, response);
        foreach (DescribeShareGroupOffsetsRequest.DescribeShareGroupOffsetsRequestGroup asked in request.Groups)
        {
            DescribeShareGroupOffsetsResponse.DescribeShareGroupOffsetsResponseGroup group = new() { GroupId = asked.GroupId };
            response.Groups.Add(group);
            Describe(asked, group, () =>
            {
                if (--open == 0) table.Reply(call.Token, response);
            });
        }
    }

    public void Alter(GroupCall call, AlterShareGroupOffsetsRequest request)
    {
        // An administrator may say where a group begins before its first member comes.
        bool isNew = table.Topics is not null && request.GroupId.Length > 0 && !table.Groups.ContainsKey(request.GroupId);
        if (isNew && table.Create(request.GroupId, out _) is { } group) group.Become(new ShareMembership(group, table));
        if (FindEmpty(call, request, request.GroupId) is not { } membership) return;
        AlterShareGroupOffsetsResponse response = new();
        List<SharePlace> places = [];
        List<AlterShareGroupOffsetsResponse.AlterShareGroupOffsetsResponsePartition> answered = [];
        foreach (AlterShareGroupOffsetsRequest.AlterShareGroupOffsetsRequestTopic topic in request.Topics)
        {
            CataloguedTopic? known = table.Topics!.FindTopic(topic.TopicName);
            AlterShareGroupOffsetsResponse.AlterShareGroupOffsetsResponseTopic result =
                new() { TopicName = topic.TopicName, TopicId = known?.Id.Value ?? Guid.Empty };
            response.Responses.Add(result);
            foreach (AlterShareGroupOffsetsRequest.AlterShareGroupOffsetsRequestPartition partition in topic.Partitions)
            {
                result.Partitions.Add(new() { PartitionIndex = partition.PartitionIndex });
                if (known is not { } there || (uint)partition.PartitionIndex >= (uint)there.PartitionCount || partition.StartOffset < 0)
                {
                    result.Partitions[^1].ErrorCode = (short)KafkaError.UnknownTopicOrPartition;
                    continue;
                }

                places.Add(new SharePlace(new PartitionId(there.Id, partition.PartitionIndex), partition.StartOffset));
                answered.Add(result.Partitions[^1]);
            }
        }

        membership.SendAdminRequest(ShareOrderKind.Reset, places, answers =>
        {
            for (int i = 0; i < answers.Count; i++) answered[i].ErrorCode = (short)answers[i].Error;
            PartitionSet begun =
                PartitionSet.From(places.Where((_, i) => answers[i].Error == KafkaError.None).Select(one => one.Partition));
            membership.Note(begun, PartitionSet.Empty);
            ReplyAfterWrite(membership, call, request, response);
        });
    }

    public void Delete(GroupCall call, DeleteShareGroupOffsetsRequest request)
    {
        if (FindEmpty(call, request, request.GroupId) is not { } membership) return;
        DeleteShareGroupOffsetsResponse response = new();
        HashSet<Guid> topics = [];
        HashSet<TopicId> read = [.. membership.Image.Known.Select(one => one.Id.Topic)];
        foreach (DeleteShareGroupOffsetsRequest.DeleteShareGroupOffsetsRequestTopic topic in request.Topics)
        {
            CataloguedTopic? known = table.Topics!.FindTopic(topic.TopicName);
            response.Responses.Add(new()
            {
                TopicName = topic.TopicName,
                TopicId = known?.Id.Value ?? Guid.Empty,
                ErrorCode = (short)(read.Contains(known?.Id ?? TopicId.None) ? KafkaError.None : KafkaError.UnknownTopicOrPartition),
            });
            if (known is { } there) topics.Add(there.Id.Value);
        }

        PartitionSet gone = PartitionSet.From(membership.Image.Known.Where(one => topics.Contains(one.Id.Topic.Value)));
        membership.End(gone, errors =>
        {
            for (int i = 0; i < errors.Count; i++)
                if (errors[i] != KafkaError.None)
                    response.Responses.Find(topic => topic.TopicId == gone[i].Id.Topic.Value)!.ErrorCode = (short)errors[i];
            PartitionSet ended = PartitionSet.From(gone.Where((_, i) => errors[i] == KafkaError.None));
            membership.Note(PartitionSet.Empty, ended);
            ReplyAfterWrite(membership, call, request, response);
        });
    }

    /// <summary>As in Kafka, an unknown group or partition is no error: the group has not begun there.</summary>
    private void Describe(
        DescribeShareGroupOffsetsRequest.DescribeShareGroupOffsetsRequestGroup asked,
        DescribeShareGroupOffsetsResponse.DescribeShareGroupOffsetsResponseGroup group, Action done)
    {
        if (table.Topics is not { } topics)
        {
            group.ErrorCode = (short)KafkaError.CoordinatorLoadInProgress;
            group.ErrorMessage = GroupTable.TopicsAreUnknown;
            done();
            return;
        }

        PartitionSet begun = table.TryFind(asked.GroupId, out ShareMembership? membership)
            ? membership.Image.Initialized
            : PartitionSet.Empty;
        IEnumerable<(string Name, IEnumerable<int> Partitions)> wanted = asked.Topics is { } named
            ? named.Select(topic => (topic.TopicName, topic.Partitions.AsEnumerable()))
            : begun.ByTopic()
                .Select(topic => (topics.FindTopic(topic.Topic)?.Name ?? "", topic.Partitions.Select(one => one.Id.Partition)));
        List<SharePlace> places = [];
        List<DescribeShareGroupOffsetsResponse.DescribeShareGroupOffsetsResponsePartition> answered = [];
        foreach ((string name, IEnumerable<int> partitions) in wanted)
        {
            CataloguedTopic? known = topics.FindTopic(name);
            DescribeShareGroupOffsetsResponse.DescribeShareGroupOffsetsResponseTopic topic =
                new() { TopicName = name, TopicId = known?.Id.Value ?? Guid.Empty };
            group.Topics.Add(topic);
            foreach (int partition in partitions)
            {
                topic.Partitions.Add(new() { PartitionIndex = partition, StartOffset = -1 });
                if (known is not { } there || (uint)partition >= (uint)there.PartitionCount) continue;
                places.Add(new SharePlace(new PartitionId(there.Id, partition)));
                answered.Add(topic.Partitions[^1]);
            }
        }

        table.Shares.Send(asked.GroupId, ShareOrderKind.Describe, places, answers =>
        {
            for (int i = 0; i < answers.Count; i++)
            {
                answered[i].ErrorCode = (short)answers[i].Error;
                answered[i].StartOffset = answers[i].Start;
                answered[i].LeaderEpoch = answers[i].Epoch;
                answered[i].Lag = answers[i].Open;
            }

            done();
        });
    }

    /// <summary>Returns null after a refusal.</summary>
    private ShareMembership? FindEmpty(GroupCall call, IRequestMessage request, string groupId)
    {
        if (table.Find<ShareMembership>(groupId, "share", out KafkaError error, out string? message) is { } membership)
        {
            if (membership.Group.IsDead) (error, message) = (KafkaError.CoordinatorNotAvailable, "The group is being deleted.");
            else if (membership.WhyBusy is { } reason) (error, message) = (KafkaError.CoordinatorLoadInProgress, reason);
            else if (!membership.IsEmpty) (error, message) = (KafkaError.NonEmptyGroup, $"Group {groupId} has members.");
            else return membership;
        }

        table.Reply(call.Token, GroupResponses.Error(request, call.Version, error, message));
        return null;
    }

    /// <summary>Answers once the log has what the group must remember.</summary>
    private void ReplyAfterWrite(ShareMembership membership, GroupCall call, IRequestMessage request, IResponseMessage response) =>
        table.After(membership.Group.LastWrite, error =>
            table.Reply(call.Token, error == KafkaError.None ? response : GroupResponses.Error(request, call.Version, error)));
}
