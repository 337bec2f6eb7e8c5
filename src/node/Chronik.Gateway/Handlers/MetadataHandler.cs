using Chronik.Gateway.Access;
using Chronik.Gateway.Lookups;
using Chronik.Gateway.Network;
using Chronik.Gateway.Topics;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;

namespace Chronik.Gateway.Handlers;

/// <summary>
/// Metadata: the brokers, and the topics with their leaders. Creates missing topics if the client and the broker allow it.
/// </summary>
/// <remarks>Null topics mean all, an empty list means none; in version 0, an empty list means all.</remarks>
internal sealed class MetadataHandler(GatewayServices services) : ApiHandler<MetadataRequest, MetadataResponse>(services, ApiKey.Metadata)
{
    private const short FirstVersionWithListenerNotFound = 6;

    protected override void Authorize(MetadataRequest body, RequestAccess<MetadataResponse> access)
    {
        access.Filter(
            body.Topics, AclOperation.Describe, ResourceOf,
            (answer, topic, error) => answer.Topics.Add(
                topic.TopicId == Guid.Empty
                    ? Refused(topic.Name, TopicId.None, error, access.Version)
                    : Refused(null, new TopicId(topic.TopicId), error, access.Version)));

        // The id has priority, as in the answer.
        AclResource? ResourceOf(MetadataRequest.MetadataRequestTopic topic) =>
            topic.TopicId == Guid.Empty && topic.Name is { } name ? AclResource.Topic(name) : access.Topic(topic.TopicId);
    }

    protected override ValueTask<MetadataResponse> HandleAsync(MetadataRequest body, Request request)
    {
        MetadataImage image = Services.Node.Metadata;
        if (body.Topics is not null && body.AllowAutoTopicCreation && TopicsToCreate(body, image) is { Count: > 0 } missing
            && AutoCreates(image) && !Services.Node.IsStale)
            return CreateAndAnswerAsync(body, request, missing);
        return new ValueTask<MetadataResponse>(Answer(body, request, refused: null));
    }

    protected override MetadataResponse Failure(MetadataRequest body, Request request, KafkaError error)
    {
        MetadataResponse response = ResponseWithBrokers(body, request);
        response.ErrorCode = (short)error;
        foreach (MetadataRequest.MetadataRequestTopic topic in body.Topics ?? [])
            response.Topics.Add(Refused(topic.Name ?? "", new TopicId(topic.TopicId), error, request.Version));
        return response;
    }

    private bool AutoCreates(MetadataImage image) =>
        BrokerConfigs.BooleanValue(image, Services.Node.Id, Services.Node.Settings, "auto.create.topics.enable");

    private List<string> TopicsToCreate(MetadataRequest body, MetadataImage image)
    {
        List<string> missing = new();
        foreach (MetadataRequest.MetadataRequestTopic topic in body.Topics!)
        {
            if (topic.Name is not { } name || topic.TopicId != Guid.Empty || image.Topics.ContainsKey(name)) continue;
            if (SchemasTopic.IsOfRegistry(name, Services.Node.Settings)) continue; // The registry creates it, with enough replicas.
            bool mayBeCreated = TopicNames.Refusal(name) is null && !TopicNames.IsInternal(name);
            if (mayBeCreated) missing.Add(name);
        }

        return [.. missing.Distinct()];
    }

    private async ValueTask<MetadataResponse> CreateAndAnswerAsync(MetadataRequest body, Request request, List<string> missing)
    {
        NewTopic[] topics = [.. missing.Select(name => new NewTopic { Name = name })];
        return Answer(body, request, await new AutoTopicCreation(Services).CreateAsync(request, topics).ConfigureAwait(false));
    }

    private MetadataResponse Answer(MetadataRequest body, Request request, IReadOnlyDictionary<string, ItemResult>? refused)
    {
        MetadataResponse response = Describe(body, request, refused);
        if (Services.Node.IsStale && response.Topics.Count > 0) MarkAsStale(response, request);
        return response;
    }

