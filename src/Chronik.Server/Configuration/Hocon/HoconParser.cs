using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;

namespace Chronik.Server.Configuration.Hocon;

/// <summary>
/// Parses HOCON in one pass. <see cref="HoconResolver"/> then replaces the substitutions, because a path may be defined after its first
/// use. Every error is a <see cref="FormatException"/> that names the line and column.
/// </summary>
/// <remarks>
/// Akka.NET's parser accepts unclosed quotes and braces, and then returns wrong values. Substitutions such as <c>${?HOME}</c>, and lists
/// that <c>+=</c> extends, end its process with a stack overflow. So it receives only the keys below akka, as JSON.
/// </remarks>
internal sealed partial class HoconParser
{
    private const int MaxDepth = 200;

    private readonly HoconSource _source;
    private readonly string _text;
    private int _position;
    private int _depth;
    private bool _hasSubstitution;

    private HoconParser(HoconSource source)
    {
        _source = source;
        _text = source.Text;
    }

    private bool AtEnd => _position >= _text.Length;

    private char Current => _position < _text.Length ? _text[_position] : '\0';

    /// <summary>Parses a text and resolves its substitutions.</summary>
    public static HoconObject Parse(HoconSource source)
    {
        HoconParser parser = new(source);
        HoconObject root = parser.ParseRoot();
        parser.Resolve(new HoconValue([root]));
        return root;
    }

    /// <summary>Parses a single value, such as a list in brackets.</summary>
    public static HoconValue ParseValue(HoconSource source)
    {
        HoconParser parser = new(source);
        HoconValue value = parser.ParseValue("a value");
        parser.SkipBlanksAndComments();
        if (!parser.AtEnd) throw parser.Error(parser._position, $"expected the end of the value, found {parser.Found()}");
        parser.Resolve(value);
        return value;
    }

    /// <summary>Splits a key at its dots, except at those within quotes.</summary>
    public static List<string> ParsePath(string text)
    {
        HoconParser parser = new(new HoconSource(text));
        parser.SkipSpaces();
        List<string> path = parser.ParsePath("a key", parser._position);
        parser.SkipSpaces();
        return parser.AtEnd ? path : throw parser.Error(parser._position, $"expected the end of the key, found {parser.Found()}");
    }

    private void Resolve(HoconValue root)
    {
        if (_hasSubstitution) new HoconResolver(root, _source.Environment, Error).Resolve();
    }

    private HoconObject ParseRoot()
    {
        HoconObject root = new();
        SkipBlanksAndComments();
        if (Current == '{')
        {
            ParseBraces(root);
            SkipBlanksAndComments();
            if (!AtEnd) throw Error(_position, $"expected the end of the text after the closing brace, found {Found()}");
        }
        else
        {
            ParseMembers(root, openedAt: -1);
        }

        return root;
    }

    private void ParseBraces(HoconObject target)
    {
        int openedAt = _position++;
        EnterNesting();
        ParseMembers(target, openedAt);
        _depth--;
    }

    /// <summary>
    /// Parses members up to the closing brace. If <paramref name="openedAt"/> is negative, the end of the text closes them.
    /// </summary>
    private void ParseMembers(HoconObject target, int openedAt)
    {
        while (true)
        {
            SkipBlanksAndComments();
            if (AtEnd)
            {
                if (openedAt < 0) return;
                throw Error(_position, $"expected '}}' to close the brace of {_source.Where(openedAt)}, found the end of the text");
            }

            if (Current == '}')
            {
                if (openedAt < 0) throw Error(_position, "expected a key, found '}' without an opening brace");
                _position++;
                return;
            }

            if (!TryParseInclude(target)) ParseMember(target);
            EndMember(openedAt >= 0 ? '}' : '\0', openedAt >= 0 ? "a new line, a comma or '}'" : "a new line or a comma");
        }
    }

