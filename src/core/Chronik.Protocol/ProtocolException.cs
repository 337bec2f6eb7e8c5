using System.Diagnostics.CodeAnalysis;

namespace Chronik.Protocol;

/// <summary>Bytes that break the Kafka protocol, or a message that cannot be written. The text names the field or position.</summary>
/// <remarks>While a request is read, this closes its connection and has no other effect.</remarks>
internal sealed class ProtocolException(string message) : Exception(message)
{
    internal static ProtocolException UnknownApi(short key) => new($"API key {key} is not known");

    internal static ProtocolException NullNotAllowed(string field) => new($"{field} must not be null in this version");

    internal static void RequireVersion(short version, short min, short max, string message)
    {
        if (version < min || version > max) Throw($"{message} has versions {min} to {max}, not {version}");
    }

    [DoesNotReturn]
    internal static void Throw(string message) => throw new ProtocolException(message);
}
