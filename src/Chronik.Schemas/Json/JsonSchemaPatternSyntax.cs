using System.Globalization;
using System.Text;

namespace Chronik.Schemas;

/// <summary>Turns JSON Schema's regular expressions into .NET's, and refuses those that no timeout would stop.</summary>
internal static class JsonSchemaPatternSyntax
{
    // .NET does not look at the timeout during the repeats that a pattern demands, and each of them takes memory.
    private const int MaxExpandedLength = 100_000;

    // JSON Schema's \d and \w are ASCII, and .NET's are not. Java and JavaScript have names for classes that .NET lacks.
    private static readonly (string Escape, string Members)[] Classes =
    [
        (@"\d", "0-9"), (@"\D", @"\x00-/:-\uFFFF"), (@"\w", "_0-9A-Za-z"), (@"\W", @"\x00-/:-@\x5B-\x5E`{-\uFFFF"), (@"\_", "_"),
        (@"\p{Letter}", @"\p{L}"), (@"\p{Alpha}", "A-Za-z"), (@"\p{Alnum}", "0-9A-Za-z"), (@"\p{Digit}", "0-9"), (@"\p{Lower}", "a-z"),
        (@"\p{Upper}", "A-Z"), (@"\p{XDigit}", "0-9A-Fa-f"), (@"\p{ASCII}", @"\x00-\x7F"), (@"\p{Print}", " -~"), (@"\p{Space}", @"\s"),
    ];

    public static string Translate(string text)
    {
        StringBuilder pattern = new();

        // The pattern without its escapes and classes, in which each bracket means what it seems to.
        StringBuilder outline = new();
        bool isInClass = false;
        for (ReadOnlySpan<char> rest = text; !rest.IsEmpty;)
        {
            (int length, string? replacement) = NextToken(rest, isInClass);
            pattern.Append(replacement ?? rest[..length]);
            if (!isInClass) outline.Append(rest[0]);
            if (length == 1 && rest[0] is '[' or ']') isInClass = rest[0] == '[';
            rest = rest[length..];
        }

        if (Problem(outline.ToString()) is { } problem) throw new SchemaException($"The pattern {JsonSchemaText.Excerpt(text)} {problem}.");
        return pattern.ToString();
    }

    private static (int Length, string? Replacement) NextToken(ReadOnlySpan<char> rest, bool isInClass) => rest switch
    {
        ['\\', ..] when FindClass(rest) is (string escape, string members) => (escape.Length, isInClass ? members : $"[{members}]"),
        ['\\', 'c', _, ..] => (3, null),
        ['\\', _, ..] => (2, null),
        ['[', ..] when isInClass => (1, @"\["),
        ['[', ']', ..] => (2, @"[^\s\S]"),
        ['[', '^', ']', ..] => (3, @"[\s\S]"),

        // .NET's $ also matches before a last line feed.
        ['$', ..] when !isInClass => (1, @"\z"),
        _ => (1, null),
    };

    private static string? Problem(ReadOnlySpan<char> outline)
    {
        Stack<long> groupStarts = [];
        long length = 0;
        long lastPart = 0;
        for (; !outline.IsEmpty; outline = outline[1..])
        {
            // A comment could hide a bracket from this count.
            if (outline is ['(', '?', ..] && outline[2..].TrimStart("imnsIMNS+-") is ['#' or 'x' or 'X', ..])
                return "has a comment or the option x, which JSON Schema does not know";
            if (outline[0] == '(') groupStarts.Push(length);
            length += outline[0] == '{' ? lastPart * Math.Max(LeadingNumber(outline[1..]) - 1, 0) : 1;
            lastPart = outline[0] == ')' && groupStarts.TryPop(out long start) ? length - start : 1;
            if (length > MaxExpandedLength) return $"exceeds the limit of {MaxExpandedLength:N0} characters with its repeats written out";
        }

        return null;
    }

    private static int LeadingNumber(ReadOnlySpan<char> text)
    {
        int digits = Math.Max(text.IndexOfAnyExceptInRange('0', '9'), 0);
        return int.TryParse(text[..digits], CultureInfo.InvariantCulture, out int number) ? number : 0;
    }

    private static (string, string)? FindClass(ReadOnlySpan<char> rest)
    {
        foreach ((string escape, string members) in Classes)
        {
            if (rest.StartsWith(escape)) return (escape, members);
        }

        return null;
    }
}
