using Chronik.Model;
using Chronik.Protocol.Messages;

namespace Chronik.Groups;

/// <summary>
/// What administrators ask and change about a share group's progress. Leaders of partitions know it, so each request waits for their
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
        if (FindEmpty(request.GroupId, out KafkaError error, out string? message) is not { } membership)
        {
            table.Reply(call.Token, new AlterShareGroupOffsetsResponse { ErrorCode = (short)error, ErrorMessage = message });
            return;
        }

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

        table.Shares.Send(request.GroupId, ShareOrderKind.Reset, places, answers =>
        {
            for (int i = 0; i < answers.Count; i++) answered[i].ErrorCode = (short)answers[i].Error;
            PartitionSet begun =
                PartitionSet.From(places.Where((_, i) => answers[i].Error == KafkaError.None).Select(one => one.Partition));
            ReplyAfter(membership, call, response, () => membership.Note(begun, PartitionSet.Empty));
        });
    }

    public void Delete(GroupCall call, DeleteShareGroupOffsetsRequest request)
    {
        if (FindEmpty(request.GroupId, out KafkaError error, out string? message) is not { } membership)
        {
            table.Reply(call.Token, new DeleteShareGroupOffsetsResponse { ErrorCode = (short)error, ErrorMessage = message });
            return;
        }

        DeleteShareGroupOffsetsResponse response = new();
        HashSet<Guid> topics = [];
        foreach (DeleteShareGroupOffsetsRequest.DeleteShareGroupOffsetsRequestTopic topic in request.Topics)
        {
            CataloguedTopic? known = table.Topics!.FindTopic(topic.TopicName);
            response.Responses.Add(new()
            {
                TopicName = topic.TopicName,
                TopicId = known?.Id.Value ?? Guid.Empty,
                ErrorCode = (short)(known is null ? KafkaError.UnknownTopicOrPartition : KafkaError.None),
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
            ReplyAfter(membership, call, response, () => membership.Note(PartitionSet.Empty, ended));
        });
    }

    private void Describe(
        DescribeShareGroupOffsetsRequest.DescribeShareGroupOffsetsRequestGroup asked,
        DescribeShareGroupOffsetsResponse.DescribeShareGroupOffsetsResponseGroup group, Action done)
    {
        if (table.Find<ShareMembership>(asked.GroupId, "share", out KafkaError error, out string? message) is not { } membership)
        {
            (group.ErrorCode, group.ErrorMessage) = ((short)error, message);
            done();
            return;
        }

        ITopicCatalogue topics = table.Topics!;
        IEnumerable<(string Name, IEnumerable<int> Partitions)> wanted = asked.Topics is { } named
            ? named.Select(topic => (topic.TopicName, topic.Partitions.AsEnumerable()))
            : membership.Image.Begun.ByTopic()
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
                if (known is not { } there || (uint)partition >= (uint)there.PartitionCount)
                {
                    topic.Partitions[^1].ErrorCode = (short)KafkaError.UnknownTopicOrPartition;
                    continue;
                }

                places.Add(new SharePlace(new PartitionId(there.Id, partition)));
                answered.Add(topic.Partitions[^1]);
            }
        }

        table.Shares.Send(asked.GroupId, ShareOrderKind.Describe, places, answers =>
        {
            for (int i = 0; i < answers.Count; i++)
            {
                answered[i].ErrorCode = (short)answers[i].Error;
                (answered[i].StartOffset, answered[i].LeaderEpoch, answered[i].Lag) = (answers[i].Start, answers[i].Epoch, answers[i].Open);
            }

            done();
        });
    }

    private ShareMembership? FindEmpty(string groupId, out KafkaError error, out string? message)
    {
        (error, message) = (KafkaError.None, null);
        if (!table.TryFind(groupId, out ShareMembership? membership) || membership.Group.IsDead || table.Topics is null)
            (error, message) = (KafkaError.GroupIdNotFound, $"There is no share group {groupId}.");
        else if (!membership.IsEmpty) (error, message) = (KafkaError.NonEmptyGroup, $"Group {groupId} has members.");
        return error == KafkaError.None ? membership : null;
    }

    /// <summary>Answers once the log has what the group must remember.</summary>
    private void ReplyAfter(ShareMembership membership, GroupCall call, Protocol.IResponseMessage response, Action change)
    {
        if (!membership.Group.IsDead) change();
        table.After(table.LastWrite, _ => table.Reply(call.Token, response));
    }
}
