using System.Globalization;

namespace Chronik.Security;

/// <summary>The principal and host of a client, which ACLs are matched against.</summary>
/// <param name="Principal">Its identity.</param>
/// <param name="Host">Its address, as <see cref="HostOf"/> writes it.</param>
internal sealed record Client(Principal Principal, string Host)
{
    /// <summary>
    /// An address as Java writes it, because rules compare texts: IPv6 has eight groups without leading zeros, and an IPv4 address in IPv6
    /// is IPv4.
    /// </summary>
    /// <param name="address">The 4 or 16 bytes of the address.</param>
    public static string HostOf(ReadOnlySpan<byte> address)
    {
        ReadOnlySpan<byte> mapped = [0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xFF, 0xFF];
        if (address.Length == 16 && address.StartsWith(mapped)) address = address[12..];
        if (address.Length == 4) return $"{address[0]}.{address[1]}.{address[2]}.{address[3]}";
        if (address.Length != 16) throw new ArgumentException($"an address has 4 or 16 bytes, not {address.Length}", nameof(address));
        string[] groups = new string[8];
        for (int i = 0; i < groups.Length; i++)
            groups[i] = ((address[2 * i] << 8) | address[2 * i + 1]).ToString("x", CultureInfo.InvariantCulture);
        return string.Join(':', groups);
    }
}
