using Chronik.Admin;
using Chronik.Client;
using Chronik.Metadata;
using Chronik.Model;

namespace Chronik.Cli;

/// <summary>Checks the users that a command line names.</summary>
internal static class UserNames
{
    /// <summary>Reads <c>alice</c> or <c>User:alice</c>, and returns the former.</summary>
    /// <exception cref="CommandException">The name is empty.</exception>
    public static string Read(string user) =>
        AclSets.NameOf(user) is { Length: > 0 } name ? name : throw new CommandException("the user's name is empty", ExitCodes.Usage);

    /// <summary>A warning if the name looks misspelled, or null. Users with certificates or OAuth need no password.</summary>
    public static async Task<string?> WarningAsync(KafkaCluster cluster, string name)
    {
        if (name == AclRule.AnyName) return null;
        string[] known = await KnownAsync(cluster);
        if (known.Contains(name)) return null;
        string? similar = Array.Find(known, user => user.Equals(name, StringComparison.OrdinalIgnoreCase)) ?? Nearest.To(name, known);
        return similar is null ? null : $"there is no user {name} with a password; did you mean {similar}?";
    }

    /// <summary>A refusal gives no users: the lack of a hint must not fail the command.</summary>
    private static async Task<string[]> KnownAsync(KafkaCluster cluster)
    {
        try
        {
            return [.. (await UserChanges.ListAsync(cluster)).Select(account => account.Name)];
        }
        catch (ClientException e) when (e.Error != KafkaError.None)
        {
            return [];
        }
    }
}
