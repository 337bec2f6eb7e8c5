using Chronik.Gateway.Access;
using Chronik.Gateway.Network;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;

namespace Chronik.Gateway.Handlers;

/// <summary>DescribeUserScramCredentials: users and the mechanisms of their passwords (KIP-554). Shows no secret.</summary>
internal sealed class DescribeUserScramCredentialsHandler(GatewayServices services)
    : ApiHandler<DescribeUserScramCredentialsRequest, DescribeUserScramCredentialsResponse>(services, ApiKey.DescribeUserScramCredentials)
{
    protected override void Authorize(
        DescribeUserScramCredentialsRequest body, RequestAccess<DescribeUserScramCredentialsResponse> access) =>
        access.Require(AclOperation.Describe, AclResource.Cluster);

    protected override ValueTask<DescribeUserScramCredentialsResponse> HandleAsync(
        DescribeUserScramCredentialsRequest body, Request request)
    {
        ILookup<string, KeyValuePair<ScramUser, ScramCredential>> known =
            Services.Node.Metadata.Security.Credentials.ToLookup(entry => entry.Key.Name, StringComparer.Ordinal);
        DescribeUserScramCredentialsResponse response = new();
        if (body.Users is null or [])
        {
            foreach (string user in known.Select(user => user.Key).Order(StringComparer.Ordinal)) response.Results.Add(Describe(user));
            return new(response);
        }

        foreach (IGrouping<string, string> user in body.Users.Select(user => user.Name).GroupBy(name => name, StringComparer.Ordinal))
        {
            if (user.Skip(1).Any())
            {
                string message = $"Cannot describe SCRAM credentials for the same user twice in a single request: {user.Key}";
                response.Results.Add(Refused(user.Key, KafkaError.DuplicateResource, message));
            }
            else if (!known.Contains(user.Key))
            {
                string message = $"Attempt to describe a user credential that does not exist: {user.Key}";
                response.Results.Add(Refused(user.Key, KafkaError.ResourceNotFound, message));
            }
            else
            {
                response.Results.Add(Describe(user.Key));
            }
        }

        return new(response);

        DescribeUserScramCredentialsResponse.DescribeUserScramCredentialsResult Describe(string user) => new()
        {
            User = user,
            CredentialInfos =
            [
                .. known[user].OrderBy(entry => entry.Key).Select(entry => new DescribeUserScramCredentialsResponse.CredentialInfo
                {
                    Mechanism = (sbyte)entry.Key.Mechanism, Iterations = entry.Value.Iterations,
                }),
            ],
        };
    }

    protected override DescribeUserScramCredentialsResponse Failure(
        DescribeUserScramCredentialsRequest body, Request request, KafkaError error) =>
        new()
        {
            ErrorCode = (short)error,
            ErrorMessage = TextOf(error),
            Results = [.. (body.Users ?? []).Select(user => Refused(user.Name, error, TextOf(error)))],
        };

    private static DescribeUserScramCredentialsResponse.DescribeUserScramCredentialsResult Refused(
        string user, KafkaError error, string? message) => new() { User = user, ErrorCode = (short)error, ErrorMessage = message };
}