    /// <summary>A topic that is unknown here may exist.</summary>
    private void MarkAsStale(MetadataResponse response, Request request)
    {
        foreach (MetadataResponse.MetadataResponseTopic topic in response.Topics)
        {
            bool isUnknown = (KafkaError)topic.ErrorCode is KafkaError.UnknownTopicOrPartition or KafkaError.UnknownTopicId;
            if (isUnknown) topic.ErrorCode = (short)KafkaError.LeaderNotAvailable;
        }

        int self = Services.Node.Id.Value;
        request.Connection.StaleAnswers.OnAnswer(response.Topics.Exists(topic => topic.Partitions.Exists(one => one.LeaderId == self)));
    }

    private MetadataResponse Describe(MetadataRequest body, Request request, IReadOnlyDictionary<string, ItemResult>? refused)
    {
        MetadataImage image = Services.Node.Metadata;
        MetadataResponse response = ResponseWithBrokers(body, request);
        bool withOperations = body.IncludeTopicAuthorizedOperations;
        PartitionStates states = new(Services.Node, request.Connection.Brokers, request.Version >= FirstVersionWithListenerNotFound);
        if (body.Topics is null || (request.Version == 0 && body.Topics.Count == 0))
        {
            response.Topics = new List<MetadataResponse.MetadataResponseTopic>(image.Topics.Count);
            foreach (TopicImage topic in image.Topics.Values)
                if (MayDescribe(request, AclResource.Topic(topic.Name)))
                    response.Topics.Add(Describe(topic, request, withOperations, states));
            return response;
        }

        // Each topic is described once, as in Kafka. So no request gets more than the whole cluster.
        foreach (MetadataRequest.MetadataRequestTopic asked in body.Topics.DistinctBy(AnswerEstimate.KeyOf))
            response.Topics.Add(Find(asked, image, request, withOperations, states, refused));
        return response;
    }

    private MetadataResponse.MetadataResponseTopic Find(
        MetadataRequest.MetadataRequestTopic asked, MetadataImage image, Request request, bool withOperations, in PartitionStates states,
        IReadOnlyDictionary<string, ItemResult>? refused)
    {
        // The id has priority: Java's admin client sends an empty name with it instead of null.
        TopicId id = new(asked.TopicId);
        if (id != TopicId.None || asked.Name is not { } name)
            return image.TopicsById.TryGetValue(id, out TopicImage? byId)
                ? Describe(byId, request, withOperations, states)
                : Refused(null, id, KafkaError.UnknownTopicId, request.Version);
        if (image.Topics.TryGetValue(name, out TopicImage? topic)) return Describe(topic, request, withOperations, states);
        if (TopicNames.Refusal(name) is not null) return Refused(name, id, KafkaError.InvalidTopicException, request.Version);
        KafkaError error = KafkaError.UnknownTopicOrPartition;
        return Refused(name, id, refused?.GetValueOrDefault(name)?.Error ?? error, request.Version);
    }

    private MetadataResponse ResponseWithBrokers(MetadataRequest body, Request request)
    {
        MetadataResponse response = new()
        {
            ClusterId = Services.Node.ClusterId,
            ControllerId = request.Connection.Brokers.Controller.Value,
            ClusterAuthorizedOperations = body.IncludeClusterAuthorizedOperations
                ? ClusterOperationsOf(request)
                : OperationsOmitted,
        };
        foreach (BrokerAddress broker in request.Connection.Brokers.All())
            response.Brokers.Add(new() { NodeId = broker.Id.Value, Host = broker.Host, Port = broker.Port, Rack = broker.Rack });
        return response;
    }

    private MetadataResponse.MetadataResponseTopic Describe(
        TopicImage topic, Request request, bool withOperations, in PartitionStates states)
    {
        MetadataResponse.MetadataResponseTopic described = new()
        {
            Name = topic.Name,
            TopicId = topic.Id.Value,
            IsInternal = TopicNames.IsInternal(topic.Name),
            TopicAuthorizedOperations = withOperations ? OperationsOf(request, AclResource.Topic(topic.Name)) : OperationsOmitted,
            Partitions = new List<MetadataResponse.MetadataResponsePartition>(topic.Partitions.Length),
        };
        for (int i = 0; i < topic.Partitions.Length; i++)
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
            });
        }

        return described;
    }

    // Only version 12 and later allow a null name.
    private static MetadataResponse.MetadataResponseTopic Refused(string? name, TopicId id, KafkaError error, short version) =>
        new() { Name = name ?? (version >= 12 ? null : ""), TopicId = id.Value, ErrorCode = (short)error };
}
