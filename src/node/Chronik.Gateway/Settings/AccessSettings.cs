using Chronik.Security;

namespace Chronik.Gateway.Access;

/// <summary>What the broker does with the access control list.</summary>
public enum AccessMode
{
    /// <summary>Every client may do everything.</summary>
    Off,

    /// <summary>Every client may do everything. The audit log says what would be refused.</summary>
    Log,

    /// <summary>Clients may do what the list allows.</summary>
    On,
}

/// <summary>How the permissions of clients are checked.</summary>
public sealed record AccessSettings
{
    /// <summary>Keys: <c>chronik.kafka.acls</c>, and <c>authorizer.class.name</c> of Kafka.</summary>
    public AccessMode Mode { get; init; }

    /// <summary>The principals that may do everything; no ACL restricts them. Key: <c>super.users</c>.</summary>
    public IReadOnlyList<Principal> SuperUsers { get; init; } = [];

    /// <summary>Whether everybody may use a resource that no ACL covers. Key: <c>allow.everyone.if.no.acl.found</c>.</summary>
    public bool AllowsUnprotected { get; init; }
}
