using Chronik.Gateway.Access;
using Chronik.Gateway.Network;
using Chronik.Gateway.Topics;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;

namespace Chronik.Gateway.Handlers;

/// <summary>DescribeTopicPartitions: topics in the order of their names, page by page (KIP-966).</summary>
internal sealed class DescribeTopicPartitionsHandler(GatewayServices services)
    : ApiHandler<DescribeTopicPartitionsRequest, DescribeTopicPartitionsResponse>(services, ApiKey.DescribeTopicPartitions)
{
    protected override void Authorize(DescribeTopicPartitionsRequest body, RequestAccess<DescribeTopicPartitionsResponse> access)
    {
        string first = body.Cursor?.TopicName ?? "";
        access.Filter(body.Topics, AclOperation.Describe, topic => AclResource.Topic(topic.Name), (answer, topic, error) =>
        {
            if (string.CompareOrdinal(topic.Name, first) >= 0) answer.Topics.Add(Refused(topic.Name, error));
        });
    }

    protected override ValueTask<DescribeTopicPartitionsResponse> HandleAsync(DescribeTopicPartitionsRequest body, Request request)
    {
        MetadataImage image = Services.Node.Metadata;
        IEnumerable<string> asked = body.Topics.Count == 0
            ? image.Topics.Keys.Where(name => MayDescribe(request, AclResource.Topic(name)))
            : body.Topics.Select(topic => topic.Name).Distinct(StringComparer.Ordinal);
        string first = body.Cursor?.TopicName ?? "";
        int partitionsLeft = Math.Clamp(body.ResponsePartitionLimit, 1, Services.Limits.DescribePartitions);
        DescribeTopicPartitionsResponse response = new();
        PartitionStates states = new(Services.Node, request.Connection.Brokers, knowsListenerNotFound: true);
        foreach (string name in asked.Where(name => string.CompareOrdinal(name, first) >= 0).Order(StringComparer.Ordinal))
        {
            if (!image.Topics.TryGetValue(name, out TopicImage? topic))
            {
                KafkaError unknown = Services.Node.IsStale ? KafkaError.LeaderNotAvailable : KafkaError.UnknownTopicOrPartition;
                response.Topics.Add(Refused(name, TopicNames.Refusal(name) is null ? unknown : KafkaError.InvalidTopicException));
                continue;
            }

            int from = body.Cursor is { } cursor && cursor.TopicName == name ? Math.Max(0, cursor.PartitionIndex) : 0;
            int count = Math.Clamp(topic.Partitions.Length - from, 0, partitionsLeft);
            if (count > 0 || topic.Partitions.Length == 0)
                response.Topics.Add(Describe(topic, from, count, states, OperationsOf(request, AclResource.Topic(name))));
            partitionsLeft -= count;
            if (from + count >= topic.Partitions.Length && partitionsLeft > 0) continue;
            response.NextCursor = NextPageCursor(topic, from + count, asked);
            if (response.NextCursor is not null) break;
        }

        int self = Services.Node.Id.Value;
        request.Connection.StaleAnswers.OnAnswer(response.Topics.Exists(topic => topic.Partitions.Exists(one => one.LeaderId == self)));
        return new(response);
    }

    protected override DescribeTopicPartitionsResponse Failure(DescribeTopicPartitionsRequest body, Request request, KafkaError error) =>
        new() { Topics = [.. body.Topics.Select(topic => Refused(topic.Name, error))] };

    // The next page starts in this topic, or at the next name. Null after the last page.
    private static DescribeTopicPartitionsResponse.PageCursor? NextPageCursor(TopicImage topic, int partition, IEnumerable<string> asked)
    {
        if (partition < topic.Partitions.Length) return new() { TopicName = topic.Name, PartitionIndex = partition };
        string? next = asked.Where(name => string.CompareOrdinal(name, topic.Name) > 0).Min(StringComparer.Ordinal);
        return next is null ? null : new() { TopicName = next, PartitionIndex = 0 };
    }

    private DescribeTopicPartitionsResponse.DescribeTopicPartitionsResponseTopic Describe(
        TopicImage topic, int from, int count, in PartitionStates states, int operations)
    {
        DescribeTopicPartitionsResponse.DescribeTopicPartitionsResponseTopic described = new()
        {
            Name = topic.Name,
            TopicId = topic.Id.Value,
            IsInternal = TopicNames.IsInternal(topic.Name),
            TopicAuthorizedOperations = operations,
        };
        for (int i = from; i < from + count; i++)
        {
            PartitionState state = states.Of(topic, i);
            described.Partitions.Add(new()
            {
                PartitionIndex = i,
                ErrorCode = (short)state.Error,
                LeaderId = state.Leader.Value,
                LeaderEpoch = state.Epoch.Value,
                ReplicaNodes = state.Replicas,
                IsrNodes = state.Isr,
                OfflineReplicas = state.Offline,

                // Java's client cannot handle null for these lists.
                EligibleLeaderReplicas = [],
                LastKnownElr = [],
            });
        }

        return described;
    }

    private static DescribeTopicPartitionsResponse.DescribeTopicPartitionsResponseTopic Refused(string name, KafkaError error) =>
        new() { Name = name, ErrorCode = (short)error };
}
