using Chronik.Gateway.Access;
using Chronik.Gateway.Network;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;
using Chronik.Security;

namespace Chronik.Gateway.Handlers;

/// <summary>AlterUserScramCredentials: sets and deletes passwords of users (KIP-554).</summary>
/// <remarks>
/// The client sends a salted password, with which it is possible to log in. So new ones are only taken over TLS, or from this machine.
/// </remarks>
internal sealed class AlterUserScramCredentialsHandler(GatewayServices services)
    : ApiHandler<AlterUserScramCredentialsRequest, AlterUserScramCredentialsResponse>(services, ApiKey.AlterUserScramCredentials)
{
    // Tools send the request to the controller, whichever broker they were given. So the text names this one.
    private string Overheard => "A password must not cross a network without encryption: connect to a listener with TLS, "
        + $"or from the machine of broker {Services.Node.Id}.";

    protected override void Authorize(AlterUserScramCredentialsRequest body, RequestAccess<AlterUserScramCredentialsResponse> access) =>
        access.Require(AclOperation.Alter, AclResource.Cluster);

    protected override async ValueTask<AlterUserScramCredentialsResponse> HandleAsync(
        AlterUserScramCredentialsRequest body, Request request)
    {
        if (body.Upsertions.Count > 0 && !request.Connection.IsPrivate) return Answer(body, KafkaError.PolicyViolation, Overheard);
        CredentialChange[] changes =
        [
            .. body.Deletions.Select(one => new CredentialChange(new ScramUser(one.Name, (ScramMechanism)one.Mechanism), null)),
            .. body.Upsertions.Select(Read),
        ];
        IReadOnlyList<ItemResult> results =
            await Services.Node.SubmitAsync(new AlterCredentials(changes), Services.Limits.AdminTimeout).ConfigureAwait(false);
        AlterUserScramCredentialsResponse response = new();
        foreach (UserResult result in results.Cast<UserResult>())
        {
            response.Results.Add(Describe(result.User, result.Error, result.Message));
            if (result.Error != KafkaError.None) continue;
            CredentialChange change = changes.First(one => one.User.Name == result.User);
            string what = $"{Scram.NameOf(change.User.Mechanism)} password of user {result.User}";
            Services.Audit.Changed(request.Connection.Client, $"{(change.Credential is null ? "deleted" : "set")} the {what}");
        }

        return response;
    }

    protected override AlterUserScramCredentialsResponse Failure(
        AlterUserScramCredentialsRequest body, Request request, KafkaError error) => Answer(body, error, null);

    private static CredentialChange Read(AlterUserScramCredentialsRequest.ScramCredentialUpsertion upsertion)
    {
        ScramMechanism mechanism = (ScramMechanism)upsertion.Mechanism;
        bool isKnown = mechanism is ScramMechanism.Sha256 or ScramMechanism.Sha512; // The controller refuses others.
        ScramCredential credential = isKnown
            ? Scram.CredentialOf(mechanism, upsertion.SaltedPassword.Span, upsertion.Salt.Span, upsertion.Iterations)
            : new ScramCredential(default, upsertion.Iterations, default, default);
        return new CredentialChange(new ScramUser(upsertion.Name, mechanism), credential);
    }

    private static AlterUserScramCredentialsResponse Answer(AlterUserScramCredentialsRequest body, KafkaError error, string? message) =>
        new()
        {
            Results =
            [
                .. body.Deletions.Select(one => one.Name).Concat(body.Upsertions.Select(one => one.Name)).Distinct(StringComparer.Ordinal)
                    .Select(user => Describe(user, error, message)),
            ],
        };

    private static AlterUserScramCredentialsResponse.AlterUserScramCredentialsResult Describe(
        string user, KafkaError error, string? message) => new() { User = user, ErrorCode = (short)error, ErrorMessage = message };
}
