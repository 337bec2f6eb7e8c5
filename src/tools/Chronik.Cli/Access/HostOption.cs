using Chronik.Admin;

namespace Chronik.Cli;

/// <summary>Reads the value of --host or --ip, and writes it as brokers do.</summary>
internal static class HostOption
{
    /// <exception cref="CommandException">The text is not an IP address.</exception>
    public static string Read(string option, string given) => HostAddress.Parse(given) is { } address
        ? Security.Client.HostOf(address)
        : throw CommandException.Usage($"{option} {given}: must be one IP address, such as 10.0.0.7; no name and no range");

    /// <exception cref="CommandException">The text is neither an IP address nor a network.</exception>
    public static string ReadForAcl(string given)
    {
        if (HostAddress.Parse(given) is { } address) return Security.Client.HostOf(address);
        if (HostAddress.IsNetwork(given)) return given;
        throw CommandException.Usage($"--host {given}: must be one IP address or a network, such as 10.0.0.7 or 10.0.0.0/8; no name");
    }
}
