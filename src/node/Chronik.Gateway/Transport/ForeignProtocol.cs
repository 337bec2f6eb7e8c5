using System.Buffers;
using System.Buffers.Binary;

namespace Chronik.Gateway.Transport;

/// <summary>Recognises, by their first four bytes, other protocols that are sent to a Kafka port by mistake.</summary>
internal static class ForeignProtocol
{
    private const int TlsHandshake = 0x16;
    private const int TlsMajorVersion = 0x03;
    private const uint Http2Preface = 0x50524920; // "PRI "
    private const uint SshGreeting = 0x5353482D; // "SSH-"

    /// <summary>An explanation for the operator; null when the protocol is unknown.</summary>
    /// <param name="firstBytes">The four bytes that Kafka would read as the size of the first request.</param>
    /// <param name="hasLogin">Whether clients log in on this listener.</param>
    public static string? Describe(ReadOnlySpan<byte> firstBytes, bool hasLogin = false)
    {
        if (firstBytes[0] == TlsHandshake && firstBytes[1] == TlsMajorVersion)
        {
            string protocol = hasLogin ? "SASL_PLAINTEXT" : "PLAINTEXT";
            return $"that is TLS; this listener speaks plain Kafka (set security.protocol={protocol} in the client)";
        }

        // Read as a size, each of these words is larger than 1 GiB, so no valid request matches.
        return BinaryPrimitives.ReadUInt32BigEndian(firstBytes) switch
        {
            var word when IsHttp(word) => "that is HTTP; this port speaks Kafka (the HTTP port is another one)",
            Http2Preface => "that is HTTP/2; this port speaks Kafka (the HTTP port is another one)",
            SshGreeting => "that is SSH; this port speaks Kafka",
            _ => null,
        };
    }

    /// <summary>Describes what comes to a port with TLS instead of a handshake; null for a handshake, and for no bytes.</summary>
    /// <param name="bytes">The first bytes; may be only one.</param>
    /// <param name="protocol">The value of security.protocol in the port's Kafka clients; null: the port is for browsers.</param>
    public static string? DescribeWithoutTls(in ReadOnlySequence<byte> bytes, string? protocol)
    {
        if (bytes.IsEmpty || bytes.FirstSpan[0] == TlsHandshake) return null;
        Span<byte> word = stackalloc byte[sizeof(uint)];
        word.Clear();
        bytes.Slice(0, Math.Min(bytes.Length, word.Length)).CopyTo(word);
        bool isHttp = IsHttp(BinaryPrimitives.ReadUInt32BigEndian(word));
        return (protocol is not null, isHttp) switch
        {
            (true, false) => $"that is not TLS, which this listener needs (set security.protocol={protocol} in the client)",
            (true, true) => "that is HTTP; this port speaks Kafka over TLS (the HTTP port is another one)",
            (false, true) => "that is plain HTTP; this port needs https://",
            (false, false) => "that is neither TLS nor HTTP; this port needs https://",
        };
    }

    /// <summary>GET, HEAD, POST, PUT, OPTIONS, DELETE, PATCH or CONNECT, by their first four letters.</summary>
    private static bool IsHttp(uint word) =>
        word is 0x47455420 or 0x48454144 or 0x504F5354 or 0x50555420 or 0x4F505449 or 0x44454C45 or 0x50415443 or 0x434F4E4E;
}
