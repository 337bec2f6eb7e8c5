using System.Security.Cryptography;

namespace Chronik.Client;

/// <summary>Makes ids that tell people which worker a member is. The client id cannot do that, because quotas rely on it.</summary>
internal static class MemberIds
{
    public const char Mark = '~'; // Ends the id, and shows that the member skips records that were resent for other groups.
    private const int MaxLength = 36; // Kafka takes any text up to this length.
    private const int RandomLength = 7;
    private const int MaxNameLength = MaxLength - RandomLength - 2;
    private const int KeptAtEachEnd = (MaxNameLength - 1) / 2;
    private const string Letters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789";

    /// <summary>The random end keeps a member from taking the place and the locks of another one with the same name.</summary>
    /// <param name="name">Null for the machine and the process.</param>
    public static string Create(string? name)
    {
        name ??= $"{Environment.MachineName}-{Environment.ProcessId}";

        // A pod's name begins with its application, and differs from the others at its end.
        if (name.Length > MaxNameLength) name = $"{name[..KeptAtEachEnd]}~{name[^KeptAtEachEnd..]}";
        string end = RandomNumberGenerator.GetString(Letters, RandomLength) + Mark;
        return $"{string.Concat(name.Select(one => IsAllowed(one) ? one : '_'))}-{end}";
    }

    /// <summary>Tools print ids in tables, which scripts split at spaces.</summary>
    public static bool IsAllowed(char character) => character is > ' ' and <= '~' || char.IsLetter(character);
}
