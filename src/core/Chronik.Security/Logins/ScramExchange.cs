using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using Chronik.Metadata;

namespace Chronik.Security;

/// <summary>The server's side of SCRAM (RFC 5802), with the extension <c>tokenauth</c> for delegation tokens.</summary>
/// <param name="mechanism">The mechanism.</param>
/// <param name="nonce">The server's part of the nonce, used for this login only.</param>
internal sealed class ScramExchange(ScramMechanism mechanism, string nonce) : ISaslExchange
{
    private static readonly UTF8Encoding Utf8 = new(encoderShouldEmitUTF8Identifier: false, throwOnInvalidBytes: true);

    private ClientFirst? _clientFirst;
    private string _serverFirst = "";
    private string _combinedNonce = "";
    private ScramCredential? _credential;
    private DelegationToken? _delegationToken;

    /// <inheritdoc/>
    public SaslStep Next(ReadOnlySpan<byte> token, Users users)
    {
        string message;
        try
        {
            message = Utf8.GetString(token);
        }
        catch (DecoderFallbackException)
        {
            return SaslStep.FailOpenly("the SCRAM message is not UTF-8");
        }

        return _clientFirst is null ? Begin(message, users) : End(message, _clientFirst, users);
    }

    private SaslStep Begin(string message, Users users)
    {
        if (ClientFirst.Parse(message) is not { } first) return SaslStep.FailOpenly("the first SCRAM message is invalid");
        if (first.AuthorizationId is { } other && other != first.User)
        {
            const string text = "Authentication failed: Client requested an authorization id that is different from username";
            return SaslStep.Fail($"user {SaslStep.Shown(first.User)} wants to act as {SaslStep.Shown(other)}", text);
        }

        if (first.IsToken) (_credential, _delegationToken) = users.FindToken(first.User, mechanism);
        else _credential = users.Find(first.User, mechanism);
        _clientFirst = first;
        _combinedNonce = first.Nonce + nonce;
        string salt = Convert.ToBase64String(_credential.Salt.Span);
        _serverFirst = $"r={_combinedNonce},s={salt},i={_credential.Iterations.ToString(CultureInfo.InvariantCulture)}";
        return SaslStep.Continue(Utf8.GetBytes(_serverFirst));
    }

    private SaslStep End(string message, ClientFirst first, Users users)
    {
        const string proofBegins = ",p=";
        int end = message.LastIndexOf(proofBegins, StringComparison.Ordinal);
        string[] parts = end < 0 ? [] : message[..end].Split(',');
        if (parts.Length < 2 || ValueOf("c=", parts[0]) is not { } header || ValueOf("r=", parts[1]) is not { } received)
            return SaslStep.FailOpenly("the last SCRAM message is invalid");

        // librdkafka before 2.6.1 puts its own nonce before the combined one. The proof covers the server's nonce in both forms.
        if (received != _combinedNonce && received != first.Nonce + _combinedNonce)
            return SaslStep.FailOpenly("the client repeats another nonce than the server's");
        if (header != Convert.ToBase64String(Utf8.GetBytes(first.Header)))
            return SaslStep.FailOpenly("the client repeats another SCRAM header than it began with");

        ScramCredential credential = _credential!;
        byte[] authMessage = Utf8.GetBytes($"{first.Bare},{_serverFirst},{message[..end]}");
        byte[] proof = new byte[Scram.SizeOf(mechanism)];
        if (!Convert.TryFromBase64String(message[(end + proofBegins.Length)..], proof, out int length) || length != proof.Length)
            return SaslStep.FailOpenly("the proof in the last SCRAM message is invalid");

        // The proof is ClientKey XOR HMAC(StoredKey, AuthMessage), so another XOR recovers ClientKey. Its hash must be StoredKey.
        byte[] clientKey = Scram.Hmac(mechanism, credential.StoredKey.Span, authMessage);
        for (int i = 0; i < clientKey.Length; i++) clientKey[i] ^= proof[i];
        bool isProved = CryptographicOperations.FixedTimeEquals(Scram.Hash(mechanism, clientKey), credential.StoredKey.Span);
        if (!isProved || (first.IsToken && _delegationToken is null))
            return SaslStep.Fail(first.IsToken ? users.WhyTokenFails(first.User) : users.WhyUserFails(first.User, mechanism));

        string signature = Convert.ToBase64String(Scram.Hmac(mechanism, credential.ServerKey.Span, authMessage));
        SaslIdentity identity = _delegationToken is null
            ? new SaslIdentity(Principal.OfUser(first.User))
            : new SaslIdentity(Principal.Parse(_delegationToken.Owner), _delegationToken.ExpiresMs, IsByToken: true);
        return SaslStep.Complete(Utf8.GetBytes($"v={signature}"), identity);
    }

    private static string? ValueOf(string key, string part) => part.StartsWith(key, StringComparison.Ordinal) ? part[key.Length..] : null;

    /// <summary>The client's first message.</summary>
    /// <param name="Header">The part about channel binding and authorization id.</param>
    /// <param name="AuthorizationId">The name that the client wants to act as, or null.</param>
    /// <param name="Bare">Everything after the header.</param>
    /// <param name="User">The name of the user, or the id of the token.</param>
    /// <param name="Nonce">The client's part of the nonce.</param>
    /// <param name="IsToken">Whether the client has a delegation token.</param>
    private sealed record ClientFirst(string Header, string? AuthorizationId, string Bare, string User, string Nonce, bool IsToken)
    {
        public static ClientFirst? Parse(string message)
        {
            // n,a=authorization,n=user,r=nonce,extension=value... "y" says that the client could bind to a channel.
            string[] parts = message.Split(',');
            if (parts.Length < 4 || parts[0] is not ("n" or "y")) return null;
            string? authorizationId = Unescape(ValueOf("a=", parts[1]));
            if (authorizationId is null && parts[1].Length > 0) return null;
            if (Unescape(ValueOf("n=", parts[2])) is not { Length: > 0 } user) return null;
            if (ValueOf("r=", parts[3]) is not { Length: > 0 } nonce) return null;
            string header = $"{parts[0]},{parts[1]},";
            bool isToken = parts.Skip(4).Any(extension => extension.Equals("tokenauth=true", StringComparison.OrdinalIgnoreCase));
            return new ClientFirst(header, authorizationId, message[header.Length..], user, nonce, isToken);
        }

        /// <summary>Names have =2C for a comma and =3D for an equals sign. Returns null if a name has any other equals sign.</summary>
        private static string? Unescape(string? name)
        {
            if (name is null) return null;
            string[] parts = name.Replace("=2C", ",", StringComparison.Ordinal).Split("=3D");
            return parts.Any(part => part.Contains('=')) ? null : string.Join('=', parts);
        }
    }
}
