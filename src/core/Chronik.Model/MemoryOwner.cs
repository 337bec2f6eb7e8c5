using System.Buffers;

namespace Chronik.Model;

/// <summary>Names whose part of a <see cref="CoordinatorMemory"/> a group or a transactional id takes.</summary>
internal static class MemoryOwner
{
    private static readonly SearchValues<char> HexLetters = SearchValues.Create("abcdefABCDEF");

    /// <param name="id">The group id or the transactional id.</param>
    /// <param name="user">The user who creates it. Null without a login, and for an id from the log, which stores no user.</param>
    public static string Of(string id, string? user = null) => user is null ? $"the prefix '{PrefixOf(id)}'" : $"the user {user}";

    /// <summary>
    /// The words before the first one with a digit. An application that makes an id for each job appends a number, a time or a UUID, so
    /// its ids share this prefix: <c>report-job-17</c> and <c>report-job-c3f1a0</c> have <c>report-job-</c>. A digit in the
    /// first word leaves the letters before it, so that <c>s3-sink</c> does not share the empty prefix of UUIDs.
    /// </summary>
    private static ReadOnlySpan<char> PrefixOf(ReadOnlySpan<char> id)
    {
        const int LengthMax = 64; // Each group keeps its owner in memory.
        int end = id.IndexOfAnyInRange('0', '9');
        if (end < 0) return id[..Math.Min(id.Length, LengthMax)];
        int word = end;
        while (word > 0 && char.IsLetter(id[word - 1])) word--;
        bool keepsLetters = word == 0 && id[..end].ContainsAnyExcept(HexLetters);
        return id[..Math.Min(keepsLetters ? end : word, LengthMax)];
    }
}
