using System.Text;
using Chronik.Metadata;

namespace Chronik.Security;

/// <summary>PLAIN (RFC 4616): the client sends its password, which is checked against the user's SCRAM credential.</summary>
internal sealed class PlainExchange : ISaslExchange
{
    /// <summary>The name in SASL handshakes.</summary>
    public const string Name = "PLAIN";

    /// <inheritdoc/>
    public SaslStep Next(ReadOnlySpan<byte> token, Users users)
    {
        string[] parts = Encoding.UTF8.GetString(token).Split('\0');
        if (parts.Length != 3)
        {
            string text = $"Invalid SASL/PLAIN response: expected 3 tokens, got {parts.Length}";
            return SaslStep.Fail(text, text);
        }

        string authorizationId = parts[0];
        string user = parts[1];
        string password = parts[2];
        if (user.Length == 0) return Refuse("Authentication failed: username not specified");
        if (password.Length == 0) return Refuse("Authentication failed: password not specified");
        if (authorizationId.Length > 0 && authorizationId != user)
            return Refuse("Authentication failed: Client requested an authorization id that is different from username");
        (ScramMechanism mechanism, ScramCredential credential) = users.FindAny(user);
        return Scram.IsPassword(mechanism, credential, password)
            ? SaslStep.Complete([], new SaslIdentity(Principal.OfUser(user)))
            : SaslStep.Fail(
                $"user {SaslStep.Shown(user)} is unknown, or the password is wrong", "Authentication failed: Invalid username or password");

        static SaslStep Refuse(string text) => SaslStep.Fail(text, text);
    }
}
