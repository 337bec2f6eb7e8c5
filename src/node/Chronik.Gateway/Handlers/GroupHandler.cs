using Chronik.Gateway.Network;
using Chronik.Groups;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Security;

namespace Chronik.Gateway.Handlers;

/// <summary>Serves an API that a group's coordinator answers (<see cref="GroupCoordinator.Ask"/>).</summary>
internal abstract class GroupHandler<TRequest, TResponse>(GatewayServices services, ApiKey key)
    : ApiHandler<TRequest, TResponse>(services, key)
    where TRequest : class, IRequestMessage<TResponse>, IMessage<TRequest>
    where TResponse : class, IResponseMessage
{
    /// <summary>The group of a request. Not called when <see cref="HandleAsync"/> is overridden.</summary>
    protected virtual string GroupIdOf(TRequest body) => throw new NotSupportedException();

    protected override ValueTask<TResponse> HandleAsync(TRequest body, Request request) =>
        AskCoordinatorAsync(GroupIdOf(body), body, request);

    protected sealed override TResponse Failure(TRequest body, Request request, KafkaError error) =>
        (TResponse)GroupResponses.Error(body, request.Version, error);

    /// <summary>Returns NOT_COORDINATOR when the coordinator is not on this node.</summary>
    protected async ValueTask<TResponse> AskCoordinatorAsync(string groupId, TRequest body, Request request)
    {
        IResponseMessage? response =
            await Services.Node.AskGroupCoordinatorAsync(groupId, body, request.Version, OriginOf(request)).ConfigureAwait(false);
        return (TResponse)(response ?? GroupResponses.Error(body, request.Version, KafkaError.NotCoordinator));
    }

    /// <summary>Asks for one part of a long answer, and counts it.</summary>
    protected async ValueTask<TResponse> AskCoordinatorAsync(string groupId, TRequest body, Request request, LongAnswer answer)
    {
        TResponse part = await AskCoordinatorAsync(groupId, body, request).ConfigureAwait(false);
        await answer.CountAsync(part.Write).ConfigureAwait(false);
        return part;
    }

    protected virtual RequestOrigin OriginOf(Request request) => new(request.ClientId, request.Connection.ClientHost)
    {
        User = request.Connection.Principal == Principal.Anonymous ? null : request.Connection.Principal.Text,
    };
}
