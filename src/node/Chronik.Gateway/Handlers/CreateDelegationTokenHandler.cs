using System.Security.Cryptography;
using Chronik.Broker.Liveness;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;
using Chronik.Security;

namespace Chronik.Gateway.Handlers;

/// <summary>CreateDelegationToken: a token for the client itself, or for another user if it may do that.</summary>
internal sealed class CreateDelegationTokenHandler(GatewayServices services)
    : TokenHandler<CreateDelegationTokenRequest, CreateDelegationTokenResponse>(services, ApiKey.CreateDelegationToken)
{
    protected override async Task<CreateDelegationTokenResponse> ServeAsync(CreateDelegationTokenRequest body, Client client)
    {
        Principal owner = string.IsNullOrEmpty(body.OwnerPrincipalName)
            ? client.Principal
            : new Principal(body.OwnerPrincipalType ?? Principal.UserType, body.OwnerPrincipalName);
        if (owner != client.Principal && !Services.Access.Allows(client, AclOperation.CreateTokens, AclResourceType.User, owner.Text))
            return Failure(KafkaError.DelegationTokenAuthorizationFailed);

        long now = NowMs;

        // Expired tokens are removed here, because only this request adds tokens to the metadata.
        long expiryMs = ClusterClock.ExpiryMsOf(Services.Time);
        if (Services.Node.Metadata.Security.Tokens.Values.Any(existing => existing.ExpiresMs < expiryMs))
            await SubmitAsync(new RemoveExpiredTokens(expiryMs)).ConfigureAwait(false);
        long lifetimeEndMs =
            now + (body.MaxLifetimeMs > 0 ? Math.Min(body.MaxLifetimeMs, Settings.MaxLifetimeMs) : Settings.MaxLifetimeMs);
        DelegationToken token = new(
            owner.Text, client.Principal.Text, [.. body.Renewers.Select(renewer => $"{renewer.PrincipalType}:{renewer.PrincipalName}")],
            now, lifetimeEndMs, Math.Min(lifetimeEndMs, now + Settings.ExpiryMs));
        string id = Convert.ToHexStringLower(RandomNumberGenerator.GetBytes(16));
        ItemResult result = await SubmitAsync(new CreateToken(id, token)).ConfigureAwait(false);
        if (result.Error != KafkaError.None) return Failure(result.Error);
        return new CreateDelegationTokenResponse
        {
            PrincipalType = owner.Type,
            PrincipalName = owner.Name,
            TokenRequesterPrincipalType = client.Principal.Type,
            TokenRequesterPrincipalName = client.Principal.Name,
            IssueTimestampMs = token.IssuedMs,
            ExpiryTimestampMs = token.ExpiresMs,
            MaxTimestampMs = token.MaxMs,
            TokenId = id,
            Hmac = Users.TokenHmac(Settings.Secret, id),
        };
    }

    protected override CreateDelegationTokenResponse Failure(KafkaError error) => new() { ErrorCode = (short)error };
}
