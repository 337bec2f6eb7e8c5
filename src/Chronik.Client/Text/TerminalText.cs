using System.Text;

namespace Chronik.Client;

/// <summary>Writes the characters that a terminal would obey as escapes, such as \x1b. Clients can put them into names.</summary>
internal static class TerminalText
{
    /// <summary>
    /// For a name, a table cell or a log line. The result cannot begin a new row or column, or change the direction of text.
    /// </summary>
    public static string Escape(string text) => Escape(text, static (all, at) => char.IsControl(all[at]) || ChangesLayout(all[at]));

    /// <summary>Tabs and ends of lines stay. A carriage return within a line would overwrite that line.</summary>
    public static string EscapeKeepingLines(string text) => Escape(text, static (all, at) =>
        char.IsControl(all[at]) && all.AsSpan(at) is not (['\t' or '\n', ..] or ['\r', '\n', ..]));

    /// <summary>Unicode's line and paragraph separators, and its controls for the direction of text.</summary>
    private static bool ChangesLayout(char character) => character is (>= '\u2028' and <= '\u202e') or (>= '\u2066' and <= '\u2069');

    private static string Escape(string text, Func<string, int, bool> mustEscape)
    {
        StringBuilder? escaped = null;
        for (int i = 0; i < text.Length; i++)
        {
            if (mustEscape(text, i))
            {
                escaped ??= new StringBuilder(text[..i]);
                escaped.Append(EscapeOf(text[i]));
            }
            else
            {
                escaped?.Append(text[i]);
            }
        }

        return escaped?.ToString() ?? text;
    }

    private static string EscapeOf(int code) => code <= byte.MaxValue ? $"\\x{code:x2}" : $"\\u{code:x4}";
}