    /// <summary>Requires a comma, a line end or the closing character after a member or an element.</summary>
    private void EndMember(char close, string expected)
    {
        SkipSpaces();
        if (AtEnd || Current == close || AtLineEnd()) SkipBlanksAndComments();
        else if (Current != ',') throw Error(_position, $"expected {expected} after the value, found {Found()}{QuoteHint()}");
        if (Current != ',') return;
        _position++;
        SkipBlanksAndComments();
        if (Current == ',') throw Error(_position, "expected a value after the comma, found another comma");
    }

    /// <summary>Parses <c>include "NAME"</c>, and forms such as <c>include required(file("NAME"))</c>.</summary>
    private bool TryParseInclude(HoconObject target)
    {
        Match keyword = IncludeStart().Match(_text, _position);
        if (!keyword.Success) return false;
        int start = _position;
        string[] forms = [.. keyword.Groups["form"].Captures.Select(form => form.Value)];
        if (forms.FirstOrDefault(form => form is "url" or "classpath") is { } foreign)
            throw Error(start, $"include {foreign}(...) is not possible here: name a file, include \"FILE\"");
        _position += keyword.Length;
        string name = ParseQuoted();
        foreach (string form in forms)
        {
            SkipSpaces();
            if (Current != ')') throw Error(_position, $"expected ')' to close {form}(, found {Found()}");
            _position++;
        }

        if (_source.Include is not { } include) throw Error(start, $"include \"{name}\" is not possible here");
        HoconObject included;
        try
        {
            included = include(name, forms.Contains("required"));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or FormatException)
        {
            throw new FormatException($"{_source.Where(start)}: include \"{name}\": {e.Message}", e);
        }

        foreach ((string? key, HoconValue? value) in HoconMerge.Copy(included).Members) HoconMerge.Assign(target, key, value);
        return true;
    }

    private void ParseMember(HoconObject target)
    {
        int start = _position;
        List<string> path = ParsePath("a key", start);
        int keyEnd = _position;
        SkipBlanksAndComments();
        bool appends = AtAppend();
        if (appends) _position += 2;
        else if (Current is '=' or ':') _position++;
        else if (Current != '{')
            throw Error(keyEnd, $"expected '=', ':', '+=' or '{{' after the key {string.Join('.', path)}, found {FoundAfter(keyEnd)}");

        SkipBlanksAndComments();
        HoconValue value = ParseValue($"a value for {string.Join('.', path)}", start);
        if (appends)
        {
            HoconList list = new();
            list.Items.Add(value);

            // a += x is short for a = ${?a} [x].
            HoconSubstitution before = new(path, isOptional: true, start) { Appends = true };
            value = new HoconValue([before, list], value.Place) { State = HoconState.Deferred };
            _hasSubstitution = true;
        }

        // For a.b.c, descends to the object a.b, and creates the objects that are missing.
        foreach (string name in path.SkipLast(1))
        {
            if (target.Members.GetValueOrDefault(name) is { State: HoconState.Plain, Object: { } child })
            {
                target = child;
                continue;
            }

            HoconObject inner = new();
            HoconMerge.Assign(target, name, new HoconValue([inner], value.Place));
            target = inner;
        }

        HoconMerge.Assign(target, path[^1], value);
    }

    /// <summary>Parses a value up to the end of its line, a comma or the closing character.</summary>
    /// <param name="expected">Describes the value in an error message.</param>
    /// <param name="place">The position to report for the value, if it is not where the value begins.</param>
    private HoconValue ParseValue(string expected, int? place = null)
    {
        int start = _position;
        HoconValue value = new([], _source.PlaceOf(place ?? start));
        (int Start, int End) space = (Start: 0, End: 0);
        while (!AtEnd && Current is not (',' or '}' or ']') && !AtLineEnd())
        {
            HoconPiece piece;
            if (Current == '{')
            {
                HoconObject child = new();
                ParseBraces(child);
                piece = child;
            }
            else if (Current == '[') piece = ParseList();
            else if (Current == '"') piece = new HoconText(ParseQuoted(), isQuoted: true);
            else if (Current == '$') piece = ParseSubstitution(value);
            else if (!IsReserved(Current)) piece = new HoconText(ParseUnquoted(isFirst: value.Pieces.Count == 0), isQuoted: false);
            else break;

            // The spaces between two pieces belong to the value.
            if (space.End > space.Start && value.Pieces.Count > 0)
                value.Pieces.Add(new HoconText(_text[space.Start..space.End], isQuoted: false));
            value.Pieces.Add(piece);
            space.Start = _position;
            SkipSpaces();
            space.End = _position;
        }

        if (value.Pieces.Count == 0) throw Error(start, $"expected {expected}, found {Found()}{QuoteHint()}");
        if (value.State == HoconState.Plain) HoconMerge.Join(value, message => Error(start, message));
        return value;
    }

