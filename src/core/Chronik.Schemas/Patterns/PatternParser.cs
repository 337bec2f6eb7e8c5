using System.Globalization;
using static Chronik.Schemas.PatternNode;
using RegexOptions = System.Text.RegularExpressions.RegexOptions;

namespace Chronik.Schemas;

/// <summary>Reads JavaScript's regular expressions, and the additions of Java and .NET that do not contradict them.</summary>
/// <remarks>Its methods throw <see cref="ArgumentException"/> for a text that is no regular expression.</remarks>
internal sealed class PatternParser(string text)
{
    private int _at;
    private int _depth;
    private bool _isQuoting;
    private RegexOptions _options;

    /// <summary>The number of each group, by its name and by that number.</summary>
    public Dictionary<string, int> Groups { get; } = [];

    public int GroupCount { get; private set; }

    /// <summary>True if a backreference, a conditional or a balancing group may need the captures of groups.</summary>
    public bool HasReferences { get; private set; }

    private ReadOnlySpan<char> Rest => text.AsSpan(_at);

    public PatternNode Parse()
    {
        PatternNode node = Alternatives();
        return Rest.IsEmpty ? node : throw Invalid();
    }

    private static ArgumentException Invalid() => new("The text is no regular expression.");

    private static int Hex(string digits) =>
        int.TryParse(digits, NumberStyles.AllowHexSpecifier, null, out int code) && code is >= 0 and <= 0x10FFFF ? code : throw Invalid();

    private static bool IsName(string name) => name.All(letter => char.IsLetterOrDigit(letter) || letter is '_' or '$');

    private PatternNode Alternatives()
    {
        List<PatternNode> choices = [Branch()];
        while (Take("|")) choices.Add(Branch());
        return choices is [PatternNode single] ? single : new Choice(choices);
    }

    private PatternNode Branch()
    {
        List<PatternNode> parts = [];
        while (SkipQuoteMarks() || Rest is [not ('|' or ')'), ..])
            parts.Add(Repeated(_isQuoting ? Literal(TakeCodePoint()) : Atom()));
        return parts is [PatternNode only] ? only : new Sequence(parts);
    }

    /// <summary>Consumes any \Q and \E. True if the next character is quoted by them, and so is a literal.</summary>
    private bool SkipQuoteMarks()
    {
        while (Take(_isQuoting ? @"\E" : @"\Q")) _isQuoting = !_isQuoting;
        return _isQuoting && !Rest.IsEmpty;
    }

    private PatternNode Repeated(PatternNode body)
    {
        if (SkipQuoteMarks() || TakeQuantifier() is not (int min, int max)) return body;
        Repeat repeat = new(body, min, max, IsLazy: Take("?"));
        return !repeat.IsLazy && Take("+") ? new Atomic(repeat) : repeat;
    }

    private (int Min, int Max)? TakeQuantifier()
    {
        if (Take("*")) return (0, Unbounded);
        if (Take("+")) return (1, Unbounded);
        if (Take("?")) return (0, 1);
        int start = _at;
        if (Take("{") && TakeNumber() is int min)
        {
            int max = Take(",") ? TakeNumber() ?? Unbounded : min;
            if (Take("}")) return min <= max ? (min, max) : throw Invalid();
        }

        _at = start; // Any other brace is an ordinary character.
        return null;
    }

    private PatternNode Atom() => TakeQuantifier() is not null ? throw Invalid() : TakeCodePoint() switch
    {
        '(' => Group(),
        '[' => Class(),
        '\\' => Escape(),
        '.' => new Character(_options.HasFlag(RegexOptions.Singleline) ? _ => true : code => code != '\n'),
        '^' => new Anchor(_options.HasFlag(RegexOptions.Multiline) ? '^' : 'A'),
        '$' => new Anchor(_options.HasFlag(RegexOptions.Multiline) ? '$' : 'z'),
        int code => Literal(code),
    };

    private PatternNode Group()
    {
        if (!Take("?")) return Captured(null);
        if (Take(">")) return new Atomic(Body());
        if (Take("(")) return Body(Conditional);
        if (Take("'")) return Named(TakeUntil('\''));
        bool hasAngleBracket = Take("<") || Take("P<"); // Starts a lookbehind or a group's name.
        if (Take("=")) return new Look(Body(), IsBehind: hasAngleBracket, IsNegative: false);
        if (Take("!")) return new Look(Body(), IsBehind: hasAngleBracket, IsNegative: true);
        if (hasAngleBracket) return Named(TakeUntil('>'));
        RegexOptions outer = _options;
        ReadOptions();
        if (TakeCodePoint() == ')') return new Sequence([]); // As in (?i): the options hold for the rest of the enclosing group.
        PatternNode body = Body();
        _options = outer;
        return body;
    }

