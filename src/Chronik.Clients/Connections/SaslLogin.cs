using System.Buffers.Binary;
using System.Security.Cryptography;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Clients;
using Chronik.Protocol.Messages;

namespace Chronik.Clients;

/// <summary>Logs in on a Kafka port: as a node on another broker, or as a command.</summary>
internal static class SaslLogin
{
    // Headers have no tags in these versions.
    private const short HandshakeVersion = 1;
    private const short AuthenticateVersion = 1;
    private const int AnswerBytesMax = 1 << 20;

    /// <summary>Why the broker refuses the login; null when the connection is logged in.</summary>
    /// <exception cref="IOException">The broker closed the connection.</exception>
    /// <exception cref="ProtocolException">It does not answer as a Kafka broker that knows the password.</exception>
    public static async Task<string?> LogInAsync(
        Stream stream, SaslCredentials credentials, string clientId, CancellationToken cancellation = default)
    {
        SaslHandshakeResponse handshake =
            await AskAsync(new SaslHandshakeRequest { Mechanism = credentials.Mechanism }, HandshakeVersion).ConfigureAwait(false);
        if (handshake.ErrorCode == (short)KafkaError.UnsupportedSaslMechanism)
            return $"it does not serve {credentials.Mechanism}, but {string.Join(", ", handshake.Mechanisms)}";
        if (handshake.ErrorCode != 0) return $"it answers {(KafkaError)handshake.ErrorCode}: this port may have no logins";
        SaslClient client = new(credentials, Convert.ToHexStringLower(RandomNumberGenerator.GetBytes(16)));
        for (byte[]? token = client.First(); token is not null;)
        {
            SaslAuthenticateResponse answer =
                await AskAsync(new SaslAuthenticateRequest { AuthBytes = token }, AuthenticateVersion).ConfigureAwait(false);
            if (answer.ErrorCode != 0) return answer.ErrorMessage ?? $"{(KafkaError)answer.ErrorCode}";
            token = client.Next(answer.AuthBytes.Span);
        }

        return null;

        async Task<TResponse> AskAsync<TResponse>(IRequestMessage<TResponse> request, short version)
            where TResponse : IResponseMessage
        {
            await stream.WriteAsync(Frame(request, version, clientId), cancellation).ConfigureAwait(false);
            byte[] size = new byte[sizeof(int)];
            await stream.ReadExactlyAsync(size, cancellation).ConfigureAwait(false);
            int length = BinaryPrimitives.ReadInt32BigEndian(size);
            if (length is < sizeof(int) or > AnswerBytesMax) throw new ProtocolException($"an answer of {length} bytes");
            byte[] frame = new byte[length];
            await stream.ReadExactlyAsync(frame, cancellation).ConfigureAwait(false);
            KafkaReader reader = new(frame.AsMemory(sizeof(int)));
            return (TResponse)RequestDecoder.DecodeResponse(request.ApiKey, version, ref reader);
        }
    }

    private static byte[] Frame(IRequestMessage request, short version, string clientId)
    {
        using KafkaWriter writer = new();
        RequestFrame.Write(writer, request, version, 0, clientId);
        return writer.ToArray();
    }
}
