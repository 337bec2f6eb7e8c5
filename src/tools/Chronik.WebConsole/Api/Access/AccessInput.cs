using Chronik.Admin;

namespace Chronik.WebConsole;

/// <summary>Checks the names and addresses in requests about users, ACLs and quotas.</summary>
internal static class AccessInput
{
    private const int NameMax = 1000;

    /// <summary>The name, if it can stand in a rule, a command and the log.</summary>
    public static string RequireValidName(string field, string? name)
    {
        if (string.IsNullOrEmpty(name)) throw ApiException.BadRequest($"{field} is missing or empty");
        if (name.Length > NameMax) throw ApiException.BadRequest($"{field} has more than {Words.Count(NameMax, "character")}");
        return name.Any(char.IsControl) ? throw ApiException.BadRequest($"{field} has a control character, such as a line break") : name;
    }

    public static string AclHost(string text)
    {
        if (HostAddress.Parse(text) is { } address) return Security.Client.HostOf(address);
        if (HostAddress.IsNetwork(text)) return text;
        throw ApiException.BadRequest($"{text} is no IP address or network. Name one such as 10.0.0.7 or 10.0.0.0/8, not a host name.");
    }

    /// <summary>An IP address as brokers write it. They compare texts, so any other form would never match.</summary>
    public static string Address(string text)
    {
        if (HostAddress.Parse(text) is { } address) return Security.Client.HostOf(address);
        throw ApiException.BadRequest($"{text} is no IP address. Name one such as 10.0.0.7; host names and ranges do not work.");
    }
}
