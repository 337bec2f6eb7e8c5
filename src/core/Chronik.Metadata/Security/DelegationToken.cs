using System.Collections.Immutable;

namespace Chronik.Metadata;

/// <summary>
/// A delegation token (KIP-48). Its password is not stored: brokers compute it from the token's id and a key in their configuration.
/// </summary>
/// <param name="Owner">The principal that a client with the token is, as <c>User:alice</c>.</param>
/// <param name="Requester">The principal that asked for the token.</param>
/// <param name="Renewers">The principals, besides the owner, that may renew it.</param>
/// <param name="IssuedMs">When it was created.</param>
/// <param name="MaxMs">When it expires at the latest.</param>
/// <param name="ExpiresMs">When it expires unless it is renewed.</param>
internal sealed record DelegationToken(
    string Owner, string Requester, ImmutableArray<string> Renewers, long IssuedMs, long MaxMs, long ExpiresMs)
{
    /// <summary>Whether a principal can own or renew tokens. Other types are the broker's own, and no ACL restricts them.</summary>
    public static bool IsUser(string principal) => principal.StartsWith("User:", StringComparison.Ordinal);

    /// <summary>Whether a principal may renew the token or let it expire.</summary>
    public bool MayChange(string principal) => Owner == principal || Renewers.Contains(principal);
}
