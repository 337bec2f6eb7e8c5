using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;
using Chronik.Security;

namespace Chronik.Gateway.Handlers;

/// <summary>
/// RenewDelegationToken: extends a token by at most delegation.token.expiry.time.ms from now, and not beyond its maximum lifetime.
/// </summary>
internal sealed class RenewDelegationTokenHandler(GatewayServices services)
    : TokenHandler<RenewDelegationTokenRequest, RenewDelegationTokenResponse>(services, ApiKey.RenewDelegationToken)
{
    protected override async Task<RenewDelegationTokenResponse> ServeAsync(RenewDelegationTokenRequest body, Client client)
    {
        if (FindTokenId(body.Hmac) is not { } id) return Failure(KafkaError.DelegationTokenNotFound);
        long period = body.RenewPeriodMs > 0 ? Math.Min(body.RenewPeriodMs, Settings.ExpiryMs) : Settings.ExpiryMs;
        ItemResult result = await SubmitAsync(new ExtendToken(id, client.Principal.Text, NowMs, period)).ConfigureAwait(false);
        return new RenewDelegationTokenResponse
        {
            ErrorCode = (short)result.Error,
            ExpiryTimestampMs = (result as TokenResult)?.ExpiresMs ?? -1,
        };
    }

    protected override RenewDelegationTokenResponse Failure(KafkaError error) => new() { ErrorCode = (short)error, ExpiryTimestampMs = -1 };
}
