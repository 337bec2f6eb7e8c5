using Chronik.Gateway.Access;
using Chronik.Gateway.Network;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol;

namespace Chronik.Gateway.Handlers;

/// <summary>Describes groups of one kind. Each comes from its own coordinator, and only if the client may see all its topics.</summary>
internal abstract class GroupDescribeHandler<TRequest, TResponse, TGroup>(GatewayServices services, ApiKey key)
    : GroupHandler<TRequest, TResponse>(services, key)
    where TRequest : class, IRequestMessage<TResponse>, IMessage<TRequest>
    where TResponse : class, IResponseMessage, new()
{
    protected abstract List<string> GroupIdsOf(TRequest body);

    protected abstract TRequest RequestFor(string groupId);

    protected abstract List<TGroup> GroupsOf(TResponse response);

    protected abstract TGroup Refused(string groupId, KafkaError error, string? message);

    /// <summary>Deleted topics have empty names.</summary>
    protected abstract IEnumerable<string> TopicsOf(TGroup group);

    /// <summary>Adds what the client may do with a described group, if the client has asked for that.</summary>
    protected abstract void AddOperations(TRequest body, Request request, TGroup group);

    protected sealed override void Authorize(TRequest body, RequestAccess<TResponse> access) => access.Filter(
        GroupIdsOf(body), AclOperation.Describe, group => AclResource.Group(group),
        (answer, group, error) => GroupsOf(answer).Add(Refused(group, error, null)));

    protected sealed override async ValueTask<TResponse> HandleAsync(TRequest body, Request request)
    {
        TResponse response = new();
        LongAnswer answer = new(request);
        foreach (string groupId in GroupIdsOf(body))
        {
            TResponse part = await AskCoordinatorAsync(groupId, RequestFor(groupId), request, answer).ConfigureAwait(false);
            foreach (TGroup group in GroupsOf(part))
            {
                AddOperations(body, request, group);
                bool isHidden = Services.Access.IsUsed
                    && TopicsOf(group).Distinct().Any(topic => topic.Length > 0 && !MayDescribe(request, AclResource.Topic(topic)));
                GroupsOf(response).Add(isHidden
                    ? Refused(groupId, KafkaError.TopicAuthorizationFailed, "The group has topics that this client may not describe.")
                    : group);
            }
        }

        return response;
    }
}
