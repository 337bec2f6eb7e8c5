using Chronik.Metadata;

namespace Chronik.Admin;

/// <summary>The operations of a producer and of a consumer, as kafka-acls.sh allows them for --producer and --consumer.</summary>
internal static class AclSets
{
    private const string UserPrefix = "User:";

    /// <summary>Accepts a user as <c>alice</c> or <c>User:alice</c>, and returns the latter.</summary>
    public static string PrincipalOf(string user) => UserPrefix + NameOf(user);

    /// <summary>Accepts a user as <c>alice</c> or <c>User:alice</c>, and returns the former.</summary>
    public static string NameOf(string user) =>
        user.StartsWith(UserPrefix, StringComparison.OrdinalIgnoreCase) ? user[UserPrefix.Length..] : user;

    /// <summary>The operations that a producer gets on a type of resource.</summary>
    public static IReadOnlyList<AclOperation> OfProducer(AclResourceType type) => type switch
    {
        AclResourceType.Topic => [AclOperation.Write, AclOperation.Describe, AclOperation.Create],
        AclResourceType.TransactionalId => [AclOperation.Write, AclOperation.Describe],
        _ => [],
    };

    /// <summary>The operations that a consumer gets on a type of resource.</summary>
    public static IReadOnlyList<AclOperation> OfConsumer(AclResourceType type) => type switch
    {
        AclResourceType.Topic => [AclOperation.Read, AclOperation.Describe],
        AclResourceType.Group => [AclOperation.Read],
        _ => [],
    };

    /// <summary>
    /// The operations of a set that get a rule. A denial leaves out Describe: both sets contain it, so denying it to a producer would also
    /// stop that user from consuming.
    /// </summary>
    public static IEnumerable<AclOperation> OperationsFor(AclPermission permission, IEnumerable<AclOperation> set) =>
        permission == AclPermission.Deny ? set.Where(operation => operation != AclOperation.Describe) : set;

    /// <summary>Whether a client cannot work without this operation. A producer can write to an existing topic without Create.</summary>
    public static bool IsNeeded(AclOperation operation) => operation != AclOperation.Create;
}
