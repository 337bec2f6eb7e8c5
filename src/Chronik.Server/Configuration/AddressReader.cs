using System.Globalization;
using System.Net;
using System.Net.Sockets;

namespace Chronik.Server.Configuration;

/// <summary>Reads HOST:PORT. Allows PLAINTEXT:// before it, as in Kafka's settings, and http://, as in browsers.</summary>
internal sealed class AddressReader(ConfigurationLayers layers)
{
    /// <summary>Before the address of an HTTP port that uses TLS.</summary>
    public const string HttpsScheme = "https://";

    private static readonly string[] Schemes = ["PLAINTEXT://", "http://", HttpsScheme];

    public static string WithoutScheme(string text)
    {
        string? scheme = Schemes.FirstOrDefault(known => text.StartsWith(known, StringComparison.OrdinalIgnoreCase));
        return scheme is null ? text : text[scheme.Length..].TrimEnd('/');
    }

    /// <summary>Reads an address to listen on.</summary>
    /// <exception cref="ChronikStartException">The text is not an address, or the host name cannot be resolved.</exception>
    public Listener Listener(string key, string text)
    {
        (string host, int port) = HostAndPort(key, text, portMin: 0);
        return new Listener(new IPEndPoint(AddressOf(key, text, host), port), key, WithoutScheme(text));
    }

    /// <exception cref="ChronikStartException">The text is not HOST:PORT.</exception>
    public (string Host, int Port) HostAndPort(string key, string text, int portMin)
    {
        if (text.Contains('@', StringComparison.Ordinal))
            throw new ChronikStartException($"{key} has a login in its address: write only HOST:PORT");
        string address = WithoutScheme(text);
        if (address.Contains("://", StringComparison.Ordinal))
            throw layers.InvalidValue(key, $"write HOST:PORT, not {text}");
        int colon = address.LastIndexOf(':');
        if (colon >= 0 && TryParsePort(address.AsSpan(colon + 1), out ushort port) && port >= portMin)
            return (address[..colon].TrimStart('[').TrimEnd(']'), port);
        throw layers.InvalidValue(key, $"{text} is not HOST:PORT with a port from {portMin} to 65535");
    }

    /// <exception cref="ChronikStartException">The host name cannot be resolved.</exception>
    public static IPAddress AddressOf(string key, string text, string host) => host switch
    {
        "" or "*" => IPAddress.Any,
        "localhost" => IPAddress.Loopback,
        _ when IPAddress.TryParse(host, out IPAddress? parsed) => parsed,
        _ => Resolve(key, text, host),
    };

    /// <summary>Whether a host stands for all addresses of a machine: one can listen there, and not connect.</summary>
    public static bool IsAny(string host) =>
        host == "*" || (IPAddress.TryParse(host, out IPAddress? ip) && (ip.Equals(IPAddress.Any) || ip.Equals(IPAddress.IPv6Any)));

    private static bool TryParsePort(ReadOnlySpan<char> text, out ushort port) =>
        ushort.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out port);

    private static IPAddress Resolve(string key, string text, string host)
    {
        try
        {
            return Dns.GetHostAddresses(host).FirstOrDefault()
                ?? throw new ChronikStartException($"{key} = {text}: the host has no address");
        }
        catch (SocketException e)
        {
            throw new ChronikStartException($"{key} = {text}: {e.Message}", e);
        }
    }
}
