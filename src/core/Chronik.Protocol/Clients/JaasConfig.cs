using System.Text.RegularExpressions;

namespace Chronik.Protocol.Clients;

/// <summary>Reads the value of <c>sasl.jaas.config</c>: <c>Module required name="value" ...;</c></summary>
internal static partial class JaasConfig
{
    private const int Octal = 8;

    /// <summary>The options. As in Java, values have double, single or no quotes, comments do not count, and the last value wins.</summary>
    public static Dictionary<string, string> OptionsOf(string text)
    {
        Match[] tokens = [.. Token().Matches(text).Where(token => !token.Groups["comment"].Success)];
        Dictionary<string, string> options = new(StringComparer.Ordinal);
        for (int i = 1; i < tokens.Length - 1; i++)
        {
            if (tokens[i].Value != "=") continue;
            if (TextOf(tokens[i - 1]) is { } name && TextOf(tokens[i + 1]) is { } value) options[name] = value;
        }

        return options;
    }

    private static string? TextOf(Match token)
    {
        if (token.Groups["word"].Success) return token.Value;
        return token.Groups["quoted"] is { Success: true } quoted ? Escape().Replace(quoted.Value, Unescape) : null;
    }

    private static string Unescape(Match escape) => escape.Groups[1].Value switch
    {
        "a" => "\a",
        "b" => "\b",
        "f" => "\f",
        "n" => "\n",
        "r" => "\r",
        "t" => "\t",
        "v" => "\v",
        [>= '0' and <= '7', ..] digits => $"{(char)Convert.ToInt32(digits, Octal)}",
        string other => other,
    };

    // The alternatives: a comment, text in double quotes, text in single quotes, a word without quotes, and "=" or ";".
    [GeneratedRegex("""
        (?<comment>/\*.*?\*/ | //[^\r\n]*)
        | "(?<quoted>(?:\\.|[^"\\])*)"?
        | '(?<quoted>(?:\\.|[^'\\])*)'?
        | (?<word>(?:[^\s=;,"'/]|/(?![/*]))+)
        | [=;]
        """, RegexOptions.IgnorePatternWhitespace | RegexOptions.Singleline)]
    private static partial Regex Token();

    // A backslash, followed by an octal number up to 377 or by any one character.
    [GeneratedRegex(@"\\([0-3][0-7]{0,2}|[4-7][0-7]?|.)", RegexOptions.Singleline)]
    private static partial Regex Escape();
}
