using System.Globalization;

namespace Chronik;

/// <summary>Writes numbers and words for people.</summary>
internal static class Words
{
    private static readonly string[] Units = ["bytes", "KiB", "MiB", "GiB", "TiB"];

    /// <summary>A number with its noun, such as "1 record" or "1,200 records".</summary>
    public static string Count(long count, string noun) =>
        string.Create(CultureInfo.InvariantCulture, $"{count:N0} {noun}{(count == 1 ? "" : "s")}");

    public static string Size(double bytes)
    {
        int unit = 0;
        for (; bytes >= 1024 && unit < Units.Length - 1; unit++) bytes /= 1024;
        return string.Create(CultureInfo.InvariantCulture, $"{bytes:0.#} {Units[unit]}");
    }

    public static string Duration(TimeSpan time) => time switch
    {
        { TotalSeconds: < 120 } => $"{Math.Ceiling(time.TotalSeconds)} s",
        { TotalMinutes: < 120 } => $"{(int)time.TotalMinutes} min",
        _ => $"{(long)time.TotalHours} h",
    };

    /// <summary>The first few names, and how many more there are.</summary>
    public static string FirstFew(IEnumerable<string> names, int most = 3)
    {
        string[] all = [.. names];
        return string.Join(", ", all.Take(most)) + (all.Length > most ? $" and {all.Length - most} more" : "");
    }

    /// <summary>A word for a POSIX shell. Clients choose the ids of groups, and the quotes keep an id from running as a command.</summary>
    public static string Quoted(string word) =>
        word.Length > 0 && word.All(one => char.IsAsciiLetterOrDigit(one) || "._-=:,+/@".Contains(one))
        ? word
        : $"'{word.Replace("'", "'\\''", StringComparison.Ordinal)}'";
}
