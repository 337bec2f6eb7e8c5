using System.Globalization;
using System.Runtime.CompilerServices;

namespace Chronik.Metadata;

/// <summary>The host of an ACL as a network, such as 10.0.0.0/8 or 2001:db8::/32 (KIP-1276).</summary>
/// <param name="Address">IPv4 is mapped into IPv6, so that both spellings of an address are equal.</param>
/// <param name="Prefix">How many leading bits of <paramref name="Address"/> count.</param>
internal sealed record AclNetwork(UInt128 Address, int Prefix)
{
    private const int V4Bits = 32;
    private const int V6Bits = 128;
    private const int V6Groups = 8;

    // Rules and connections keep their texts, so a request parses nothing.
    private static readonly ConditionalWeakTable<string, AclNetwork?> Parsed = [];

    private bool IsV4 => Prefix >= V6Bits - V4Bits && Address >> V4Bits == ushort.MaxValue;

    /// <summary>True if a host is written as a network, rightly or not.</summary>
    public static bool IsMeant(string host) => host.Contains('/');

    public static bool IsValid(string host) => IsMeant(host) && Parse(host) is not null;

    /// <summary>Whether a rule's host includes an address, or all of a network. An IPv6 network includes no IPv4 address.</summary>
    public static bool Covers(string ruleHost, string host) => ruleHost == AclRule.AnyName || ruleHost == host
        || (IsMeant(ruleHost) && Parsed.GetValue(ruleHost, Parse) is { } outer && Parsed.GetValue(host, Parse) is { } inner
            && outer.IsV4 == inner.IsV4 && outer.Prefix <= inner.Prefix
            && (int)UInt128.LeadingZeroCount(outer.Address ^ inner.Address) >= outer.Prefix);

    private static AclNetwork? Parse(string text)
    {
        string[] parts = text.Split('/', 2);
        (string full, int bits) = parts[0].Contains(':') ? (parts[0], V6Bits) : ($"::ffff:{parts[0]}", V4Bits);
        if (bits == V4Bits && !full.Contains('.')) return null;
        int? prefix = parts.Length > 1 ? Octet(parts[1]) : bits;
        return prefix <= bits && AddressOf(full) is { } address ? new AclNetwork(address, V6Bits - bits + prefix.Value) : null;
    }

    /// <summary>Reads an IPv6 address, which may end with an IPv4 address.</summary>
    private static UInt128? AddressOf(string text)
    {
        int last = text.LastIndexOf(':') + 1;
        if (Array.ConvertAll(text[last..].Split('.'), Octet) is [{ } a, { } b, { } c, { } d])
            text = $"{text[..last]}{a:x2}{b:x2}:{c:x2}{d:x2}";
        string[] groups = Array.ConvertAll(text.Split("::"), half => half.Length == 0 ? [] : half.Split(':')) switch
        {
            [var all] => all,
            [var head, var tail] when V6Groups - head.Length - tail.Length is > 0 and int zeros =>
                [.. head, .. Enumerable.Repeat("0", zeros), .. tail],
            _ => [],
        };
        if (groups.Length != V6Groups || !groups.All(group => group.Length is > 0 and <= 4 && group.All(char.IsAsciiHexDigit))) return null;
        return groups.Aggregate(UInt128.Zero, (address, group) => (address << 16) | Convert.ToUInt16(group, 16));
    }

    /// <summary>Refuses leading zeros, because some programs read 010 as 8.</summary>
    private static int? Octet(string text) =>
        byte.TryParse(text, CultureInfo.InvariantCulture, out byte number) && $"{number}" == text ? number : null;
}
