using Chronik.Gateway.Access;
using Chronik.Gateway.Network;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;

namespace Chronik.Gateway.Handlers;

/// <summary>DeleteTopics: by name; from version 6 on also by id.</summary>
internal sealed class DeleteTopicsHandler(GatewayServices services)
    : ApiHandler<DeleteTopicsRequest, DeleteTopicsResponse>(services, ApiKey.DeleteTopics)
{
    private const short FirstVersionWithQuota = 5;
    private const short FirstVersionWithTopicIds = 6;

    protected override void Authorize(DeleteTopicsRequest body, RequestAccess<DeleteTopicsResponse> access)
    {
        if (access.Allows(AclOperation.Delete, AclResource.Cluster, isAudited: false)) return;
        if (access.Version < FirstVersionWithTopicIds)
        {
            Filter(body.TopicNames, AclOperation.Describe, name => AclResource.Topic(name), name => name);
            Filter(body.TopicNames, AclOperation.Delete, name => AclResource.Topic(name), name => name);
            return;
        }

        // Without the permission to see a topic, a client does not learn whether its name exists.
        Filter(body.Topics, AclOperation.Describe, topic => topic.Name is { } name ? AclResource.Topic(name) : null, topic => topic.Name);
        Filter(
            body.Topics, AclOperation.Delete, topic => topic.Name is { } name ? AclResource.Topic(name) : access.Topic(topic.TopicId),
            topic => topic.Name ?? NameOf(topic.TopicId), topic => new TopicId(topic.TopicId));

        void Filter<T>(
            List<T> topics, AclOperation operation, Func<T, AclResource?> resourceOf, Func<T, string?> nameOf,
            Func<T, TopicId>? idOf = null) =>
            access.Filter(topics, operation, resourceOf, (answer, topic, error) => answer.Responses.Add(
                Describe(nameOf(topic), idOf?.Invoke(topic) ?? TopicId.None, error, null, access.Version)));

        string? NameOf(Guid id) =>
            access.Topic(id) is { } topic && access.Allows(AclOperation.Describe, topic, isAudited: false) ? topic.Name : null;
    }

    protected override async ValueTask<DeleteTopicsResponse> HandleAsync(DeleteTopicsRequest body, Request request)
    {
        (IReadOnlyList<TopicReference> topics, IReadOnlyList<TopicReference> throttled) =
            request.Connection.Quota.CountChanges(request, References(body, request.Version), PartitionsOf, FirstVersionWithQuota);
        TimeSpan timeout = Services.Limits.AdminTimeoutFor(body.TimeoutMs);
        IReadOnlyList<ItemResult> results = await Services.Node.SubmitAsync(new DeleteTopics([.. topics]), timeout).ConfigureAwait(false);
        DeleteTopicsResponse response = new();
        for (int i = 0; i < topics.Count; i++)
        {
            TopicResult result = (TopicResult)results[i];
            TopicId id = result.Id == TopicId.None ? topics[i].Id : result.Id;
            response.Responses.Add(Describe(result.Name ?? topics[i].Name, id, result.Error, result.Message, request.Version));
        }

        foreach (TopicReference topic in throttled)
            response.Responses.Add(Describe(topic.Name, topic.Id, KafkaError.ThrottlingQuotaExceeded, null, request.Version));

        return response;
    }

    protected override DeleteTopicsResponse Failure(DeleteTopicsRequest body, Request request, KafkaError error) =>
        new() { Responses = [.. References(body, request.Version).Select(t => Describe(t.Name, t.Id, error, null, request.Version))] };

    private int PartitionsOf(TopicReference reference)
    {
        MetadataImage image = Services.Node.Metadata;
        TopicImage? topic = reference.Name is { } name
            ? image.Topics.GetValueOrDefault(name)
            : image.TopicsById.GetValueOrDefault(reference.Id);
        return topic?.Partitions.Length ?? 0;
    }

    private static TopicReference[] References(DeleteTopicsRequest body, short version) => version >= FirstVersionWithTopicIds
        ? [.. body.Topics.Select(topic => new TopicReference(topic.Name, new TopicId(topic.TopicId)))]
        : [.. body.TopicNames.Select(TopicReference.ByName)];

    private static DeleteTopicsResponse.DeletableTopicResult Describe(
        string? name, TopicId id, KafkaError error, string? message, short version) => new()
        {
            Name = name ?? (version >= FirstVersionWithTopicIds ? null : ""),
            TopicId = id.Value,
            ErrorCode = (short)error,
            ErrorMessage = message,
        };
}
