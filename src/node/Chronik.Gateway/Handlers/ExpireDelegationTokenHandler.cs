using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;
using Chronik.Security;

namespace Chronik.Gateway.Handlers;

/// <summary>ExpireDelegationToken: lets a token end earlier, or at once.</summary>
internal sealed class ExpireDelegationTokenHandler(GatewayServices services)
    : TokenHandler<ExpireDelegationTokenRequest, ExpireDelegationTokenResponse>(services, ApiKey.ExpireDelegationToken)
{
    protected override async Task<ExpireDelegationTokenResponse> ServeAsync(ExpireDelegationTokenRequest body, Client client)
    {
        if (FindTokenId(body.Hmac) is not { } id) return Failure(KafkaError.DelegationTokenNotFound);
        long period = body.ExpiryTimePeriodMs;
        ItemResult result = await SubmitAsync(new ExtendToken(id, client.Principal.Text, NowMs, period)).ConfigureAwait(false);
        return new ExpireDelegationTokenResponse
        {
            ErrorCode = (short)result.Error,
            ExpiryTimestampMs = (result as TokenResult)?.ExpiresMs ?? -1,
        };
    }

    protected override ExpireDelegationTokenResponse Failure(KafkaError error) =>
        new() { ErrorCode = (short)error, ExpiryTimestampMs = -1 };
}
