using System.Net;
using System.Net.Sockets;
using Chronik.Security;

namespace Chronik.Cli;

/// <summary>Reads a client's address. Brokers compare addresses as text, so a host name or another notation would never match.</summary>
internal static class HostAddress
{
    /// <exception cref="CommandException">The text is not an IP address.</exception>
    public static string Read(string option, string given)
    {
        if (IPAddress.TryParse(given, out IPAddress? address) && IsComplete(address)) return Client.HostOf(address.GetAddressBytes());
        throw new CommandException($"{option} {given}: must be one IP address, such as 10.0.0.7; no name and no range", ExitCodes.Usage);

        // The parser also reads 10.1 as an address.
        bool IsComplete(IPAddress parsed) => parsed.AddressFamily == AddressFamily.InterNetworkV6 || parsed.ToString() == given;
    }
}
