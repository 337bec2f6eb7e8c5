namespace Chronik.Gateway.Access;

/// <summary>What a listener demands of a JSON Web Token, besides a signature.</summary>
/// <param name="Issuer">The only issuer that is accepted.</param>
/// <param name="Audiences">Tokens for other services are refused.</param>
internal sealed record BearerRules(string Issuer, string[] Audiences)
{
    public const string Subject = "sub";

    /// <summary>The claim that names the user.</summary>
    public string NameClaim { get; init; } = Subject;

    /// <summary>By how much the clocks of the issuer and of this node may differ.</summary>
    public TimeSpan ClockSkew { get; init; } = TimeSpan.FromSeconds(30);
}
