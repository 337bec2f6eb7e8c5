using System.Security.Cryptography;
using System.Text;
using Chronik.Metadata;

namespace Chronik.Security;

/// <summary>Keys that every node of the cluster must have alike.</summary>
/// <param name="Invention">
/// The secret from which credentials for unknown users are invented. Clients must not know it before they log in; the cluster id will do.
/// </param>
/// <param name="Tokens">The value of <c>delegation.token.secret.key</c>; null: there are no delegation tokens.</param>
internal sealed record LoginKeys(string Invention, string? Tokens = null)
{
    /// <summary>Omits the keys, so that they cannot get into a log.</summary>
    public override string ToString() => nameof(LoginKeys);
}

/// <summary>
/// Finds the credentials that logins are checked against. An unknown user gets an invented credential, so that the answer does not reveal
/// whether the user exists.
/// </summary>
/// <param name="image">The users and tokens.</param>
/// <param name="keys">The keys of the cluster.</param>
/// <param name="nowMs">The present time.</param>
internal sealed class Users(SecurityImage image, LoginKeys keys, long nowMs)
{
    /// <summary>The present time.</summary>
    public long NowMs { get; } = nowMs;

    /// <summary>The password of a delegation token: what clients get when it is created.</summary>
    public static byte[] TokenHmac(string tokenKey, string id) =>
        HMACSHA512.HashData(Encoding.UTF8.GetBytes(tokenKey), Encoding.UTF8.GetBytes(id));

    /// <summary>The credential of a user, or an invented one that no password fits.</summary>
    internal ScramCredential Find(string name, ScramMechanism mechanism) =>
        image.Credentials.GetValueOrDefault(new ScramUser(name, mechanism)) ?? Invent(name, mechanism);

    /// <summary>The credential that a user's plain password is compared with.</summary>
    internal (ScramMechanism Mechanism, ScramCredential Credential) FindAny(string name)
    {
        bool hasOnlySha256 = !image.Credentials.ContainsKey(new ScramUser(name, ScramMechanism.Sha512))
            && image.Credentials.ContainsKey(new ScramUser(name, ScramMechanism.Sha256));
        ScramMechanism mechanism = hasOnlySha256 ? ScramMechanism.Sha256 : ScramMechanism.Sha512;
        return (mechanism, Find(name, mechanism));
    }

    /// <summary>The credential of a delegation token, and the token unless it is unknown or has expired.</summary>
    internal (ScramCredential Credential, DelegationToken? Token) FindToken(string id, ScramMechanism mechanism)
    {
        if (keys.Tokens is null || !image.Tokens.TryGetValue(id, out DelegationToken? token) || token.ExpiresMs < NowMs)
            return (Invent(id, mechanism), null);

        // Earlier versions stored tokens for any type of owner.
        if (!DelegationToken.IsUser(token.Owner)) return (Invent(id, mechanism), null);
        return (Scram.CredentialOf(mechanism, Convert.ToBase64String(TokenHmac(keys.Tokens, id)), SaltOf(id)), token);
    }

    /// <summary>Why a user's proof is refused. Only for the log, because it tells whether the user exists.</summary>
    internal string WhyUserFails(string name, ScramMechanism mechanism)
    {
        ScramMechanism other = mechanism == ScramMechanism.Sha256 ? ScramMechanism.Sha512 : ScramMechanism.Sha256;
        return !image.Credentials.ContainsKey(new ScramUser(name, mechanism)) && image.Credentials.ContainsKey(new ScramUser(name, other))
            ? $"user {SaslStep.Shown(name)} has a password only for {Scram.NameOf(other)}"
            : $"user {SaslStep.Shown(name)} is unknown, or the password is wrong";
    }

    /// <summary>Why the proof of a delegation token is refused. Only for the log, because it tells whether the token exists.</summary>
    internal string WhyTokenFails(string id)
    {
        if (keys.Tokens is null) return $"token {SaslStep.Shown(id)} cannot be checked: this node has no delegation.token.secret.key";
        return image.Tokens.TryGetValue(id, out DelegationToken? token) && token.ExpiresMs < NowMs
            ? $"token {SaslStep.Shown(id)} has expired"
            : $"token {SaslStep.Shown(id)} is unknown, or the password is wrong";
    }

    private ScramCredential Invent(string name, ScramMechanism mechanism)
    {
        byte[] key = Scram.Hmac(mechanism, Encoding.UTF8.GetBytes(keys.Invention), Encoding.UTF8.GetBytes($"key of {name}"));
        return new ScramCredential(SaltOf($"{Scram.NameOf(mechanism)} {name}"), ScramCredential.MinIterations, key, key);
    }

    private byte[] SaltOf(string name) => Encoding.ASCII.GetBytes(
        Scram.TextOf(HMACSHA256.HashData(Encoding.UTF8.GetBytes(keys.Invention), Encoding.UTF8.GetBytes($"salt of {name}"))));
}
