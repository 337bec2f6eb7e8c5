using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;

namespace Chronik.Groups;

/// <summary>
/// Admin requests that read or change a share group's start offsets. The partitions' leaders keep these offsets, so each request waits for
/// their answers.
/// </summary>
/// <remarks>
/// A place is a partition to ask about, with its new start offset if there is one. The answers come in the order of the places, and
/// <c>answers[i]</c> fills <c>resultsToFill[i]</c> in the response. A partition is initialized when its leader has state for the group.
/// </remarks>
internal sealed class ShareGroupOffsets(GroupTable table)
{
    public void Describe(GroupCall call, DescribeShareGroupOffsetsRequest request)
    {
        DescribeShareGroupOffsetsResponse response = new();
        int unfinished = request.Groups.Count;
        if (unfinished == 0) table.Reply(call.Token, response);
        foreach (DescribeShareGroupOffsetsRequest.DescribeShareGroupOffsetsRequestGroup requested in request.Groups)
        {
            DescribeShareGroupOffsetsResponse.DescribeShareGroupOffsetsResponseGroup group = new() { GroupId = requested.GroupId };
            response.Groups.Add(group);
            Describe(requested, group, () =>
            {
                unfinished--;
                if (unfinished == 0) table.Reply(call.Token, response);
            });
        }
    }

    public void Alter(GroupCall call, AlterShareGroupOffsetsRequest request)
    {
        // An administrator may say where a group begins before its first member comes.
        bool isNew = table.Topics is not null && request.GroupId.Length > 0 && !table.Groups.ContainsKey(request.GroupId);
        if (isNew && table.Create(request.GroupId, call, out _) is { } group)
            group.ChangeMembership(new ShareMembership(group, table));
        if (FindEmptyOrRefuse(call, request, request.GroupId) is not { } membership) return;
        AlterShareGroupOffsetsResponse response = new();
        List<SharePlace> places = [];
        List<AlterShareGroupOffsetsResponse.AlterShareGroupOffsetsResponsePartition> resultsToFill = [];
        foreach (AlterShareGroupOffsetsRequest.AlterShareGroupOffsetsRequestTopic topic in request.Topics)
        {
            CataloguedTopic? known = table.Topics!.FindTopic(topic.TopicName);
            AlterShareGroupOffsetsResponse.AlterShareGroupOffsetsResponseTopic result =
                new() { TopicName = topic.TopicName, TopicId = known?.Id.Value ?? Guid.Empty };
            response.Responses.Add(result);
            foreach (AlterShareGroupOffsetsRequest.AlterShareGroupOffsetsRequestPartition partition in topic.Partitions)
            {
                result.Partitions.Add(new() { PartitionIndex = partition.PartitionIndex });
                if (known is not { } found || (uint)partition.PartitionIndex >= (uint)found.PartitionCount || partition.StartOffset < 0)
                {
                    result.Partitions[^1].ErrorCode = (short)KafkaError.UnknownTopicOrPartition;
                    continue;
                }

                places.Add(new SharePlace(new PartitionId(found.Id, partition.PartitionIndex), partition.StartOffset));
                resultsToFill.Add(result.Partitions[^1]);
            }
        }

        membership.SendAdminRequest(ShareOrderKind.Reset, places, answers =>
        {
            for (int i = 0; i < answers.Count; i++) resultsToFill[i].ErrorCode = (short)answers[i].Error;
            PartitionSet initialized =
                PartitionSet.From(places.Where((_, i) => answers[i].Error == KafkaError.None).Select(place => place.Partition));
            membership.RecordShareState(initialized, deleted: PartitionSet.Empty);
            ReplyAfterWrite(membership, call, request, response);
        });
    }

    public void Delete(GroupCall call, DeleteShareGroupOffsetsRequest request)
    {
        if (FindEmptyOrRefuse(call, request, request.GroupId) is not { } membership) return;
        DeleteShareGroupOffsetsResponse response = new();
        HashSet<Guid> topics = [];
        HashSet<TopicId> topicsWithState = [.. membership.Image.Known.Select(partition => partition.Id.Topic)];
        foreach (DeleteShareGroupOffsetsRequest.DeleteShareGroupOffsetsRequestTopic topic in request.Topics)
        {
            CataloguedTopic? known = table.Topics!.FindTopic(topic.TopicName);
            bool hasState = topicsWithState.Contains(known?.Id ?? TopicId.None);
            response.Responses.Add(new()
            {
                TopicName = topic.TopicName,
                TopicId = known?.Id.Value ?? Guid.Empty,
                ErrorCode = (short)(hasState ? KafkaError.None : KafkaError.UnknownTopicOrPartition),
            });
            if (known is { } found) topics.Add(found.Id.Value);
        }

        PartitionSet toDelete = PartitionSet.From(membership.Image.Known.Where(partition => topics.Contains(partition.Id.Topic.Value)));
        membership.DeleteShareState(toDelete, errors =>
        {
            for (int i = 0; i < errors.Count; i++)
                if (errors[i] != KafkaError.None)
                    response.Responses.Find(topic => topic.TopicId == toDelete[i].Id.Topic.Value)!.ErrorCode = (short)errors[i];
            PartitionSet deleted = PartitionSet.From(toDelete.Where((_, i) => errors[i] == KafkaError.None));
            membership.RecordShareState(initialized: PartitionSet.Empty, deleted);
            ReplyAfterWrite(membership, call, request, response);
        });
    }

