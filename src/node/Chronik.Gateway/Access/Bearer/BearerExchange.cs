using System.Text;
using Chronik.Security;
using Microsoft.IdentityModel.JsonWebTokens;
using Microsoft.IdentityModel.Tokens;

namespace Chronik.Gateway.Access;

/// <summary>
/// OAUTHBEARER (RFC 7628): the client sends a JSON Web Token, signed by an issuer that this node trusts. One of its claims names the user.
/// </summary>
/// <param name="keys">The issuer's keys.</param>
/// <param name="rules">What else a token needs.</param>
internal sealed class BearerExchange(BearerKeys keys, BearerRules rules) : ISaslExchange
{
    /// <summary>The name in SASL handshakes.</summary>
    public const string Name = "OAUTHBEARER";

    private const char Separator = '\u0001';
    private const string Scheme = "Bearer ";
    private const string AuthKey = "auth=";
    private const string NoToken = "the token is no JSON Web Token";

    private static readonly JsonWebTokenHandler Handler = new();

    /// <summary>Only asymmetric algorithms: the keys are public, so with HMAC anybody could sign a token.</summary>
    private static readonly string[] Algorithms =
        ["RS256", "RS384", "RS512", "PS256", "PS384", "PS512", "ES256", "ES384", "ES512", EdwardsKey.AlgorithmName];

    /// <inheritdoc/>
    public SaslStep Next(ReadOnlySpan<byte> token, Users users)
    {
        // The message is "n,a=USER,^Aauth=Bearer TOKEN^Akey=value^A^A", where ^A is the separator. In its header, "n" means no channel
        // binding, and the optional "a=USER" is the authorization id.
        string[] parts = Encoding.UTF8.GetString(token).Split(Separator);
        string? auth = parts.FirstOrDefault(part => part.StartsWith(AuthKey, StringComparison.Ordinal))?[AuthKey.Length..];
        string[] header = parts[0].Split(',');
        if (header is not ["n", _, ""] || auth?.StartsWith(Scheme, StringComparison.OrdinalIgnoreCase) != true)
            return SaslStep.FailOpenly("the first OAUTHBEARER message is invalid");
        try
        {
            return Check(auth[Scheme.Length..].Trim(), header[1]);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // Anybody can send a token. The library throws many kinds of exceptions for damaged ones, some only when a claim is read.
            return SaslStep.FailOpenly($"{NoToken} ({e.GetType().Name})");
        }
    }

    /// <summary>Why a token that has failed may still be valid; null if it is not.</summary>
    private string? DoubtAbout(JsonWebToken token, BearerKeys.Loaded known, Exception? failure)
    {
        if (known.Has(token.Kid ?? "")) return null;
        bool isOursAndFresh = token.Issuer == rules.Issuer && token.ValidTo + rules.ClockSkew > DateTime.UtcNow; // No key cures these.
        bool mayBeNewKey = isOursAndFresh && known.MayBeOutdated && failure is SecurityTokenInvalidSignatureException;
        return known.Problem ?? (mayBeNewKey ? "the token is signed with an unknown key, and the issuer was asked a moment ago" : null);
    }

    private SaslStep Check(string text, string authorizationId)
    {
        if (!Handler.CanReadToken(text)) return SaslStep.FailOpenly(NoToken);
        JsonWebToken token = new(text);
        if (Array.IndexOf(Algorithms, token.Alg) < 0)
            return SaslStep.FailOpenly($"the token's algorithm is {SaslStep.Shown(token.Alg ?? "")}, not {string.Join(", ", Algorithms)}");
        string keyId = token.Kid ?? "";
        BearerKeys.Loaded known = keys.GetOrWaitForKeys(keyId);
        if (keyId.Length > 0 && !known.Has(keyId) && known.Skipped.FirstOrDefault(key => key.Id == keyId) is { } skipped)
            return SaslStep.FailOpenly($"the token's key {SaslStep.Shown(keyId)} cannot be used: {skipped.Reason}");
        TokenValidationParameters wanted = new()
        {
            ValidIssuer = rules.Issuer,
            ValidAudiences = rules.Audiences,
            ValidAlgorithms = Algorithms,
            IssuerSigningKeys = known.Keys,
            ClockSkew = rules.ClockSkew,
            RequireExpirationTime = true,
            RequireSignedTokens = true,
        };
        TokenValidationResult result = Handler.ValidateTokenAsync(token, wanted).GetAwaiter().GetResult();
        if (!result.IsValid)
            return DoubtAbout(token, known, result.Exception) is { } doubt ? SaslStep.Undecided(doubt) : Refuse(result.Exception);

        // The claim must be a string. Converting a list or an object to text would give many users the same name.
        token.TryGetPayloadValue(rules.NameClaim, out object? claim);
        if (claim is not string user || user.Length == 0)
            return SaslStep.FailOpenly($"the token has no subject ({rules.NameClaim})");
        if (token.IssuedAt == DateTime.MinValue) return SaslStep.FailOpenly("the token has no time of issue (iat)");
        if (authorizationId.Length > 0 && authorizationId != $"a={user}")
            return SaslStep.FailOpenly("the client wants to act as another user than the token names");
        long expires = new DateTimeOffset(token.ValidTo, TimeSpan.Zero).ToUnixTimeMilliseconds();
        return SaslStep.Complete([], new SaslIdentity(Principal.OfUser(user), expires));
    }

    /// <summary>Anybody can send a token, so only the log gets the expected issuer and audiences.</summary>
    private SaslStep Refuse(Exception? failure) => failure switch
    {
        SecurityTokenInvalidAudienceException => SaslStep.Fail(
            $"the token is not for {string.Join(" or ", rules.Audiences)} (aud)",
            "Authentication failed: the token is for another audience (aud)"),
        SecurityTokenInvalidIssuerException => SaslStep.Fail(
            $"the token is not from {rules.Issuer} (iss)", "Authentication failed: the token is from another issuer (iss)"),
        _ => SaslStep.FailOpenly(WhyInvalid(failure)),
    };

    /// <summary>The reason for a refusal. The exception's own message is not used, because it contains parts of the token.</summary>
    private static string WhyInvalid(Exception? failure) => failure switch
    {
        SecurityTokenExpiredException => "the token has expired",
        SecurityTokenNotYetValidException => "the token is not valid yet",
        SecurityTokenNoExpirationException => "the token has no time of expiry (exp)",
        SecurityTokenSignatureKeyNotFoundException => "the token is signed with an unknown key",
        SecurityTokenInvalidSignatureException => "the token has no valid signature",
        _ => $"the token is invalid ({failure?.GetType().Name})",
    };
}
