using System.Buffers.Binary;
using System.Security.Cryptography;
using Chronik.Model;
using Chronik.Protocol.Messages;

namespace Chronik.Protocol.Clients;

/// <summary>The steps of a login on a Kafka port: of a node on another broker, or of a client. The caller does the I/O.</summary>
internal sealed class SaslLogin(SaslCredentials credentials)
{
    public const short Version = 1; // Of SaslHandshake and SaslAuthenticate. In this version, headers have no tagged fields.

    private const long IntervalMsMin = 1100; // Brokers allow one new login a second.
    private const int AnswerBytesMax = 1 << 20;

    private readonly SaslClient _client = new(credentials, Convert.ToHexStringLower(RandomNumberGenerator.GetBytes(16)));

    /// <summary>The request to send; null when the login has succeeded, or is refused.</summary>
    public IRequestMessage? Request { get; private set; } = new SaslHandshakeRequest { Mechanism = credentials.Mechanism };

    /// <summary>Why the broker refuses the login; null if it does not.</summary>
    public string? Refusal { get; private set; }

    /// <summary>When to log in again: after half of the login's lifetime. Null for a login that never ends.</summary>
    public TimeSpan? RenewAfter { get; private set; }

    /// <param name="lengthPrefix">The four bytes before an answer.</param>
    /// <exception cref="ProtocolException">No Kafka broker has sent them.</exception>
    public static byte[] BufferFor(ReadOnlySpan<byte> lengthPrefix)
    {
        int length = BinaryPrimitives.ReadInt32BigEndian(lengthPrefix);
        return length is < sizeof(int) or > AnswerBytesMax ? throw new ProtocolException($"an answer of {length} bytes") : new byte[length];
    }

    /// <summary>The frame to send; null when the login has succeeded, or is refused.</summary>
    public byte[]? NextFrame(string clientId)
    {
        if (Request is null) return null;
        using KafkaWriter writer = new();
        RequestFrame.Write(writer, Request, Version, correlationId: 0, clientId);
        return writer.ToArray();
    }

    /// <exception cref="ProtocolException">This is not the answer of a Kafka broker that knows the password.</exception>
    public void Read(byte[] answer)
    {
        KafkaReader reader = new(answer.AsMemory(sizeof(int))); // Skips the correlation id.
        Advance(RequestDecoder.DecodeResponse(Request!.ApiKey, Version, ref reader));
    }

    /// <inheritdoc cref="Read(byte[])"/>
    public void Advance(IResponseMessage response)
    {
        byte[]? token = response is SaslHandshakeResponse handshake ? Read(handshake) : Read((SaslAuthenticateResponse)response);
        Request = token is null ? null : new SaslAuthenticateRequest { AuthBytes = token };
    }

    private byte[]? Read(SaslHandshakeResponse answer)
    {
        if (answer.ErrorCode == 0) return _client.First();
        Refusal = answer.ErrorCode == (short)KafkaError.UnsupportedSaslMechanism
            ? $"it does not serve {credentials.Mechanism}, but {string.Join(", ", answer.Mechanisms)}"
            : $"it answers {(KafkaError)answer.ErrorCode}: this port may have no logins";
        return null;
    }

    private byte[]? Read(SaslAuthenticateResponse answer)
    {
        long lifetimeMs = answer.SessionLifetimeMs;
        RenewAfter = lifetimeMs <= 0 ? null : TimeSpan.FromMilliseconds(Math.Clamp(lifetimeMs / 2, IntervalMsMin, int.MaxValue));
        if (answer.ErrorCode == 0) return _client.Next(answer.AuthBytes.Span);
        Refusal = answer.ErrorMessage ?? $"{(KafkaError)answer.ErrorCode}";
        return null;
    }
}