    private void ReadOptions()
    {
        bool isOn = true;
        while (Rest is not [':' or ')', ..])
        {
            int letter = TakeCodePoint();
            if (letter is '+' or '-') isOn = letter == '+';
            RegexOptions option = letter switch
            {
                'i' or 'I' => RegexOptions.IgnoreCase,
                'm' or 'M' => RegexOptions.Multiline,
                's' or 'S' => RegexOptions.Singleline,
                '+' or '-' or 'n' or 'N' or 'u' or 'd' => RegexOptions.None,
                '#' or 'x' or 'X' => throw Refused("has a comment or the option x, which JSON Schema does not know"),
                _ => throw Invalid(),
            };
            _options = isOn ? _options | option : _options & ~option;
        }
    }

    /// <summary>Reads .NET's (?(test)yes|no). The test may be the name of a group.</summary>
    private Condition Conditional()
    {
        int start = _at;
        PatternNode test = Rest is ['?', ..] ? Group() : Body();
        string? name = text[start..(_at - 1)] is { Length: > 0 } word && IsName(word) ? word : null;
        HasReferences |= name is not null;
        return new Condition(name, test, Branch(), Take("|") ? Branch() : new Sequence([]));
    }

    /// <summary>Reads a named group. A name of the form own-other makes it one of .NET's balancing groups.</summary>
    private PatternNode Named(string name)
    {
        if (name.Split('-') is not [string own, string other]) return Captured(name);
        HasReferences = true;
        return new Balance(Captured(own.Length > 0 ? own : null), other);
    }

    private Capture Captured(string? name)
    {
        int number = ++GroupCount;
        if (name is not null && !IsName(name)) throw Invalid();
        if (name is not null && !Groups.TryAdd(name, number)) number = Groups[name]; // Groups with the same name share a number.
        Groups.TryAdd($"{GroupCount}", number);
        return new Capture(Body(), number);
    }

    private PatternNode Body() => Body(Alternatives);

    private PatternNode Body(Func<PatternNode> content)
    {
        if (++_depth > SchemaLimits.Depth) throw Refused($"exceeds the limit of {SchemaLimits.Depth} levels of nesting");
        RegexOptions outer = _options;
        PatternNode body = content();
        _options = outer;
        _depth--;
        return Take(")") ? body : throw Invalid();
    }

    private PatternNode Escape()
    {
        if (Rest is ['A' or 'G' or 'Z' or 'z' or 'b' or 'B', ..]) return new Anchor((char)TakeCodePoint());
        if (Take("R")) return new PatternParser(@"(?>\r\n|[\n-\r\x85\u2028\u2029])").Parse();
        if (NamedClass() is { } named) return new Character(named);
        if (ReferredGroup() is not { } group) return Literal(EscapedCode());
        HasReferences = true;
        return new Reference(group, _options.HasFlag(RegexOptions.IgnoreCase));
    }

    private string? ReferredGroup()
    {
        if (Take("k<")) return TakeUntil('>');
        if (Take("k'")) return TakeUntil('\'');
        int start = _at;
        // \1 to \9 always refer to a group. A higher number does so only if that group has begun.
        if (Rest is not ['0', ..] && TakeNumber() is int number && number <= Math.Max(GroupCount, 9)) return $"{number}";
        _at = start; // Other digits are an octal code.
        return null;
    }

    private Func<int, bool>? NamedClass()
    {
        if (Rest is [char letter, ..] && PatternClasses.OfEscape(letter) is { } simple)
        {
            _at++;
            return simple;
        }

        bool isNegative = Take("P");
        if (!isNegative && !Take("p")) return null;
        Func<int, bool> property = WithCaseOption(PatternClasses.OfProperty(Take("{") ? TakeUntil('}') : TakeExactly(1)));
        return isNegative ? PatternClasses.Not(property) : property;
    }

