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
    // Tools send the request to the controller, whichever broker they were given. So the text says which broker has refused.
    private string UnencryptedMessage => "A password must not cross a network without encryption: connect to a listener with TLS, "
        + $"or from the machine of broker {Services.Node.Id}.";

    protected override void Authorize(AlterUserScramCredentialsRequest body, RequestAccess<AlterUserScramCredentialsResponse> access) =>
        access.Require(AclOperation.Alter, AclResource.Cluster);

    protected override async ValueTask<AlterUserScramCredentialsResponse> HandleAsync(
        AlterUserScramCredentialsRequest body, Request request)
    {
        if (body.Upsertions.Count > 0 && !request.Connection.IsPrivate) return Answer(body, KafkaError.PolicyViolation, UnencryptedMessage);
        CredentialChange[] changes =
        [
            .. body.Deletions.Select(item => new CredentialChange(new ScramUser(item.Name, (ScramMechanism)item.Mechanism), null)),
            .. body.Upsertions.Select(Read),
        ];
        AlterUserScramCredentialsResponse response = new();
        ILookup<string, CredentialChange> byUser = changes.ToLookup(change => change.User.Name);
        foreach (UserResult result in await SubmitAsync(changes, request.Connection).ConfigureAwait(false))
        {
            CredentialChange change = byUser[result.User].First();
            UserResult answer = result;
            bool isPasswordSet = result.Error == KafkaError.None && change.Credential is not null;
            if (isPasswordSet) answer = await EndFirstPasswordAsync(change.User, request.Connection).ConfigureAwait(false) ?? result;
            response.Results.Add(Describe(answer.User, answer.Error, answer.Message));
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
                .. body.Deletions.Select(item => item.Name).Concat(body.Upsertions.Select(item => item.Name))
                    .Distinct(StringComparer.Ordinal).Select(user => Describe(user, error, message)),
            ],
        };

    private static AlterUserScramCredentialsResponse.AlterUserScramCredentialsResult Describe(
        string user, KafkaError error, string? message) => new() { User = user, ErrorCode = (short)error, ErrorMessage = message };

    private static bool LogsInWith(KafkaConnection connection, ScramUser user)
    {
        if (connection.Principal != Principal.OfUser(user.Name) || connection.Login is not { Mechanism: { } mechanism }) return false;

        // A plain password is compared with the stronger credential.
        return user.Mechanism == (mechanism == PlainExchange.Name ? ScramMechanism.Sha512 : Scram.Find(mechanism));
    }

    private async Task<UserResult[]> SubmitAsync(CredentialChange[] changes, KafkaConnection connection)
    {
        IReadOnlyList<ItemResult> results =
            await Services.Node.SubmitAsync(new AlterCredentials(changes), Services.Limits.AdminTimeout).ConfigureAwait(false);
        UserResult[] users = [.. results.Cast<UserResult>()];
        ILookup<string, CredentialChange> byUser = changes.ToLookup(change => change.User.Name);
        foreach (UserResult result in users.Where(item => item.Error == KafkaError.None))
        {
            CredentialChange change = byUser[result.User].First();
            string what = $"{Scram.NameOf(change.User.Mechanism)} password of user {result.User}";
            Services.Audit.Changed(connection.Client, $"{(change.Credential is null ? "deleted" : "set")} the {what}");
        }

        return users;
    }

    /// <summary>
    /// Deletes the user's credential for the other SCRAM mechanism if it still holds the <see cref="FirstPassword"/>, with which the
    /// cluster was created. A request can change only one mechanism of a user, so that password would otherwise stay valid. Keeps the
    /// credential if deleting it could lock the user out. Returns null, or why the deletion has failed.
    /// </summary>
    private async Task<UserResult?> EndFirstPasswordAsync(ScramUser changed, KafkaConnection connection)
    {
        ScramMechanism otherMechanism = changed.Mechanism == ScramMechanism.Sha512 ? ScramMechanism.Sha256 : ScramMechanism.Sha512;
        ScramUser other = changed with { Mechanism = otherMechanism };
        if (!FirstPassword.IsIn(Services.Node.Metadata.Security.Credentials.GetValueOrDefault(other))) return null;
        bool isOnlyWayIn = IsEnabled(other) && !IsEnabled(changed);
        if (isOnlyWayIn || LogsInWith(connection, other)) return null;
        UserResult[] deleted = await SubmitAsync([new CredentialChange(other, null)], connection).ConfigureAwait(false);
        return Array.Find(deleted, item => item.Error is not (KafkaError.None or KafkaError.ResourceNotFound));

        bool IsEnabled(ScramUser user) => Services.Settings.Mechanisms.Contains(Scram.NameOf(user.Mechanism));
    }
}
