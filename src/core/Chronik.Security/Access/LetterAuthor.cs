using Chronik.Metadata;

namespace Chronik.Security;

/// <summary>
/// The client that has configured a share group's dead letters, stored as "PRINCIPAL from HOST". The group may subscribe to any topic
/// later, so a check at configuration time is not enough. A dead letter includes the original record only while this client may read the
/// record's topic. See docs/decisions/delivery-permissions.md.
/// </summary>
internal static class LetterAuthor
{
    private const string From = " from ";

    public static string Of(Client client) => $"{client.Principal.Text}{From}{client.Host}";

    public static bool MayRead(Authorizer authorizer, AclTable acls, string author, string topic)
    {
        int end = author.LastIndexOf(From, StringComparison.Ordinal); // A name may contain the word, and a host cannot.
        if (end < 0) return false;
        Client client = new(Principal.Parse(author[..end]), author[(end + From.Length)..]);
        return authorizer.Decide(acls, client, AclOperation.Read, AclResourceType.Topic, topic).IsAllowed;
    }
}
