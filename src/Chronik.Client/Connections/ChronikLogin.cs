using Chronik.Protocol.Clients;

namespace Chronik.Client;

/// <summary>What <see cref="ChronikConnectionOptions.GetLogin"/> returns: a user with a password, or a token.</summary>
public sealed class ChronikLogin
{
    private readonly string? _user;
    private readonly string _secret;

    private ChronikLogin(string? user, string secret) => (_user, _secret) = (user, secret);

    /// <summary>A login with the options' SaslMechanism.</summary>
    /// <param name="user">The user.</param>
    /// <param name="password">The user's password.</param>
    public static ChronikLogin WithPassword(string user, string password)
    {
        ArgumentNullException.ThrowIfNull(user);
        ArgumentNullException.ThrowIfNull(password);
        return new(user, password);
    }

    /// <summary>A login with OAUTHBEARER.</summary>
    /// <param name="token">An access token of the issuer that the brokers trust, without the word Bearer.</param>
    /// <exception cref="ArgumentException">The text is not one token.</exception>
    public static ChronikLogin WithToken(string token)
    {
        ArgumentNullException.ThrowIfNull(token);
        token = token.Trim();
        return SaslClient.WhyNoToken(token) is { } problem ? throw new ArgumentException(problem, nameof(token)) : new(user: null, token);
    }

    /// <exception cref="ClientException">The mechanism takes no password.</exception>
    internal SaslCredentials ToCredentials(string mechanism)
    {
        if (_user is null) return SaslClient.CredentialsOf(_secret);
        if (mechanism != SaslClient.Bearer) return new(mechanism, _user, _secret);
        throw new ClientException($"GetLogin returns a password, but SaslMechanism = {mechanism} needs a token.") { IsMisuse = true };
    }
}
