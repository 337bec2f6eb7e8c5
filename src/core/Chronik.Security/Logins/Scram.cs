using System.Numerics;
using System.Security.Cryptography;
using System.Text;
using Chronik.Metadata;

namespace Chronik.Security;

/// <summary>The computations of RFC 5802. Passwords are taken as UTF-8 without SASLprep, as Kafka's clients do.</summary>
internal static class Scram
{
    /// <summary>The name of a mechanism in SASL handshakes.</summary>
    public static string NameOf(ScramMechanism mechanism) => mechanism switch
    {
        ScramMechanism.Sha256 => "SCRAM-SHA-256",
        ScramMechanism.Sha512 => "SCRAM-SHA-512",
        _ => throw new ArgumentOutOfRangeException(nameof(mechanism)),
    };

    /// <summary>The mechanism with this name; <see cref="ScramMechanism.Unknown"/> when there is none.</summary>
    public static ScramMechanism Find(string name) => name switch
    {
        "SCRAM-SHA-256" => ScramMechanism.Sha256,
        "SCRAM-SHA-512" => ScramMechanism.Sha512,
        _ => ScramMechanism.Unknown,
    };

    /// <summary>The credential for a new password.</summary>
    /// <param name="mechanism">The mechanism.</param>
    /// <param name="password">The password.</param>
    /// <param name="salt">A salt that no other credential has; see <see cref="TextOf"/>.</param>
    /// <param name="iterations">How often the password is hashed. 4,096 rounds take about 2 ms.</param>
    public static ScramCredential CredentialOf(
        ScramMechanism mechanism, string password, ReadOnlySpan<byte> salt, int iterations = ScramCredential.MinIterations) =>
        CredentialOf(mechanism, SaltedPassword(mechanism, password, salt, iterations), salt, iterations);

    /// <summary>The credential for a password that the client has salted, as AlterUserScramCredentials sends it.</summary>
    public static ScramCredential CredentialOf(
        ScramMechanism mechanism, ReadOnlySpan<byte> saltedPassword, ReadOnlySpan<byte> salt, int iterations)
    {
        byte[] storedKey = Hash(mechanism, Hmac(mechanism, saltedPassword, "Client Key"u8));
        return new ScramCredential(salt.ToArray(), iterations, storedKey, Hmac(mechanism, saltedPassword, "Server Key"u8));
    }

    /// <summary>Whether a credential was made from this password.</summary>
    public static bool IsPassword(ScramMechanism mechanism, ScramCredential credential, string password)
    {
        ScramCredential other = CredentialOf(mechanism, password, credential.Salt.Span, credential.Iterations);
        return CryptographicOperations.FixedTimeEquals(other.StoredKey.Span, credential.StoredKey.Span);
    }

    /// <summary>
    /// Random bytes as a text of digits and letters, for salts and nonces. Kafka's tools make salts of the same form, so an invented one
    /// does not stand out.
    /// </summary>
    /// <param name="random">17 random bytes or more; 130 bits of them are used.</param>
    public static string TextOf(ReadOnlySpan<byte> random)
    {
        const int bits = 130;
        BigInteger rest = new BigInteger(random, isUnsigned: true) & ((BigInteger.One << bits) - 1);
        StringBuilder text = new();
        do
        {
            rest = BigInteger.DivRem(rest, 36, out BigInteger digit);
            text.Insert(0, "0123456789abcdefghijklmnopqrstuvwxyz"[(int)digit]);
        }
        while (!rest.IsZero);

        return text.ToString();
    }

    internal static byte[] SaltedPassword(ScramMechanism mechanism, string password, ReadOnlySpan<byte> salt, int iterations) =>
        Rfc2898DeriveBytes.Pbkdf2(Encoding.UTF8.GetBytes(password), salt, iterations, AlgorithmOf(mechanism), SizeOf(mechanism));

    internal static byte[] Hmac(ScramMechanism mechanism, ReadOnlySpan<byte> key, ReadOnlySpan<byte> text) =>
        mechanism == ScramMechanism.Sha256 ? HMACSHA256.HashData(key, text) : HMACSHA512.HashData(key, text);

    internal static byte[] Hash(ScramMechanism mechanism, ReadOnlySpan<byte> bytes) =>
        mechanism == ScramMechanism.Sha256 ? SHA256.HashData(bytes) : SHA512.HashData(bytes);

    internal static int SizeOf(ScramMechanism mechanism) =>
        mechanism == ScramMechanism.Sha256 ? SHA256.HashSizeInBytes : SHA512.HashSizeInBytes;

    private static HashAlgorithmName AlgorithmOf(ScramMechanism mechanism) =>
        mechanism == ScramMechanism.Sha256 ? HashAlgorithmName.SHA256 : HashAlgorithmName.SHA512;
}
