using Chronik.Gateway.Access;
using Chronik.Gateway.Network;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;
using Chronik.Security;

namespace Chronik.Gateway.Handlers;

/// <summary>SaslHandshake of a client that logs in again. The first login comes before the connection has an actor.</summary>
internal sealed class SaslHandshakeHandler(GatewayServices services)
    : AuthorizingHandler<SaslHandshakeRequest, SaslHandshakeResponse>(services, ApiKey.SaslHandshake)
{
    protected override void Authorize(SaslHandshakeRequest body, RequestAccess<SaslHandshakeResponse> access) => access.RequireNothing();

    protected override void Serve(SaslHandshakeRequest body, Request request, RequestAccess<SaslHandshakeResponse>? access)
    {
        // Version 0 is refused: the tokens that follow such a handshake have no headers, and could not be told apart from other requests.
        bool isServed = request.Version > 0 && request.Connection.Login?.Check(request.Key) == RequestVerdict.Serve;
        request.Complete(isServed
            ? request.Connection.Login!.Handshake(body.Mechanism, request.Version)
            : new SaslHandshakeResponse { ErrorCode = (short)KafkaError.IllegalSaslState });
    }
}
