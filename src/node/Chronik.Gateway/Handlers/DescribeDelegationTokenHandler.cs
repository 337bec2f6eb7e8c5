using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;
using Chronik.Security;

namespace Chronik.Gateway.Handlers;

/// <summary>DescribeDelegationToken: the tokens that the client owns, may renew, or may see.</summary>
internal sealed class DescribeDelegationTokenHandler(GatewayServices services)
    : TokenHandler<DescribeDelegationTokenRequest, DescribeDelegationTokenResponse>(services, ApiKey.DescribeDelegationToken)
{
    protected override Task<DescribeDelegationTokenResponse> ServeAsync(DescribeDelegationTokenRequest body, Client client)
    {
        HashSet<string>? owners = body.Owners?.Select(owner => $"{owner.PrincipalType}:{owner.PrincipalName}").ToHashSet();
        DescribeDelegationTokenResponse response = new();
        foreach ((string id, DelegationToken token) in Services.Node.Metadata.Security.Tokens.OrderBy(entry => entry.Value.IssuedMs))
        {
            bool isWanted = owners is null || owners.Contains(token.Owner);
            if (token.ExpiresMs < NowMs || !isWanted || !MayDescribe(client, id, token)) continue;
            Principal owner = Principal.Parse(token.Owner);
            Principal requester = Principal.Parse(token.Requester);
            response.Tokens.Add(new()
            {
                PrincipalType = owner.Type,
                PrincipalName = owner.Name,
                TokenRequesterPrincipalType = requester.Type,
                TokenRequesterPrincipalName = requester.Name,
                IssueTimestamp = token.IssuedMs,
                ExpiryTimestamp = token.ExpiresMs,
                MaxTimestamp = token.MaxMs,
                TokenId = id,
                Hmac = Users.TokenHmac(Settings.Secret, id),
                Renewers =
                [
                    .. token.Renewers.Select(Principal.Parse).Select(renewer =>
                        new DescribeDelegationTokenResponse.DescribedDelegationTokenRenewer
                        {
                            PrincipalType = renewer.Type,
                            PrincipalName = renewer.Name,
                        }),
                ],
            });
        }

        return Task.FromResult(response);
    }

    protected override DescribeDelegationTokenResponse Failure(KafkaError error) => new() { ErrorCode = (short)error };

    private bool MayDescribe(Client client, string id, DelegationToken token) => token.MayChange(client.Principal.Text)
        || Services.Access.Allows(client, AclOperation.Describe, AclResourceType.DelegationToken, id, isAudited: false)
        || Services.Access.Allows(client, AclOperation.DescribeTokens, AclResourceType.User, token.Owner, isAudited: false);
}
