using Chronik.Security;
using Microsoft.IdentityModel.Tokens;

namespace Chronik.Gateway.Access;

/// <summary>A published key that checks no token.</summary>
/// <param name="Id">Empty if it has none.</param>
/// <param name="IsForSignatures">False for a key for encryption, which many issuers publish beside the others.</param>
internal sealed record SkippedKey(string Id, string Reason, bool IsForSignatures);

/// <summary>Reads a JSON Web Key Set. The library alone would drop each key that it cannot use, without a word.</summary>
internal static class PublishedKeys
{
    public static (List<SecurityKey> Usable, List<SkippedKey> Skipped) Read(string json)
    {
        List<SecurityKey> usable = [];
        List<SkippedKey> skipped = [];
        foreach (JsonWebKey key in new JsonWebKeySet(json).Keys)
        {
            bool isForSignatures = key.Use is null or "" or "sig";
            string? reason = isForSignatures ? WhyUnsupported(key) : $"its use is {SaslStep.Shown(key.Use ?? "")}, not 'sig'";
            if (reason is null && Decode(key) is { Count: > 0 } decoded) usable.AddRange(decoded);
            else skipped.Add(new SkippedKey(key.Kid ?? "", reason ?? "it is damaged or incomplete", isForSignatures));
        }

        return (usable, skipped);
    }

    private static string? WhyUnsupported(JsonWebKey key) => (key.Kty, key.Crv) switch
    {
        // Microsoft's libraries have also written P-512 for P-521.
        ("RSA", _) or ("EC", "P-256" or "P-384" or "P-521" or "P-512") or ("OKP", "Ed25519" or "Ed448") => null,
        ("EC" or "OKP", _) => $"its curve is {SaslStep.Shown(key.Crv ?? "")}, not P-256, P-384, P-521, Ed25519 or Ed448",
        _ => $"its type is {SaslStep.Shown(key.Kty ?? "")}, not RSA, EC or OKP",
    };

    /// <summary>Empty for a damaged key. An RSA key with a certificate gives two.</summary>
    private static List<SecurityKey> Decode(JsonWebKey key)
    {
        try
        {
            if (key.Kty == "OKP") return [new EdwardsKey(key)];
            JsonWebKeySet alone = new();
            alone.Keys.Add(key);
            return [.. alone.GetSigningKeys()];
        }
        catch (Exception e) when (e is ArgumentException or FormatException)
        {
            return [];
        }
    }
}
