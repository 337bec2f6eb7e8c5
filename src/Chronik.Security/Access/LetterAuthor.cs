using Chronik.Metadata;

namespace Chronik.Security;

/// <summary>
/// A share group may read any topic later, so no check of its settings can cover its copies. The settings record their author instead, and
/// a letter gets a copy only while that user may read the record. See docs/decisions/move-permissions.md.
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
