using Chronik.Client;
using Chronik.Model;
using Chronik.Protocol.Messages;

namespace Chronik.Admin;

/// <summary>A delegation token. Times are milliseconds since 1970.</summary>
/// <param name="Hmac">The token's password. It is kept as bytes, so that the record's text does not show it.</param>
internal sealed record TokenInfo(
    string Id, string Owner, IReadOnlyList<string> Renewers, long IssuedMs, long ExpiresMs, long MaxMs, byte[] Hmac);

/// <summary>Lists, creates, renews and expires delegation tokens.</summary>
internal static class TokenChanges
{
    /// <summary>In place of a duration: the broker's default, or, for an expiry, at once.</summary>
    public const long Default = -1;

    private const short VersionWithOwner = 3;
    private const string UserType = "User";

    private static readonly RequestVersions Versions = new(1, 2);

    /// <summary>The tokens that the client may see.</summary>
    /// <exception cref="ClientException">The broker refuses.</exception>
    public static async Task<IReadOnlyList<TokenInfo>> ListAsync(KafkaCluster cluster)
    {
        DescribeDelegationTokenResponse answer = await cluster.AskAnyAsync(new DescribeDelegationTokenRequest { Owners = null }, Versions);
        Require(answer.ErrorCode);
        return
        [
            .. answer.Tokens.OrderBy(token => token.IssueTimestamp).Select(token => new TokenInfo(
                token.TokenId, $"{token.PrincipalType}:{token.PrincipalName}",
                [.. token.Renewers.Select(renewer => $"{renewer.PrincipalType}:{renewer.PrincipalName}")], token.IssueTimestamp,
                token.ExpiryTimestamp, token.MaxTimestamp, token.Hmac.ToArray())),
        ];
    }

    /// <param name="owner">Null for the client's own user.</param>
    /// <exception cref="ClientException">The broker refuses.</exception>
    public static async Task<TokenInfo> CreateAsync(KafkaCluster cluster, string? owner, IReadOnlyList<string> renewers, long maxLifetimeMs)
    {
        CreateDelegationTokenRequest request = new() { MaxLifetimeMs = maxLifetimeMs };
        if (owner is not null)
        {
            request.OwnerPrincipalType = UserType;
            request.OwnerPrincipalName = AclSets.NameOf(owner);
        }

        foreach (string user in renewers) request.Renewers.Add(new() { PrincipalType = UserType, PrincipalName = AclSets.NameOf(user) });
        CreateDelegationTokenResponse answer =
            await (await cluster.AnyBrokerAsync()).AskAsync(request, owner is null ? Versions : VersionWithOwner);
        Require(answer.ErrorCode);
        return new TokenInfo(
            answer.TokenId, $"{answer.PrincipalType}:{answer.PrincipalName}", [.. renewers.Select(AclSets.PrincipalOf)],
            answer.IssueTimestampMs, answer.ExpiryTimestampMs, answer.MaxTimestampMs, answer.Hmac.ToArray());
    }

    /// <summary>Returns when the token expires now.</summary>
    /// <exception cref="ClientException">The broker refuses.</exception>
    public static async Task<long> RenewAsync(KafkaCluster cluster, byte[] hmac, long periodMs)
    {
        RenewDelegationTokenRequest request = new() { Hmac = hmac, RenewPeriodMs = periodMs };
        RenewDelegationTokenResponse answer = await (await cluster.AnyBrokerAsync()).AskAsync(request, Versions);
        Require(answer.ErrorCode);
        return answer.ExpiryTimestampMs;
    }

    /// <summary>Returns when the token expires now.</summary>
    /// <exception cref="ClientException">The broker refuses.</exception>
    public static async Task<long> ExpireAsync(KafkaCluster cluster, byte[] hmac, long periodMs)
    {
        ExpireDelegationTokenRequest request = new() { Hmac = hmac, ExpiryTimePeriodMs = periodMs };
        ExpireDelegationTokenResponse answer = await (await cluster.AnyBrokerAsync()).AskAsync(request, Versions);
        Require(answer.ErrorCode);
        return answer.ExpiryTimestampMs;
    }

    private static void Require(short code)
    {
        KafkaError error = (KafkaError)code;
        if (error == KafkaError.None) return;
        string? reason = error switch
        {
            KafkaError.DelegationTokenAuthDisabled => "tokens are off. Set the same delegation.token.secret.key on all nodes.",
            KafkaError.DelegationTokenRequestNotAllowed =>
                "to manage tokens, log in with a password or a certificate: not anonymously, and not with a token.",
            KafkaError.DelegationTokenAuthorizationFailed => "a token for another user needs the permission CreateTokens on that user.",
            KafkaError.DelegationTokenNotFound => "there is no such token. `chronik token list` shows those that you may see.",
            KafkaError.DelegationTokenOwnerMismatch => "only the owner and the renewers of a token may renew or expire it.",
            KafkaError.DelegationTokenExpired => "the token has expired. `chronik token create` makes a new one.",
            _ => null,
        };
        throw reason is null ? Refusal.Of("token", error) : new ClientException(reason) { Error = error };
    }
}
