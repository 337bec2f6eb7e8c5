namespace Chronik.Model;

/// <summary>Suggests a correction for a misspelled word.</summary>
internal static class Nearest
{
    /// <summary>Returns the most similar candidate; null if none is similar enough.</summary>
    public static string? To(string word, IEnumerable<string> candidates)
    {
        string? nearest = candidates.MinBy(candidate => Distance(word, candidate));
        return nearest is not null && Distance(word, nearest) <= Math.Max(2, word.Length / 3) ? nearest : null;
    }

    /// <summary>Returns "; did you mean …?", or an empty string if no candidate is similar.</summary>
    public static string Question(string word, IEnumerable<string> candidates) =>
        To(word, candidates) is { } nearest ? $"; did you mean {nearest}?" : string.Empty;

    // The Levenshtein distance, computed row by row.
    private static int Distance(string a, string b)
    {
        int[] row = Enumerable.Range(0, b.Length + 1).ToArray();
        for (int i = 1; i <= a.Length; i++)
        {
            int diagonal = row[0];
            row[0] = i;
            for (int j = 1; j <= b.Length; j++)
            {
                int above = row[j];
                row[j] = a[i - 1] == b[j - 1] ? diagonal : 1 + Math.Min(diagonal, Math.Min(above, row[j - 1]));
                diagonal = above;
            }
        }

        return row[^1];
    }
}