    private HoconList ParseList()
    {
        int openedAt = _position++;
        EnterNesting();
        HoconList list = new();
        while (true)
        {
            SkipBlanksAndComments();
            if (AtEnd) throw Error(_position, $"expected ']' to close the bracket of {_source.Where(openedAt)}, found the end of the text");
            if (Current == ']')
            {
                _position++;
                _depth--;
                return list;
            }

            list.Items.Add(ParseValue("an element or ']'"));
            EndMember(']', "a new line, a comma or ']'");
        }
    }

    private HoconSubstitution ParseSubstitution(HoconValue owner)
    {
        int start = _position++;
        if (Current != '{') throw Error(start, "expected '{' after '$'; a literal '$' has to be quoted");
        _position++;
        bool isOptional = Current == '?';
        if (isOptional) _position++;
        SkipSpaces();
        List<string> path = ParsePath("a path", _position);
        SkipSpaces();
        if (Current != '}') throw Error(_position, $"expected '}}' to close the substitution, found {Found()}");
        _position++;
        owner.State = HoconState.Deferred;
        _hasSubstitution = true;
        return new HoconSubstitution(path, isOptional, start);
    }

    private List<string> ParsePath(string expected, int start)
    {
        List<string> path = new(2);
        while (true)
        {
            path.Add(Current == '"' ? ParseQuoted() : ParseUnquotedKey(expected, start));
            int end = _position;
            SkipSpaces();
            if (Current != '.')
            {
                _position = end;
                return path;
            }

            _position++;
            SkipSpaces();
            expected = "a key after the dot";
        }
    }

    /// <summary>An unquoted key may contain spaces, but not at its beginning or end.</summary>
    private string ParseUnquotedKey(string expected, int pathStart)
    {
        int start = _position;
        RefuseForeignQuote();
        while (!AtEnd && Current != '.' && !AtLineEnd() && !IsReserved(Current) && !AtAppend()) _position++;
        while (_position > start && HoconCharacters.IsSpace(_text[_position - 1])) _position--;
        if (_position > start) return CheckedTextFrom(start, isQuoted: false);
        bool isHeading = Current == '[' && start == pathStart;
        throw Error(start, $"expected {expected}, found {Found()}{(isHeading ? "; a section is written NAME { ... }" : string.Empty)}");
    }

    private string ParseUnquoted(bool isFirst)
    {
        int start = _position;
        if (isFirst) RefuseForeignQuote();
        while (!AtEnd && !HoconCharacters.IsSpace(Current) && !AtLineEnd() && !IsReserved(Current)) _position++;
        int end = _position;
        SkipSpaces();
        if (_text[end - 1] == ';' && AtLineEnd())
            throw Error(end - 1, "expected the end of the line, found ';'; leave it out, or quote the value if it belongs to it");
        _position = end;
        return CheckedTextFrom(start, isQuoted: false);
    }

    private string ParseQuoted()
    {
        int start = _position;
        if (string.CompareOrdinal(_text, start, "\"\"\"", 0, 3) == 0) return ParseTripleQuoted();
        StringBuilder content = new();
        _position++;
        while (true)
        {
            if (AtEnd || Current == '\n') throw Error(start, "expected a closing quote in the same line");
            char c = _text[_position++];
            if (c == '"') break;
            content.Append(c == '\\' ? ParseEscape() : c);
        }

        _ = CheckedTextFrom(start, isQuoted: true);
        return content.ToString();
    }