    /// <summary>As in Kafka, an unknown group or partition is no error: the group has not begun there.</summary>
    private void Describe(
        DescribeShareGroupOffsetsRequest.DescribeShareGroupOffsetsRequestGroup requested,
        DescribeShareGroupOffsetsResponse.DescribeShareGroupOffsetsResponseGroup group, Action done)
    {
        if (table.Topics is not { } topics)
        {
            group.ErrorCode = (short)KafkaError.CoordinatorLoadInProgress;
            group.ErrorMessage = GroupTable.TopicsAreUnknown;
            done();
            return;
        }

        PartitionSet initialized = table.TryFind(requested.GroupId, out ShareMembership? membership)
            ? membership.Image.Initialized
            : PartitionSet.Empty;
        IEnumerable<(string Name, IEnumerable<int> Partitions)> wanted = requested.Topics is { } named
            ? named.Select(topic => (topic.TopicName, topic.Partitions.AsEnumerable()))
            : WithTopicNames(initialized, topics);
        List<SharePlace> places = [];
        List<DescribeShareGroupOffsetsResponse.DescribeShareGroupOffsetsResponsePartition> resultsToFill = [];
        foreach ((string name, IEnumerable<int> partitions) in wanted)
        {
            CataloguedTopic? known = topics.FindTopic(name);
            DescribeShareGroupOffsetsResponse.DescribeShareGroupOffsetsResponseTopic topic =
                new() { TopicName = name, TopicId = known?.Id.Value ?? Guid.Empty };
            group.Topics.Add(topic);
            foreach (int partition in partitions)
            {
                topic.Partitions.Add(new() { PartitionIndex = partition, StartOffset = -1 });
                if (known is not { } found || (uint)partition >= (uint)found.PartitionCount) continue;
                places.Add(new SharePlace(new PartitionId(found.Id, partition)));
                resultsToFill.Add(topic.Partitions[^1]);
            }
        }

        table.ShareRequests.Send(requested.GroupId, ShareOrderKind.Describe, places, answers =>
        {
            for (int i = 0; i < answers.Count; i++)
            {
                resultsToFill[i].ErrorCode = (short)answers[i].Error;
                resultsToFill[i].StartOffset = answers[i].Start;
                resultsToFill[i].LeaderEpoch = answers[i].Epoch;
                resultsToFill[i].Lag = answers[i].Open;
                answers[i].Tally?.CopyTo(resultsToFill[i]);
            }

            done();
        });
    }

    private static IEnumerable<(string Name, IEnumerable<int> Partitions)> WithTopicNames(PartitionSet set, ITopicCatalogue topics)
    {
        foreach ((TopicId topic, ArraySegment<GrantedPartition> partitions) in set.ByTopic())
            yield return (topics.FindTopic(topic)?.Name ?? "", partitions.Select(partition => partition.Id.Partition));
    }

    /// <summary>Finds a share group without members. Otherwise answers the request with an error, and returns null.</summary>
    private ShareMembership? FindEmptyOrRefuse(GroupCall call, IRequestMessage request, string groupId)
    {
        ShareMembership? membership = table.Find<ShareMembership>(groupId, "share", out KafkaError findError, out string? findMessage);
        if (membership is null) Refuse(findError, findMessage);
        else if (membership.Group.IsDead) Refuse(KafkaError.CoordinatorNotAvailable, "The group is being deleted.");
        else if (membership.WhyBusy is { } reason) Refuse(KafkaError.CoordinatorLoadInProgress, reason);
        else if (membership.AdmitIfEmpty() is not KafkaError.None and var refusal)
            Refuse(refusal, refusal == KafkaError.NonEmptyGroup ? $"Group {groupId} has members." : "The group is changing.");
        else return membership;
        return null;

        void Refuse(KafkaError error, string? message) =>
            table.Reply(call.Token, GroupResponses.Error(request, call.Version, error, message));
    }

    /// <summary>Answers once the log has what the group must remember.</summary>
    private void ReplyAfterWrite(ShareMembership membership, GroupCall call, IRequestMessage request, IResponseMessage response) =>
        table.After(membership.Group.LastWrite, error =>
            table.Reply(call.Token, error == KafkaError.None ? response : GroupResponses.Error(request, call.Version, error)));
}
