using System.Net;
using System.Net.Sockets;
using Chronik.Metadata;

namespace Chronik.Admin;

/// <summary>Reads a client's address for an ACL or a quota. Brokers compare addresses as text, so a host name would never match.</summary>
internal static class HostAddress
{
    /// <summary>The bytes of a complete IP address; null for other text. The parser alone would read 10.1 as 10.0.0.1.</summary>
    public static byte[]? Parse(string text) =>
        IPAddress.TryParse(text, out IPAddress? address) && (address.AddressFamily == AddressFamily.InterNetworkV6 || $"{address}" == text)
            ? address.GetAddressBytes()
            : null;

    /// <summary>Only ACLs take networks. Brokers understand every spelling of one.</summary>
    public static bool IsNetwork(string text) => AclNetwork.IsValid(text);

    /// <inheritdoc cref="AclNetwork.Covers"/>
    public static bool Covers(string ruleHost, string host) => AclNetwork.Covers(ruleHost, host);
}
