using Chronik.Metadata;

namespace Chronik.Clients;

/// <summary>The rules of a producer and of a consumer, as kafka-acls.sh makes them for --producer and --consumer.</summary>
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

    /// <summary>The rules that let a user write to a topic, from any host.</summary>
    public static IReadOnlyList<AclRule> Producer(
        string user, string topic, AclPatternType pattern = AclPatternType.Literal, string? transactionalId = null) =>
    [
        .. Rules(user, AclResourceType.Topic, topic, pattern, OfProducer),
        .. transactionalId is null ? [] : Rules(user, AclResourceType.TransactionalId, transactionalId, pattern, OfProducer),
    ];

    /// <summary>The rules that let a user read a topic in a group, from any host.</summary>
    public static IReadOnlyList<AclRule> Consumer(
        string user, string topic, string group, AclPatternType pattern = AclPatternType.Literal) =>
    [
        .. Rules(user, AclResourceType.Topic, topic, pattern, OfConsumer),
        .. Rules(user, AclResourceType.Group, group, pattern, OfConsumer),
    ];

    private static IEnumerable<AclRule> Rules(
        string user, AclResourceType type, string name, AclPatternType pattern, Func<AclResourceType, IReadOnlyList<AclOperation>> set) =>
        set(type).Select(operation => new AclRule(type, name, pattern, PrincipalOf(user), AclRule.AnyName, operation, AclPermission.Allow));
}
