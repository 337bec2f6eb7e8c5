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

    // A cache by string instance. Rules and connections keep their strings, so a request parses nothing.
    private static readonly ConditionalWeakTable<string, AclNetwork?> Parsed = [];

    /// <summary>True within ::ffff:0:0/96, the range of mapped IPv4 addresses.</summary>
    private bool IsV4 => Prefix >= V6Bits - V4Bits && Address >> V4Bits == ushort.MaxValue;

    /// <summary>True if a host is written as a network, rightly or not.</summary>
    public static bool LooksLikeNetwork(string host) => host.Contains('/');

    public static bool IsValid(string host) => LooksLikeNetwork(host) && Parse(host) is not null;

    /// <summary>Whether a rule's host includes an address, or all of a network. An IPv6 network includes no IPv4 address.</summary>
    public static bool Covers(string ruleHost, string host)
    {
        if (ruleHost == AclRule.AnyName || ruleHost == host) return true;
        if (!LooksLikeNetwork(ruleHost)) return false;
        if (Parsed.GetValue(ruleHost, Parse) is not { } outer) return false;
        if (Parsed.GetValue(host, Parse) is not { } inner) return false;
        int commonBits = (int)UInt128.LeadingZeroCount(outer.Address ^ inner.Address);
        return outer.IsV4 == inner.IsV4 && outer.Prefix <= inner.Prefix && commonBits >= outer.Prefix;
    }

    private static AclNetwork? Parse(string text)
    {
        string[] parts = text.Split('/', 2);
        bool isV6 = parts[0].Contains(':');
        if (!isV6 && !parts[0].Contains('.')) return null;
        int bits = isV6 ? V6Bits : V4Bits;
        int? prefix = parts.Length > 1 ? Octet(parts[1]) : bits;
        if (prefix is null || prefix > bits) return null;
        UInt128? address = AddressOf(isV6 ? parts[0] : $"::ffff:{parts[0]}");
        return address is null ? null : new AclNetwork(address.Value, V6Bits - bits + prefix.Value);
    }

    /// <summary>Reads an IPv6 address, which may end with an IPv4 address.</summary>
    private static UInt128? AddressOf(string text)
    {
        string[] groups = ExpandGroups(WithHexadecimalEnd(text));
        if (groups.Length != V6Groups) return null;
        UInt128 address = UInt128.Zero;
        foreach (string group in groups)
        {
            if (group.Length is 0 or > 4 || !group.All(char.IsAsciiHexDigit)) return null;
            address = (address << 16) | Convert.ToUInt16(group, 16);
        }

        return address;
    }

    /// <summary>Turns ::ffff:10.0.0.1 into ::ffff:0a00:0001. Other addresses stay as they are.</summary>
    private static string WithHexadecimalEnd(string text)
    {
        int lastGroup = text.LastIndexOf(':') + 1;
        int?[] octets = Array.ConvertAll(text[lastGroup..].Split('.'), Octet);
        return octets is [int a, int b, int c, int d] ? $"{text[..lastGroup]}{a:x2}{b:x2}:{c:x2}{d:x2}" : text;
    }

    /// <summary>The groups of an address, with "::" written out as zeros. Empty if "::" is used wrongly.</summary>
    private static string[] ExpandGroups(string text)
    {
        string[] halves = text.Split("::");
        if (halves.Length == 1) return GroupsOf(text);
        if (halves.Length > 2) return [];
        string[] head = GroupsOf(halves[0]);
        string[] tail = GroupsOf(halves[1]);
        int zeros = V6Groups - head.Length - tail.Length;
        return zeros > 0 ? [.. head, .. Enumerable.Repeat("0", zeros), .. tail] : [];

        static string[] GroupsOf(string part) => part.Length == 0 ? [] : part.Split(':');
    }

    /// <summary>Refuses leading zeros, because some programs read 010 as 8.</summary>
    private static int? Octet(string text) =>
        byte.TryParse(text, CultureInfo.InvariantCulture, out byte number) && $"{number}" == text ? number : null;
}
