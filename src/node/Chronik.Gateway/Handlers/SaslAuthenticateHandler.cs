using Chronik.Gateway.Access;
using Chronik.Gateway.Diagnostics;
using Chronik.Gateway.Network;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;
using Chronik.Security;

namespace Chronik.Gateway.Handlers;

/// <summary>SaslAuthenticate of a client that logs in again. The first login comes before the connection has an actor.</summary>
internal sealed class SaslAuthenticateHandler(GatewayServices services)
    : AuthorizingHandler<SaslAuthenticateRequest, SaslAuthenticateResponse>(services, ApiKey.SaslAuthenticate)
{
    protected override void Authorize(SaslAuthenticateRequest body, RequestAccess<SaslAuthenticateResponse> access) =>
        access.RequireNothing();

    protected override void Serve(SaslAuthenticateRequest body, Request request, RequestAccess<SaslAuthenticateResponse>? access)
    {
        if (request.Connection.Login is { } login && login.Check(request.Key) == RequestVerdict.Serve)
        {
            _ = AnswerAsync(request, login, body.AuthBytes);
            return;
        }

        request.Complete(new SaslAuthenticateResponse
        {
            ErrorCode = (short)KafkaError.IllegalSaslState,
            ErrorMessage = "SaslAuthenticate request received after successful authentication",
        });
    }

    private static async Task AnswerAsync(Request request, ClientLogin login, ReadOnlyMemory<byte> token)
    {
        try
        {
            if (await login.AuthenticateAgainAsync(token).ConfigureAwait(false) is { } response) request.Complete(response);
            else request.Close("the login cannot be checked now");
        }
        catch (Exception e)
        {
            Log.HandlerFailed(request.Connection.Services.Log, e, request.Api, request.Version);
            request.Close("the login failed");
        }
    }
}
