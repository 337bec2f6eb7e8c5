using Microsoft.IdentityModel.Tokens;
using Org.BouncyCastle.Crypto;
using Org.BouncyCastle.Crypto.Parameters;
using Org.BouncyCastle.Crypto.Signers;

namespace Chronik.Gateway.Access;

/// <summary>
/// A public key for EdDSA (RFC 8037). Neither .NET nor Microsoft.IdentityModel has these curves, so Bouncy Castle checks the signature.
/// Microsoft.IdentityModel still chooses the key and checks the claims, as for every other token.
/// </summary>
internal sealed class EdwardsKey : SecurityKey
{
    /// <summary>The name in a token's header, for both curves.</summary>
    public const string AlgorithmName = "EdDSA";

    private static readonly CryptoProviderFactory Verifiers = new() { CustomCryptoProvider = new Provider() };

    private readonly AsymmetricKeyParameter _point;

    /// <param name="key">Its curve must be Ed25519 or Ed448.</param>
    /// <exception cref="ArgumentException">The key is no point of its curve.</exception>
    /// <exception cref="FormatException">The key is not in Base64.</exception>
    public EdwardsKey(JsonWebKey key)
    {
        byte[] bytes = Base64UrlEncoder.DecodeBytes(key.X);
        if (key.Crv == "Ed448") _point = new Ed448PublicKeyParameters(bytes);
        else _point = new Ed25519PublicKeyParameters(bytes);
        KeySize = bytes.Length * 8;
        KeyId = key.Kid;
        CryptoProviderFactory = Verifiers;
    }

    /// <inheritdoc/>
    public override int KeySize { get; }

    private sealed class Provider : ICryptoProvider
    {
        public bool IsSupportedAlgorithm(string algorithm, params object[] args) => algorithm == AlgorithmName;

        public object Create(string algorithm, params object[] args) => new Verifier((EdwardsKey)args[0]);

        public void Release(object cryptoInstance) => ((Verifier)cryptoInstance).Dispose();
    }

    private sealed class Verifier(EdwardsKey key) : SignatureProvider(key, AlgorithmName)
    {
        public override byte[] Sign(byte[] input) => throw new NotSupportedException("A public key cannot sign.");

        public override bool Verify(byte[] input, byte[] signature) => Verify(input, 0, input.Length, signature, 0, signature.Length);

        public override bool Verify(
            byte[] input, int inputOffset, int inputLength, byte[] signature, int signatureOffset, int signatureLength)
        {
            AsymmetricKeyParameter point = ((EdwardsKey)Key)._point;
            ISigner signer = point is Ed448PublicKeyParameters ? new Ed448Signer([]) : new Ed25519Signer();
            signer.Init(false, point);
            signer.BlockUpdate(input, inputOffset, inputLength);
            return signer.VerifySignature(signature[signatureOffset..(signatureOffset + signatureLength)]);
        }

        protected override void Dispose(bool disposing)
        {
            // A verifier holds only managed memory.
        }
    }
}
