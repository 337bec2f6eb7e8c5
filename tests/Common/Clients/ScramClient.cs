using System.Security.Cryptography;
using System.Text;
using Chronik.Metadata;

namespace Chronik.Security.Tests;

/// <summary>The client's side of RFC 5802, written without the broker's classes.</summary>
internal sealed class ScramClient(ScramMechanism mechanism, string user, string password)
{
    public const string Nonce = "client1";

    public bool IsToken { get; init; }

    public Func<string, string> ChangeNonce { get; init; } = nonce => nonce;

    public string ExpectedSignature { get; private set; } = "";

    public SaslStep LogIn(ISaslExchange exchange, Users users)
    {
        SaslStep first = exchange.Next(First(), users);
        return first.Failure is null ? exchange.Next(Last(first.Answer), users) : first;
    }

    public byte[] First() => Encoding.UTF8.GetBytes("n,," + FirstBare());

    public byte[] Last(byte[] serverFirst)
    {
        string server = Encoding.UTF8.GetString(serverFirst);
        string[] parts = server.Split(',');
        byte[] salt = Convert.FromBase64String(parts[1][2..]);
        (HashAlgorithmName hash, int size) =
            mechanism == ScramMechanism.Sha256 ? (HashAlgorithmName.SHA256, 32) : (HashAlgorithmName.SHA512, 64);
        byte[] salted = Rfc2898DeriveBytes.Pbkdf2(password, salt, int.Parse(parts[2][2..]), hash, size);
        string last = $"c=biws,r={ChangeNonce(parts[0][2..])}";
        byte[] exchanged = Encoding.UTF8.GetBytes($"{FirstBare()},{server},{last}");
        byte[] clientKey = CryptographicOperations.HmacData(hash, salted, "Client Key"u8);
        byte[] signature = CryptographicOperations.HmacData(hash, CryptographicOperations.HashData(hash, clientKey), exchanged);
        byte[] proof = [.. clientKey.Zip(signature, (key, mask) => (byte)(key ^ mask))];
        byte[] serverKey = CryptographicOperations.HmacData(hash, salted, "Server Key"u8);
        ExpectedSignature = "v=" + Convert.ToBase64String(CryptographicOperations.HmacData(hash, serverKey, exchanged));
        return Encoding.UTF8.GetBytes($"{last},p={Convert.ToBase64String(proof)}");
    }

    private string FirstBare() =>
        $"n={user.Replace("=", "=3D").Replace(",", "=2C")},r={Nonce}{(IsToken ? ",tokenauth=true" : "")}";
}
