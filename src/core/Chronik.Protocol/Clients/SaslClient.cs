using System.Globalization;
using System.Security.Cryptography;
using System.Text;

namespace Chronik.Protocol.Clients;

/// <summary>A client's SASL credentials.</summary>
/// <param name="Mechanism">The name of the mechanism.</param>
/// <param name="User">The name of the user, or the id of a delegation token.</param>
/// <param name="Password">The password, or the access token of OAUTHBEARER.</param>
public sealed record SaslCredentials(string Mechanism, string User, string Password)
{
    /// <summary>Whether it is a delegation token.</summary>
    public bool IsToken { get; init; }

    /// <summary>Shows no secret, so that a log cannot.</summary>
    public override string ToString() => $"{(Mechanism == SaslClient.Bearer ? "a token" : User)} with {Mechanism}";
}

/// <summary>The client's side of SCRAM (RFC 5802), PLAIN (RFC 4616) and OAUTHBEARER (RFC 7628).</summary>
/// <param name="credentials">The user.</param>
/// <param name="nonce">Letters and digits that were never used before.</param>
internal sealed class SaslClient(SaslCredentials credentials, string nonce)
{
    public const string Sha256 = "SCRAM-SHA-256";
    public const string Sha512 = "SCRAM-SHA-512";
    public const string Plain = "PLAIN";

    internal const string Bearer = "OAUTHBEARER";

    /// <summary>More would keep the client busy for long: a malicious server could ask for it.</summary>
    private const int IterationsMax = 1_000_000;

    private const int IterationsMin = 4096;

    private string? _serverSignature; // What the server has to answer at the end.
    private bool _isTokenRefused;

    private HashAlgorithmName Hash => credentials.Mechanism == Sha256 ? HashAlgorithmName.SHA256 : HashAlgorithmName.SHA512;

    /// <summary>RFC 5802's client-first-message-bare: the first message without its header "n,,".</summary>
    private string FirstBare =>
        $"n={credentials.User.Replace("=", "=3D", StringComparison.Ordinal).Replace(",", "=2C", StringComparison.Ordinal)},r={nonce}"
        + (credentials.IsToken ? ",tokenauth=true" : "");

    /// <summary>The first token.</summary>
    public byte[] First() => Encoding.UTF8.GetBytes(credentials.Mechanism switch
    {
        Plain => $"\0{credentials.User}\0{credentials.Password}",
        Bearer => $"n,,\u0001auth=Bearer {credentials.Password}\u0001\u0001",
        _ => $"n,,{FirstBare}",
    });

    /// <summary>The token after an answer of the server; null when the login is complete.</summary>
    /// <exception cref="ProtocolException">The server does not know the password, or answers something else.</exception>
    public byte[]? Next(ReadOnlySpan<byte> answer)
    {
        if (credentials.Mechanism == Plain) return null;
        if (credentials.Mechanism == Bearer) return NextForBearer(answer);
        string text = Encoding.UTF8.GetString(answer);
        if (text == _serverSignature) return null;
        if (_serverSignature is not null) throw new ProtocolException("the broker does not know the password, so it may be a false one");
        // The server's first message is "r=NONCE,s=SALT,i=ITERATIONS".
        string[] parts = text.Split(',');
        bool hasAllAttributes = parts.Length >= 3
            && parts[0].StartsWith($"r={nonce}", StringComparison.Ordinal)
            && parts[1].StartsWith("s=", StringComparison.Ordinal)
            && parts[2].StartsWith("i=", StringComparison.Ordinal);
        if (!hasAllAttributes
            || !int.TryParse(parts[2].AsSpan(2), NumberStyles.None, CultureInfo.InvariantCulture, out int iterations)
            || iterations is < IterationsMin or > IterationsMax)
            throw new ProtocolException("the broker's answer to the login is invalid");
        int hashBytes = Hash == HashAlgorithmName.SHA256 ? SHA256.HashSizeInBytes : SHA512.HashSizeInBytes;
        byte[] saltedPassword = Rfc2898DeriveBytes.Pbkdf2(credentials.Password, SaltOf(parts[1][2..]), iterations, Hash, hashBytes);
        string finalWithoutProof = $"c=biws,{parts[0]}"; // "biws" is the header "n,," in Base64.
        byte[] authMessage = Encoding.UTF8.GetBytes($"{FirstBare},{text},{finalWithoutProof}");
        // The proof is the client key XOR the client signature. The array holds the key until the loop has run.
        byte[] proof = Hmac(saltedPassword, "Client Key"u8);
        byte[] clientSignature = Hmac(CryptographicOperations.HashData(Hash, proof), authMessage);
        for (int i = 0; i < proof.Length; i++) proof[i] ^= clientSignature[i];
        _serverSignature = $"v={Convert.ToBase64String(Hmac(Hmac(saltedPassword, "Server Key"u8), authMessage))}";
        return Encoding.UTF8.GetBytes($"{finalWithoutProof},p={Convert.ToBase64String(proof)}");
    }

    internal static SaslCredentials CredentialsOf(string accessToken) => new(Bearer, User: "", accessToken);

    /// <summary>Null if the text can be sent as an access token. The result does not quote it.</summary>
    internal static string? WhyNoToken(string text)
    {
        if (text.Length == 0) return "The token is empty.";
        bool isOneWord = !text.AsSpan().ContainsAnyExceptInRange('!', '~') && !text.AsSpan().ContainsAny('"', '{');
        return isOneWord ? null : "Give only the access token: one word, without Bearer, quotes or JSON around it.";
    }

    /// <summary>Kafka answers a wrong token with a challenge, and reports the failure only after the client has confirmed that.</summary>
    private byte[]? NextForBearer(ReadOnlySpan<byte> answer)
    {
        if (_isTokenRefused) throw new ProtocolException("the broker goes on after it has refused the token");
        _isTokenRefused = !answer.IsEmpty;
        return _isTokenRefused ? [1] : null;
    }

    private static byte[] SaltOf(string text)
    {
        try
        {
            return Convert.FromBase64String(text);
        }
        catch (FormatException)
        {
            throw new ProtocolException("the broker's answer to the login has no salt");
        }
    }

    private byte[] Hmac(ReadOnlySpan<byte> key, ReadOnlySpan<byte> text) => CryptographicOperations.HmacData(Hash, key, text);
}
