namespace Chronik.Gateway.Handlers;

/// <summary>How delegation tokens are made.</summary>
/// <param name="Secret">The key from which their passwords are computed. Key: <c>delegation.token.secret.key</c>.</param>
/// <param name="MaxLifetimeMs">Key: <c>delegation.token.max.lifetime.ms</c>.</param>
/// <param name="ExpiryMs">How long a token holds without renewal. Key: <c>delegation.token.expiry.time.ms</c>.</param>
public sealed record TokenSettings(string Secret, long MaxLifetimeMs, long ExpiryMs)
{
    /// <summary>Shows no secret, so that a log cannot.</summary>
    public override string ToString() => nameof(TokenSettings);
}
