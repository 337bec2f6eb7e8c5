using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;

namespace Chronik.Groups;

/// <summary>
/// Expressions that subscribe to topics. Clients write them for RE2, the engine of Kafka's brokers; this class translates them for .NET.
/// Like RE2's, the engine takes a time that is linear in the length of a name, but compiling can take seconds.
/// </summary>
/// <remarks>
/// Each Translate method appends the translation of one element to <c>_result</c>, and returns how many characters of the source it has
/// consumed. The source is split into alternatives at each | outside of parentheses. A part is one compiled <c>Regex</c> for some
/// alternatives. Here, group and class mean a regular expression's (...) and [...].
/// </remarks>
internal sealed partial class TopicExpression
{
    private const int BytesMax = short.MaxValue; // The key of a record holds the expression.
    private const int NotAscii = 128; // Stands for all characters that no name can have.
    private const int PartsMax = 64;
    private const int RepetitionsMax = 1_000;
    private const RegexOptions Options = RegexOptions.NonBacktracking | RegexOptions.CultureInvariant;

    /// <summary>Names of topics are ASCII, so no class needs other characters.</summary>
    private static readonly Dictionary<string, Func<char, bool>> NamedClasses = new()
    {
        ["alnum"] = char.IsAsciiLetterOrDigit,
        ["alpha"] = char.IsAsciiLetter,
        ["ascii"] = _ => true,
        ["blank"] = c => c is ' ' or '\t',
        ["cntrl"] = char.IsControl,
        ["digit"] = char.IsAsciiDigit,
        ["graph"] = c => c is >= '!' and <= '~',
        ["lower"] = char.IsAsciiLetterLower,
        ["print"] = c => c is >= ' ' and <= '~',
        ["punct"] = c => char.IsPunctuation(c) || char.IsSymbol(c),
        ["space"] = char.IsWhiteSpace,
        ["upper"] = char.IsAsciiLetterUpper,
        ["word"] = c => char.IsAsciiLetterOrDigit(c) || c == '_',
        ["xdigit"] = char.IsAsciiHexDigit,
    };

    private readonly StringBuilder _result = new();
    private readonly HashSet<string> _groupNames = [];
    private readonly List<string> _alternatives = []; // The translated parts between the bars that are in no group.
    private int _depth; // Of groups.
    private bool _ignoresCase; // Set by (?i) outside of groups, and carried into later alternatives. No other flag matters for names.

    /// <summary>Compiles the text. A name matches if any returned part matches. Returns null and the reason for an invalid text.</summary>
    public static IReadOnlyList<Regex>? Parse(string text, out string? refusal)
    {
        refusal = WhyTooLong(text);
        if (refusal is not null) return null;
        try
        {
            List<Regex> parts = [];
            Compile(new TopicExpression().AlternativesOf(text), parts);
            return parts;
        }
        catch (ArgumentException wrong)
        {
            // The message of .NET quotes the translation, which the client has never seen.
            refusal = wrong is RegexParseException parsing ? $"{parsing.Error}." : wrong.Message;
            return null;
        }
    }

    public static string? WhyTooLong(string text)
    {
        int bytes = Encoding.UTF8.GetByteCount(text);
        return bytes > BytesMax ? $"It has {bytes} bytes, and may have {BytesMax}." : null;
    }

    /// <summary>The names that match, sorted.</summary>
    public static NameList Match(string text, IEnumerable<string> names) =>
        Parse(text, out _) is { } parts ? NameList.From(names.Where(name => parts.Any(part => part.IsMatch(name)))) : NameList.Empty;

    [GeneratedRegex(@"\G\{(?<count>[0-9]+)(,(?<count>[0-9]+)?)?\}")]
    private static partial Regex Repetition { get; }

    [GeneratedRegex(@"\G\(\?(P?<(?<name>[0-9A-Za-z_]+)>|(?<flags>[imsU-]+\)|[imsU-]*:))")]
    private static partial Regex GroupStart { get; }

    [GeneratedRegex(@"\G\[:(?<not>\^)?(?<name>[a-z]*):\]")]
    private static partial Regex NamedClass { get; }

    [GeneratedRegex(@"\G\\[pP]((?<name>[A-Z])|\{(?<not>\^)?(?<name>[A-Z][a-z]?|Any|Latin)\})")]
    private static partial Regex UnicodeClass { get; }

