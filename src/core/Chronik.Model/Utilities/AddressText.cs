using System.Text.RegularExpressions;

namespace Chronik.Model;

/// <summary>Finds the parts of an address that may be secret. Works on text, because a pasted password often breaks the URL.</summary>
internal static partial class AddressText
{
    private const string Hidden = "(hidden)";

    /// <summary>True for SCHEME://USER@HOST, with or without a password, and for USER:PASSWORD@HOST:PORT.</summary>
    public static bool HasLogin(string text) => Login().IsMatch(text);

    /// <summary>A text for messages and lists. An address loses its query, and one with a login is hidden as a whole.</summary>
    public static string WithoutSecrets(string text)
    {
        if (HasLogin(text)) return Hidden;
        return text.Split('?', 2) is [string start, _] && start.Contains("://", StringComparison.Ordinal) ? $"{start}?{Hidden}" : text;
    }

    // A password may have slashes, as the keys of AWS do. The name before the @ in an address of Akka is that of an actor system.
    [GeneratedRegex(@"(?<!akka\.tcp)://(?:[^/]*|[^/:\[]*:(?![0-9]+/).*)@|^[^/:]*:(?!//).*@[^/]*:[0-9]")]
    private static partial Regex Login();
}
