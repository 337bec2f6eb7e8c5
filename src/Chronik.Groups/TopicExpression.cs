using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;

namespace Chronik.Groups;

/// <summary>
/// Expressions that subscribe to topics. Clients write them for RE2, the engine of Kafka's brokers; this class translates them for .NET.
/// Like RE2's, the engine takes a time that is linear in the length of a name, so no expression can block the coordinator.
/// </summary>
internal sealed partial class TopicExpression
{
    private const int LengthMax = 1_000;
    private const int RepetitionsMax = 1_000;
    private const RegexOptions Options = RegexOptions.NonBacktracking | RegexOptions.CultureInvariant;

    /// <summary>Names of topics are ASCII, so no class needs other characters.</summary>
    private static readonly Dictionary<string, Func<char, bool>> NamedClasses = new()
    {
        ["alnum"] = char.IsAsciiLetterOrDigit,
        ["alpha"] = char.IsAsciiLetter,
        ["ascii"] = _ => true,
        ["blank"] = one => one is ' ' or '\t',
        ["cntrl"] = char.IsControl,
        ["digit"] = char.IsAsciiDigit,
        ["graph"] = one => one is >= '!' and <= '~',
        ["lower"] = char.IsAsciiLetterLower,
        ["print"] = one => one is >= ' ' and <= '~',
        ["punct"] = one => char.IsPunctuation(one) || char.IsSymbol(one),
        ["space"] = char.IsWhiteSpace,
        ["upper"] = char.IsAsciiLetterUpper,
        ["word"] = one => char.IsAsciiLetterOrDigit(one) || one == '_',
        ["xdigit"] = char.IsAsciiHexDigit,
    };

    private readonly StringBuilder _result = new();
    private readonly HashSet<string> _groupNames = [];
    private int _classStart = -1; // Where the present class in brackets begins; -1 outside.

    /// <summary>Returns an expression for whole names, or null and the reason why the text is none.</summary>
    public static Regex? Parse(string text, out string? refusal)
    {
        refusal = text.Length > LengthMax ? $"An expression may have {LengthMax} characters." : null;
        if (refusal is not null) return null;
        try
        {
            TopicExpression translation = new();
            for (int at = 0; at < text.Length;) at += translation.Translate(text, at);
            string translated = translation._result.ToString();
            _ = new Regex(translated, Options); // Checked alone: "a)|(b" would fit into the parentheses below.
            return new Regex($@"\A(?:{translated})\z", Options);
        }
        catch (Exception wrong) when (wrong is ArgumentException or NotSupportedException)
        {
            refusal = wrong.Message;
            return null;
        }
    }

    /// <summary>The names that match, sorted.</summary>
    public static NameList Match(string text, IEnumerable<string> names) =>
        Parse(text, out _) is { } expression ? NameList.From(names.Where(name => expression.IsMatch(name))) : NameList.Empty;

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

    private static string Character(int code) => string.Create(CultureInfo.InvariantCulture, $@"\u{code:X4}");

    /// <summary>Translates what begins at a position, and returns its length.</summary>
    private int Translate(string text, int at)
    {
        if (text[at] == '\\') return TranslateEscape(text, at);
        if (_classStart >= 0) return TranslateInClass(text, at);
        if (text.AsSpan(at).StartsWith("(?")) return TranslateGroup(GroupStart.Match(text, at));
        CaptureCollection counts = Repetition.Match(text, at).Groups["count"].Captures;
        if (counts.Any(count => !int.TryParse(count.Value, out int most) || most > RepetitionsMax))
            throw new ArgumentException($"An expression may repeat {RepetitionsMax} times.");
        if (text[at] == '[') _classStart = at;
        return Add(text[at].ToString(), 1);
    }

    private int TranslateInClass(string text, int at)
    {
        if (NamedClass.Match(text, at) is { Success: true } named)
        {
            return NamedClasses.TryGetValue(named.Groups["name"].Value, out Func<char, bool>? has)
                ? AddClass(has, named.Groups["not"].Success, named.Length)
                : throw new ArgumentException($"There is no class {named.Value}.");
        }

        bool isFirst = at == _classStart + 1 || (at == _classStart + 2 && text[at - 1] == '^');
        if (text[at] == ']' && !isFirst) _classStart = -1;
        return Add(text[at] == '[' ? @"\[" : text[at].ToString(), 1); // A letter in RE2, but "[a-z-[b]]" means something else in .NET.
    }

    /// <summary>The names of groups do not change what matches. Nor does RE2's flag U, so it becomes n, which does not either.</summary>
    private int TranslateGroup(Match start)
    {
        if (!start.Success) throw new ArgumentException("A group may begin with (?:, (?P<name> or flags of i, m, s and U.");
        if (start.Groups["name"] is not { Success: true, Value: var name }) return Add(start.Value.Replace('U', 'n'), start.Length);
        return _groupNames.Add(name) ? Add("(?:", start.Length) : throw new ArgumentException($"Two groups have the name {name}.");
    }

    /// <summary>Refuses the escapes that only .NET knows.</summary>
    private int TranslateEscape(string text, int at)
    {
        if (NumberedCharacter.Match(text, at) is { Success: true, Groups: var digits } numbered)
        {
            int code = digits["hex"].Success ? Convert.ToInt32(digits["hex"].Value, 16) : Convert.ToInt32(digits["octal"].Value, 8);
            return Add(Character(code), numbered.Length);
        }

        if (UnicodeClass.Match(text, at) is { Success: true } unicode)
        {
            bool isNot = unicode.Groups["not"].Success != (text[at + 1] == 'P');
            string name = unicode.Groups["name"].Value;
            return name is "Any" or "Latin"
                ? AddClass(NamedClasses[name == "Any" ? "ascii" : "alpha"], isNot, unicode.Length)
                : Add($@"\{(isNot ? 'P' : 'p')}{{{name}}}", unicode.Length);
        }

        char letter = at + 1 < text.Length ? text[at + 1] : throw new ArgumentException("The expression ends with a backslash.");
        if (!char.IsLetterOrDigit(letter)) return Add(Character(letter), 2);
        if ("dDsSwWafnrtv".Contains(letter) || (_classStart < 0 && "AzbB".Contains(letter))) return Add(text.Substring(at, 2), 2);
        if (letter != 'Q' || _classStart >= 0) throw new ArgumentException($@"There is no escape \{letter} here.");
        int end = text.IndexOf(@"\E", at, StringComparison.Ordinal);
        return Add(Regex.Escape(text[(at + 2)..(end < 0 ? text.Length : end)]), end < 0 ? text.Length - at : end + 2 - at);
    }

    private int AddClass(Func<char, bool> has, bool isNot, int length)
    {
        const int NotAscii = 128; // Keeps the class from being empty.
        string characters =
            string.Concat(Enumerable.Range(0, NotAscii).Where(code => has((char)code) != isNot).Append(NotAscii).Select(Character));
        return Add(_classStart >= 0 ? characters : $"[{characters}]", length);
    }

    private int Add(string translated, int length)
    {
        _result.Append(translated);
        return length;
    }
}