    [GeneratedRegex(@"\G\\(x((?<hex>[0-9A-Fa-f]{2})|\{(?<hex>[0-9A-Fa-f]{1,4})\})|(?<octal>0[0-7]{0,2}|[1-7][0-7]{1,2}))")]
    private static partial Regex NumberedCharacter { get; }

    /// <summary>
    /// A character as a Unicode escape. All characters beyond ASCII get the same escape, because the time to compile grows steeply with the
    /// number of different characters.
    /// </summary>
    private static string Character(int code) => string.Create(CultureInfo.InvariantCulture, $@"\u{Math.Min(code, NotAscii):X4}");

    /// <summary>
    /// Adds the compiled alternatives to the parts. .NET's engine accepts only about 2,000 characters, but librdkafka joins all patterns of
    /// a subscription into one expression. So a list that is too large is halved until each part fits.
    /// </summary>
    private static void Compile(string[] alternatives, List<Regex> parts)
    {
        if (parts.Count == PartsMax) throw new ArgumentException("Its alternatives have too many repetitions.");
        try
        {
            parts.Add(new Regex($@"\A(?:{string.Join('|', alternatives)})\z", Options));
        }
        catch (NotSupportedException tooLarge)
        {
            if (alternatives.Length == 1)
                throw new ArgumentException("An alternative may match about 2,000 characters, with repetitions written out.", tooLarge);
            Compile(alternatives[..(alternatives.Length / 2)], parts);
            Compile(alternatives[(alternatives.Length / 2)..], parts);
        }
    }

    private string[] AlternativesOf(string text)
    {
        _result.Append("(?:");
        for (int at = 0; at < text.Length;) at += Translate(text, at);
        if (_depth > 0) throw new ArgumentException("A ( has no ).");
        EndAlternative();
        return [.. _alternatives];
    }

    private void EndAlternative()
    {
        _alternatives.Add(_result.Append(')').ToString());
        _result.Clear().Append(_ignoresCase ? "(?i:" : "(?:");
    }

    /// <summary>Translates what begins at a position, and returns its length.</summary>
    private int Translate(string text, int at)
    {
        switch (text[at])
        {
            case '\\': return TranslateEscape(text, at);
            case '[': return TranslateClass(text, at);
            case '(' when text.AsSpan(at).StartsWith("(?"): return TranslateGroup(GroupStart.Match(text, at));
            case '(':
                _depth++;
                return Add("(?:", 1);
            case ')':
                _depth--;
                if (_depth < 0) throw new ArgumentException("A ) has no (.");
                return Add(")", 1);
            case '|' when _depth == 0:
                EndAlternative();
                return 1;
            default:
                CaptureCollection counts = Repetition.Match(text, at).Groups["count"].Captures;
                if (counts.Any(count => !int.TryParse(count.Value, out int most) || most > RepetitionsMax))
                    throw new ArgumentException($"An expression may repeat {RepetitionsMax} times.");
                return Add(char.IsAscii(text[at]) ? text[at].ToString() : Character(text[at]), 1);
        }
    }

    /// <summary>The engines read hyphens and brackets in a class differently. So each character is written as its number.</summary>
    private int TranslateClass(string text, int start)
    {
        string opening = text.AsSpan(start).StartsWith("[^") ? "[^" : "[";
        _result.Append(opening);
        int first = start + opening.Length; // A ] in this position is a character of the class.
        int at = first;
        while (at < text.Length && (text[at] != ']' || at == first)) at += TranslateInClass(text, at);
        return at < text.Length ? Add("]", at + 1 - start) : throw new ArgumentException("A [ has no ].");
    }

    /// <summary>Translates a class within a class, a character, or a range.</summary>
    private int TranslateInClass(string text, int at)
    {
        if (NamedClass.Match(text, at) is { Success: true } named)
        {
            return NamedClasses.TryGetValue(named.Groups["name"].Value, out Func<char, bool>? has)
                ? Add(CharactersOf(has, named.Groups["not"].Success), named.Length)
                : throw new ArgumentException($"There is no class {named.Value}.");
        }

        if (ClassEscape(text, at) is (string characters, int escapeLength)) return Add(characters, escapeLength);
        int length = TranslateCharacter(text, at);
        bool isRange = text.AsSpan(at + length) is ['-', not ']', ..];
        if (!isRange) return length;
        length += Add("-", 1);
        return length + TranslateCharacter(text, at + length);
    }

