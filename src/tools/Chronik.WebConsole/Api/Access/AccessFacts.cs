using Chronik.Gateway.Access;
using Chronik.Metadata;
using Chronik.Security;

namespace Chronik.WebConsole;

/// <summary>The checks, facts and warnings that the routes for users, ACLs and quotas share.</summary>
internal static class AccessFacts
{
    /// <summary>Decides as this node does with chronik.kafka.acls = on.</summary>
    public static Authorizer AuthorizerOf(ApiCall call) => new(call.Api.Host.Access.SuperUsers, call.Api.Host.Access.AllowsUnprotected);

    public static bool HasPassword(ApiCall call, string user) =>
        call.Metadata.Security.Credentials.ContainsKey(new ScramUser(user, ScramMechanism.Sha512))
        || call.Metadata.Security.Credentials.ContainsKey(new ScramUser(user, ScramMechanism.Sha256));

    /// <summary>False if the caller may not see who the super users are.</summary>
    public static bool IsKnownSuperUser(ApiCall call, string user) =>
        call.May(AclOperation.DescribeConfigs, AclResource.Cluster) && call.Api.Host.Access.SuperUsers.Contains(Principal.OfUser(user));

    public static int RuleCount(ApiCall call, string user) =>
        call.Metadata.Security.Acls.Select(new AclFilter(Principal: Principal.OfUser(user).Text)).Count;

    /// <summary>Null for a user with a password, and if the caller may not see the users.</summary>
    public static string? UnknownUserWarning(ApiCall call, string user) =>
        HasPassword(call, user) || user == Principal.Anonymous.Name || !call.May(AclOperation.Describe, AclResource.Cluster)
            ? null
            : $"There is no user {user} with a password. That is fine if it is the name in a certificate or a token.";

    /// <summary>Null while ACLs are checked.</summary>
    public static string? UncheckedWarning(ApiCall call) => call.Api.Host.Access.Mode switch
    {
        AccessMode.Off => "ACLs are off, so every user may do everything. chronik.kafka.acls = on makes them count.",
        AccessMode.Log => "ACLs are only logged, so every user may do everything. chronik.kafka.acls = on makes them count.",
        _ => null,
    };
}