    private Character Class()
    {
        bool isNegative = Take("^");
        List<(int, int)> ranges = [];
        Dictionary<string, Func<int, bool>> named = [];
        while (SkipQuoteMarks() || !Take("]"))
        {
            if (Member(named) is not int first) continue;
            bool isRange = !SkipQuoteMarks() && Rest is ['-', not ']', ..] && Take("-");
            int? last = isRange ? Member(named) : first;

            // In [\uD83D\uDE00-\uDE4F], the range ends with a lone low surrogate. That gives the low 10 bits; the rest comes from first.
            if (first > char.MaxValue && last is >= 0xDC00 and <= 0xDFFF) last = (first & ~0x3FF) | (last & 0x3FF);
            if (last < first) throw Invalid();
            ranges.Add((first, last ?? first));
            if (last is null) ranges.Add(('-', '-')); // In [+-\d], the hyphen is a literal, because a class cannot end a range.
        }

        Func<int, bool> accepts = WithCaseOption(PatternClasses.Ranges(ranges));
        accepts = named.Values.Aggregate(accepts, (others, member) => code => member(code) || others(code));
        return new Character(isNegative ? PatternClasses.Not(accepts) : accepts);
    }

    /// <summary>Returns a character of a class, or adds a class with a name and returns null.</summary>
    private int? Member(Dictionary<string, Func<int, bool>> named)
    {
        if (SkipQuoteMarks() || !Take(@"\")) return TakeCodePoint();
        int start = _at;
        if (NamedClass() is not { } accepts) return EscapedCode();
        named[text[start.._at]] = accepts;
        return null;
    }

    private int EscapedCode() => TakeCodePoint() switch
    {
        'x' or 'u' when Take("{") => Hex(TakeUntil('}')),
        'x' => Hex(TakeExactly(2)),
        'u' => WithLowSurrogate((char)Hex(TakeExactly(4))),
        'c' => TakeCodePoint() % 32, // A control character: \cA is 1.
        >= '0' and <= '7' and int digit => Octal(digit - '0'),
        < 128 and int letter when "abefnrtv".IndexOf((char)letter) is >= 0 and int index => "\a\b\e\f\n\r\t\v"[index],
        < 128 and int letter when char.IsAsciiLetterOrDigit((char)letter) => throw Invalid(),
        int other => other,
    };

    /// <summary>Joins a high surrogate with a following escape from \uDC00 to \uDFFF into one code point.</summary>
    private int WithLowSurrogate(char first)
    {
        bool isPair = char.IsHighSurrogate(first) && Rest is ['\\', 'u', 'd' or 'D', (>= 'c' and <= 'f') or (>= 'C' and <= 'F'), ..];
        return isPair ? char.ConvertToUtf32(first, (char)Hex(TakeExactly(6)[2..])) : first;
    }

    private int Octal(int code)
    {
        for (int i = 0; i < 2 && Rest is [>= '0' and <= '7', ..]; i++) code = (code * 8) + TakeCodePoint() - '0';
        return code;
    }

    private Character Literal(int wanted) => new(WithCaseOption(code => code == wanted));

    private Func<int, bool> WithCaseOption(Func<int, bool> accepts) =>
        _options.HasFlag(RegexOptions.IgnoreCase) ? PatternClasses.InAnyCase(accepts) : accepts;

    private int? TakeNumber()
    {
        int start = _at;
        while (Rest is [>= '0' and <= '9', ..]) _at++;
        if (_at == start) return null;
        return int.TryParse(text.AsSpan(start.._at), CultureInfo.InvariantCulture, out int number) ? number : Unbounded;
    }

    private bool Take(string token)
    {
        if (!Rest.StartsWith(token)) return false;
        _at += token.Length;
        return true;
    }

    private int TakeCodePoint()
    {
        if (Rest.IsEmpty) throw Invalid();
        return char.IsSurrogatePair(text, _at) ? char.ConvertToUtf32(text[_at++], text[_at++]) : text[_at++];
    }

    private string TakeExactly(int length)
    {
        if (length > Rest.Length) throw Invalid();
        int start = _at;
        _at += length;
        return text[start.._at];
    }

    private string TakeUntil(char end) => Rest.IndexOf(end) is > 0 and int length ? TakeExactly(length + 1)[..^1] : throw Invalid();

    private SchemaException Refused(string problem) => new($"The pattern {JsonSchemaText.Excerpt(text)} {problem}.");
}
