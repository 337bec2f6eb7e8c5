using Chronik.Model;

namespace Chronik.Metadata;

/// <summary>Sets and deletes the SCRAM credentials of users. Errors and texts are Kafka's.</summary>
internal static class CredentialCommands
{
    public static IEnumerable<ItemResult> Alter(Draft draft, AlterCredentials alter)
    {
        foreach (IGrouping<string, CredentialChange> changes in alter.Changes.GroupBy(change => change.User.Name, StringComparer.Ordinal))
        {
            CredentialChange change = changes.First();
            Refusal? refusal = Refuse(draft, change);
            if (refusal is null && changes.Skip(1).Any())
                refusal = new Refusal(KafkaError.DuplicateResource, "A user credential cannot be altered twice in the same request");
            if (refusal is null) draft.Add(new ScramChanged(change.User, change.Credential));
            yield return new UserResult(refusal?.Error ?? KafkaError.None, refusal?.Message, changes.Key);
        }
    }

    private static Refusal? Refuse(Draft draft, CredentialChange change)
    {
        if (change.User.Name.Length == 0) return new(KafkaError.UnacceptableCredential, "Username must not be empty");
        if (change.User.Mechanism is not (ScramMechanism.Sha256 or ScramMechanism.Sha512))
            return new(KafkaError.UnsupportedSaslMechanism, "Unknown SCRAM mechanism");
        if (change.Credential is not { } credential)
        {
            return draft.Image.Security.Credentials.ContainsKey(change.User)
                ? null
                : new(KafkaError.ResourceNotFound, "Attempt to delete a user credential that does not exist");
        }

        return credential.Iterations switch
        {
            < ScramCredential.MinIterations => new(KafkaError.UnacceptableCredential, "Too few iterations"),
            > ScramCredential.MaxIterations => new(KafkaError.UnacceptableCredential, "Too many iterations"),
            _ => null,
        };
    }
}
