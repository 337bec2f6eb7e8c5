using System.Text.Json.Serialization;
using Chronik.Admin;

namespace Chronik.Cli;

/// <param name="Line">The rule in words.</param>
internal sealed record AclRow(
    string Principal, string Permission, string Operation, string Resource, string Name, string Pattern, string Host,
    [property: JsonIgnore] string Line);

/// <param name="Rule">The rule that decides, if one does.</param>
/// <param name="NearMisses">Rules that would allow it if one part were different.</param>
internal sealed record PermissionRow(
    string Operation, string Resource, string Name, bool Allowed, string Reason, AclRow? Rule, IReadOnlyList<AclRow> NearMisses);

/// <param name="Advice">What would allow the refused permissions.</param>
/// <param name="Notes">What the check could not know.</param>
internal sealed record AclVerdict(
    string Principal, bool Allowed, IReadOnlyList<PermissionRow> Permissions, IReadOnlyList<string> Advice, IReadOnlyList<string> Notes);

/// <param name="User">Null if the quota names no user; empty for the default. The same holds for the client and the IP address.</param>
internal sealed record LimitRow(string? User, string? Client, string? Ip, string Key, double Value);

/// <param name="Hmac">The token's password, in Base64; null unless it was asked for.</param>
internal sealed record TokenRow(
    string Id, string Owner, IReadOnlyList<string> Renewers, string Issued, string Expires, string RenewableUntil,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] string? Hmac);

internal sealed record TokenExpiry(string Expires);

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase)]
[JsonSerializable(typeof(IReadOnlyList<ScramAccount>))]
[JsonSerializable(typeof(IReadOnlyList<AclRow>))]
[JsonSerializable(typeof(AclVerdict))]
[JsonSerializable(typeof(IReadOnlyList<LimitRow>))]
[JsonSerializable(typeof(IReadOnlyList<TokenRow>))]
[JsonSerializable(typeof(TokenExpiry))]
internal sealed partial class AccessJson : JsonSerializerContext;
