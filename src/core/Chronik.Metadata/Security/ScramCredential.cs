namespace Chronik.Metadata;

/// <summary>The mechanisms of SASL/SCRAM; the values are Kafka's.</summary>
internal enum ScramMechanism : byte
{
    /// <summary>A value that Kafka does not know; refused where it is used.</summary>
    Unknown = 0,

    Sha256 = 1,
    Sha512 = 2,
}

/// <summary>
/// What the cluster keeps of a password (RFC 5802). The password cannot be computed from it, but it can be guessed, and the server key lets
/// its holder pass for this cluster: the credential is a secret.
/// </summary>
/// <param name="Salt">The salt.</param>
/// <param name="Iterations">How often the password was hashed.</param>
/// <param name="StoredKey">Proves that a client knows the password.</param>
/// <param name="ServerKey">Proves to the client that the server knows the credential.</param>
internal sealed record ScramCredential(
    ReadOnlyMemory<byte> Salt, int Iterations, ReadOnlyMemory<byte> StoredKey, ReadOnlyMemory<byte> ServerKey)
{
    /// <summary>The fewest iterations that Kafka's clients accept.</summary>
    public const int MinIterations = 4096;

    /// <summary>The most iterations that Kafka's brokers accept.</summary>
    public const int MaxIterations = 16384;

    public bool Equals(ScramCredential? other) =>
        other is not null && Iterations == other.Iterations && Salt.Span.SequenceEqual(other.Salt.Span)
        && StoredKey.Span.SequenceEqual(other.StoredKey.Span) && ServerKey.Span.SequenceEqual(other.ServerKey.Span);

    public override int GetHashCode()
    {
        HashCode hash = default;
        hash.AddBytes(Salt.Span);
        hash.AddBytes(StoredKey.Span);
        return hash.ToHashCode();
    }

    /// <summary>Shows no secret, so that a log cannot.</summary>
    public override string ToString() => $"SCRAM credential with {Iterations} iterations";
}
