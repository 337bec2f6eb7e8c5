using Chronik.Gateway.Access;
using Chronik.Metadata;
using Chronik.Security;

namespace Chronik.Http;

/// <summary>The user behind an HTTP request. It is a feature of the request.</summary>
/// <param name="Client">The user and the address.</param>
/// <param name="Access">Knows the permissions; null where they are not asked.</param>
/// <param name="ClientDenialReason">Why no Kafka port would serve this caller; null if one would.</param>
internal sealed record HttpCaller(Client Client, AccessControl? Access, string? ClientDenialReason)
{
    private static readonly HttpCaller NotLoggedIn = new(new Client(Principal.Anonymous, "unknown"), null, "the caller has not logged in");

    public static HttpCaller Of(HttpContext context) => context.Features.Get<HttpCaller>() ?? NotLoggedIn;

    /// <summary>Whether the caller has a permission. The audit log gets no line for this.</summary>
    public bool May(AclOperation operation, AclResourceType type, string name) =>
        Access?.Allows(Client, operation, type, name, isAudited: false) ?? true;

    /// <summary>Whether lists may show a resource to the caller.</summary>
    public bool Sees(AclResourceType type, string name) => May(AclOperation.Describe, type, name);

    public bool SeesTopic(string name) => Sees(AclResourceType.Topic, name);
}
