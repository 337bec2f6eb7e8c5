using Chronik.Gateway.Access;
using Chronik.Gateway.Network;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;

namespace Chronik.Gateway.Handlers;

/// <summary>CreateTopics: creates each topic independently. The answer comes once the partitions on this node have a leader.</summary>
internal sealed class CreateTopicsHandler(GatewayServices services)
    : ApiHandler<CreateTopicsRequest, CreateTopicsResponse>(services, ApiKey.CreateTopics)
{
    private const short FirstVersionWithQuota = 6;

    protected override void Authorize(CreateTopicsRequest body, RequestAccess<CreateTopicsResponse> access)
    {
        if (!access.Allows(AclOperation.Create, AclResource.Cluster, isAudited: false))
        {
            access.Filter(
                body.Topics, AclOperation.Create,
                topic => topic.Name == TopicNames.ClusterMetadata ? null : AclResource.Topic(topic.Name),
                Refuse);
        }

        CreationAccess creation = new(Services.Access, access.Metadata, access.Client);
        access.Filter(body.Topics, topic => creation.FindRefusal(Read(topic)), (answer, topic, refusal) =>
            answer.Topics.Add(Describe(topic.Name, new TopicResult(refusal.Error, refusal.Message, topic.Name, TopicId.None))));
        access.AmendAnswer(answer =>
        {
            foreach (CreateTopicsResponse.CreatableTopicResult topic in answer.Topics.Where(topic => topic.ErrorCode == 0))
                if (!access.Allows(AclOperation.DescribeConfigs, AclResource.Topic(topic.Name), isAudited: false)) HideConfigs(topic);
        });
    }

    protected override async ValueTask<CreateTopicsResponse> HandleAsync(CreateTopicsRequest body, Request request)
    {
        if (AnswerEstimate.Of(body, Services) > Services.Limits.LargestAnswerBytes) throw new AnswerTooLargeException(Services.Limits);
        (IReadOnlyList<CreateTopicsRequest.CreatableTopic> topics, IReadOnlyList<CreateTopicsRequest.CreatableTopic> throttled) =
            request.Connection.Quota.CountChanges(
                request, body.Topics, topic => body.ValidateOnly ? 0 : NewPartitions(topic), FirstVersionWithQuota);
        CreateTopics command = new([.. topics.Select(Read)], body.ValidateOnly);
        IReadOnlyList<ItemResult> results =
            await Services.Node.SubmitAsync(command, Services.Limits.AdminTimeoutFor(body.TimeoutMs)).ConfigureAwait(false);
        CreateTopicsResponse response = new();
        for (int i = 0; i < results.Count; i++) response.Topics.Add(Describe(topics[i].Name, (TopicResult)results[i]));
        foreach (CreateTopicsRequest.CreatableTopic topic in throttled)
            response.Topics.Add(Describe(topic.Name, new TopicResult(KafkaError.ThrottlingQuotaExceeded, null, topic.Name, TopicId.None)));
        return response;
    }

    protected override CreateTopicsResponse Failure(CreateTopicsRequest body, Request request, KafkaError error) =>
        RefusedAll(body, error, null);

    protected override CreateTopicsResponse TooLarge(CreateTopicsRequest body, Request request, string reason) =>
        RefusedAll(body, KafkaError.InvalidRequest, reason);

    private static CreateTopicsResponse RefusedAll(CreateTopicsRequest body, KafkaError error, string? message) =>
        new() { Topics = body.Topics.ConvertAll(topic => Describe(topic.Name, new TopicResult(error, message, topic.Name, TopicId.None))) };

    private static void Refuse(CreateTopicsResponse answer, CreateTopicsRequest.CreatableTopic topic, KafkaError error) =>
        answer.Topics.Add(Describe(topic.Name, new TopicResult(error, null, topic.Name, TopicId.None)));

    private static void HideConfigs(CreateTopicsResponse.CreatableTopicResult topic)
    {
        topic.TopicConfigErrorCode = (short)KafkaError.TopicAuthorizationFailed;
        topic.NumPartitions = -1;
        topic.ReplicationFactor = -1;
        topic.Configs = [];
    }

    private int NewPartitions(CreateTopicsRequest.CreatableTopic topic)
    {
        MetadataImage image = Services.Node.Metadata;
        if (image.Topics.ContainsKey(topic.Name)) return 0;
        if (topic.Assignments.Count > 0) return topic.Assignments.Count;
        return topic.NumPartitions == -1
            ? BrokerConfigs.IntValue(image, Services.Node.Id, Services.Node.Settings, "num.partitions")
            : topic.NumPartitions;
    }

    private static NewTopic Read(CreateTopicsRequest.CreatableTopic topic) => new()
    {
        Name = topic.Name,
        PartitionCount = topic.NumPartitions,
        ReplicationFactor = topic.ReplicationFactor,
        Assignments = [.. topic.Assignments.Select(Read)],
        Configs = [.. topic.Configs.Select(config => KeyValuePair.Create(config.Name, config.Value))],
    };

    private static PartitionAssignment Read(CreateTopicsRequest.CreatableReplicaAssignment assignment) =>
        new(assignment.PartitionIndex, [.. assignment.BrokerIds.Select(id => new NodeId(id))]);

    // Java's client reads the configs of every topic, so they must not be null, not even with an error.
    private static CreateTopicsResponse.CreatableTopicResult Describe(string name, TopicResult result) => new()
    {
        Name = name,
        TopicId = result.Id.Value,
        ErrorCode = (short)result.Error,
        ErrorMessage = result.Message,
        NumPartitions = result.PartitionCount,
        ReplicationFactor = (short)result.ReplicationFactor,
        Configs =
        [
            .. result.Configs.Select(config => new CreateTopicsResponse.CreatableTopicConfigs
            {
                Name = config.Key.Name,
                Value = config.Value,
                ReadOnly = config.IsReadOnly,
                ConfigSource = (sbyte)config.Source,
            }),
        ],
    };
}
