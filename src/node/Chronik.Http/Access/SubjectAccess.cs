using Chronik.Metadata;

namespace Chronik.Http;

/// <summary>The permissions on subjects of the schema registry. Kafka has no ACLs for subjects, so those of topics decide.</summary>
internal static class SubjectAccess
{
    /// <summary>Producers read schemas, too.</summary>
    public static bool MayRead(HttpCaller caller, string subject) => May(caller, AclOperation.Read, subject) || MayWrite(caller, subject);

    public static bool MayWrite(HttpCaller caller, string subject) => May(caller, AclOperation.Write, subject);

    public static bool May(HttpCaller caller, AclOperation operation, string subject) =>
        caller.May(operation, AclResourceType.Topic, TopicOf(subject));

    /// <summary>
    /// T for T-key and T-value; any other subject counts as a topic of its own name. A context stays in the name, so that a permission on
    /// orders does not open :.other:orders-value.
    /// </summary>
    public static string TopicOf(string subject) => Without(subject, "-key") ?? Without(subject, "-value") ?? subject;

    private static string? Without(string subject, string suffix) =>
        subject.Length > suffix.Length && subject.EndsWith(suffix, StringComparison.Ordinal) ? subject[..^suffix.Length] : null;
}
