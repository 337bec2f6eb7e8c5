using Chronik.Server.Configuration;

namespace Chronik.Client;

/// <summary>The rule for the option WorkerName.</summary>
internal static class WorkerNames
{
    /// <exception cref="ChronikStartException">The name cannot be part of a member's id.</exception>
    public static void Check(string? name)
    {
        if (name is not null && (name.Length == 0 || !name.All(MemberIds.IsAllowed)))
            throw new ChronikStartException($"WorkerName = \"{name}\": use letters, digits and punctuation without spaces, or null.");
    }
}