    /// <summary>Drops a group's name, and replaces RE2's flag U by .NET's flag n. None of them changes which names match.</summary>
    private int TranslateGroup(Match start)
    {
        if (!start.Success) throw new ArgumentException("A group may begin with (?:, (?P<name> or flags of i, m, s and U.");
        string flags = start.Groups["flags"].Value;
        bool opensGroup = !flags.EndsWith(')'); // (?i) only sets flags.
        int caseFlag = flags.LastIndexOf('i');

        // A flag after a minus is switched off, as in (?-i).
        if (opensGroup) _depth++;
        else if (_depth == 0 && caseFlag >= 0) _ignoresCase = !flags.AsSpan(0, caseFlag).Contains('-');

        if (!start.Groups["name"].Success) return Add(start.Value.Replace('U', 'n'), start.Length);
        string name = start.Groups["name"].Value;
        return _groupNames.Add(name) ? Add("(?:", start.Length) : throw new ArgumentException($"Two groups have the name {name}.");
    }

    private int TranslateEscape(string text, int at)
    {
        if (ClassEscape(text, at) is (string characters, int length)) return Add($"[{characters}]", length);
        if (text.AsSpan(at + 1) is ['A' or 'z' or 'b' or 'B', ..]) return Add(text.Substring(at, 2), 2);
        if (text.AsSpan(at + 1) is not ['Q', ..]) return TranslateCharacter(text, at);

        // The text from \Q to \E, or to the end, is literal.
        int end = text.IndexOf(@"\E", at, StringComparison.Ordinal);
        string quoted = text[(at + 2)..(end < 0 ? text.Length : end)];
        return Add(string.Concat(quoted.Select(c => Character(c))), end < 0 ? text.Length - at : end + 2 - at);
    }

    /// <summary>Translates one character, which may be an escape. Refuses the escapes that only .NET knows.</summary>
    private int TranslateCharacter(string text, int at)
    {
        if (text[at] != '\\') return Add(Character(text[at]), 1);
        if (NumberedCharacter.Match(text, at) is { Success: true, Groups: var digits } numbered)
        {
            int code = digits["hex"].Success ? Convert.ToInt32(digits["hex"].Value, 16) : Convert.ToInt32(digits["octal"].Value, 8);
            return Add(Character(code), numbered.Length);
        }

        char letter = at + 1 < text.Length ? text[at + 1] : throw new ArgumentException("The expression ends with a backslash.");
        if (!char.IsLetterOrDigit(letter)) return Add(Character(letter), 2);
        return "afnrtv".Contains(letter) ? Add($@"\{letter}", 2) : throw new ArgumentException($@"There is no escape \{letter} here.");
    }

    /// <summary>An escape such as \d or \pL, as the contents of a class. Null if there is none.</summary>
    private static (string Characters, int Length)? ClassEscape(string text, int at)
    {
        if (text.AsSpan(at) is ['\\', 'd' or 'D' or 's' or 'S' or 'w' or 'W', ..]) return (text.Substring(at, 2), 2);
        if (UnicodeClass.Match(text, at) is not { Success: true } unicode) return null;

        // Both \P and ^ negate the class, so together they cancel out.
        bool isNegated = unicode.Groups["not"].Success != (text[at + 1] == 'P');
        string name = unicode.Groups["name"].Value;
        string characters = name switch
        {
            "Any" => CharactersOf(NamedClasses["ascii"], isNegated),
            "Latin" => CharactersOf(NamedClasses["alpha"], isNegated),
            _ => $@"\{(isNegated ? 'P' : 'p')}{{{name}}}",
        };
        return (characters, unicode.Length);
    }

    private static string CharactersOf(Func<char, bool> has, bool isNegated)
    {
        // NotAscii is appended because .NET refuses an empty class. It matches no topic name.
        return string.Concat(Enumerable.Range(0, NotAscii).Where(code => has((char)code) != isNegated).Append(NotAscii).Select(Character));
    }

    /// <summary>Appends a translation. Returns <paramref name="length"/>, the number of source characters that it stands for.</summary>
    private int Add(string translated, int length)
    {
        _result.Append(translated);
        return length;
    }
}
