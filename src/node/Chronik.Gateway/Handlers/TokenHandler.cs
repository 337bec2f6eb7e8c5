using System.Security.Cryptography;
using Chronik.Gateway.Diagnostics;
using Chronik.Gateway.Network;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Security;

namespace Chronik.Gateway.Handlers;

/// <summary>Serves an API of delegation tokens (KIP-48). It needs a client that has proved its identity, and not with a token.</summary>
internal abstract class TokenHandler<TRequest, TResponse>(GatewayServices services, ApiKey key) : ApiHandler(services, key)
    where TRequest : class, IRequestMessage<TResponse>, IMessage<TRequest>
    where TResponse : class, IResponseMessage
{
    protected TokenSettings Settings => Services.Settings.Tokens!;

    protected long NowMs => Services.Time.GetUtcNow().ToUnixTimeMilliseconds();

    public sealed override void Handle(Request request)
    {
        if (request.TryStart<TRequest>() is not { } body) return;
        bool isProved = request.Connection.Principal != Principal.Anonymous && request.Connection.Login?.IsByToken != true;
        if (!isProved) request.Complete(Failure(KafkaError.DelegationTokenRequestNotAllowed));
        else if (Services.Settings.Tokens is null) request.Complete(Failure(KafkaError.DelegationTokenAuthDisabled));
        else _ = AnswerAsync(body, request);
    }

    protected abstract Task<TResponse> ServeAsync(TRequest body, Client client);

    protected abstract TResponse Failure(KafkaError error);

    /// <summary>Changes the metadata.</summary>
    protected async Task<ItemResult> SubmitAsync(MetadataCommand command) =>
        (await Services.Node.SubmitAsync(command, Services.Limits.AdminTimeout).ConfigureAwait(false))[0];

    /// <summary>The id of the token whose password is this HMAC; null when there is none.</summary>
    protected string? FindTokenId(ReadOnlyMemory<byte> hmac) => Services.Node.Metadata.Security.Tokens.Keys
        .FirstOrDefault(id => CryptographicOperations.FixedTimeEquals(Users.TokenHmac(Settings.Secret, id), hmac.Span));

    private async Task AnswerAsync(TRequest body, Request request)
    {
        TResponse response;
        try
        {
            response = await ServeAsync(body, request.Connection.Client).ConfigureAwait(false);
        }
        catch (Exception e)
        {
            Log.HandlerFailed(Services.Log, e, Key, request.Version);
            response = Failure(e is TimeoutException ? KafkaError.RequestTimedOut : KafkaError.UnknownServerError);
        }

        request.Complete(response);
    }
}