    private string ParseTripleQuoted()
    {
        int start = _position + 3;
        int end = _text.IndexOf("\"\"\"", start, StringComparison.Ordinal);
        if (end < 0) throw Error(_position, "expected three closing quotes");

        // Further quotes directly before the closing three belong to the content.
        while (end + 3 < _text.Length && _text[end + 3] == '"') end++;
        _position = end;
        string content = CheckedTextFrom(start, isQuoted: true);
        _position = end + 3;
        return content;
    }

    private char ParseEscape()
    {
        int at = _position - 1;
        char c = Current;
        _position++;
        switch (c)
        {
            case '"' or '\\' or '/': return c;
            case 'n': return '\n';
            case 'r': return '\r';
            case 't': return '\t';
            case 'b': return '\b';
            case 'f': return '\f';
            case 'u' when _position + 4 <= _text.Length && ushort.TryParse(
                _text.AsSpan(_position, 4), NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out ushort code):
                _position += 4;
                return (char)code;
            default:
                throw Error(at, "expected one of \\\" \\\\ \\/ \\n \\r \\t \\b \\f \\uXXXX; a backslash itself is \\\\");
        }
    }

    private void RefuseForeignQuote()
    {
        if (HoconCharacters.IsForeignQuote(Current))
            throw Error(_position, $"found {Current}, which does not quote text here: write \"...\" with straight double quotes");
    }

    /// <summary>The text from a position to here. Throws if it contains characters that must be mistakes.</summary>
    private string CheckedTextFrom(int start, bool isQuoted)
    {
        for (int i = start; i < _position; i++)
        {
            if (HoconCharacters.WhyWrong(_text[i], isQuoted) is { } why) throw Error(i, why);
        }

        return _text[start.._position];
    }

    /// <summary>True for a character that ends an unquoted key or value. A dot also ends a key.</summary>
    private static bool IsReserved(char c) => c is '$' or '"' or '{' or '}' or '[' or ']' or ':' or '=' or ',' or '#'
        or '`' or '^' or '?' or '!' or '@' or '*' or '&' or '\\';

    private bool AtAppend() => Current == '+' && _position + 1 < _text.Length && _text[_position + 1] == '=';

    /// <summary>True at the end of the text, at a line break, and at a comment.</summary>
    private bool AtLineEnd() =>
        AtEnd || Current is '\n' or '#' || (Current == '/' && _position + 1 < _text.Length && _text[_position + 1] == '/');

    private void SkipSpaces()
    {
        while (!AtEnd && HoconCharacters.IsSpace(Current)) _position++;
    }

    private void SkipBlanksAndComments()
    {
        while (!AtEnd)
        {
            if (Current == '\n' || HoconCharacters.IsSpace(Current))
            {
                _position++;
                continue;
            }

            if (!AtLineEnd()) return;
            int end = _text.IndexOf('\n', _position);
            _position = end < 0 ? _text.Length : end;
        }
    }

    private void EnterNesting()
    {
        if (++_depth > MaxDepth) throw Error(_position - 1, $"more than {MaxDepth} levels of braces and brackets");
    }

    /// <summary>Describes the text at the current position, for an error message.</summary>
    private string Found()
    {
        if (AtEnd) return "the end of the text";
        return AtLineEnd() ? "the end of the line" : $"'{Current}'";
    }

    /// <summary>Moves the parser back to a position, and describes the text that follows.</summary>
    private string FoundAfter(int position)
    {
        _position = position;
        SkipSpaces();
        return Found();
    }

    private string QuoteHint() => !AtEnd && IsReserved(Current) && Current is not ('}' or ']' or ',')
        ? "; if it belongs to the value, quote the value"
        : string.Empty;

    [GeneratedRegex(@"\Ginclude[^\S\n]+((?<form>required|file|url|classpath)\([^\S\n]*)*(?="")")]
    private static partial Regex IncludeStart();

    private FormatException Error(int position, string message) => new($"{_source.Where(position)}: {message}");
}
