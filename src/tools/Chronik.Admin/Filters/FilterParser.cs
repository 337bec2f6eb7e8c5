using System.Text.RegularExpressions;
using Chronik.Client;

namespace Chronik.Admin;

/// <summary>
/// Reads a filter. <c>not</c> binds before <c>and</c>, and that before <c>or</c>; terms side by side must all hold.
/// </summary>
/// <remarks>
/// People also paste parts of records, such as <c>not found (404)</c>. So a filter without any comparison or operator is only split into
/// words, and a sign within a word or a value counts as a letter wherever that makes sense.
/// </remarks>
internal sealed partial class FilterParser
{
    private const int LengthMax = 1000;
    private const int ExcerptMax = 20;
    private const string QuoteAdvice = "Put a text to search for in quotes";

    /// <summary>
    /// A path and an operator, such as <c>items[0].id &gt;=</c>. The first line matches a quoted name, the second a path of steps, the
    /// third the operator. Invalid indexes match, too, so that the parser refuses them and does not take them for words to search for.
    /// </summary>
    private const string ComparisonPattern = """
        (?<path> ("[^"]*"|'[^']*') (?=\s*(!?=|[<>~]=?\s))
          | (?=[\w$@.]|\[[0-9*"']) (?> \."[^"]*" | [\w$@.\-] | \[("[^"]*"|'[^']*'|[^\]\s]*)\] )+ )
        \s* (?<operator> !==? | !~ | <> | <= | >= | ={1,3} | [~<>] ) \s*
        """;

    private const RegexOptions Spaced = RegexOptions.IgnorePatternWhitespace | RegexOptions.ExplicitCapture;
    private const RegexOptions AnyCase = Spaced | RegexOptions.IgnoreCase | RegexOptions.CultureInvariant;

    private readonly string _filter;
    private int _at;
    private int _bracketDepth;

    private FilterParser(string filter) => _filter = filter;

    private ReadOnlySpan<char> Rest => _filter.AsSpan(_at);

    /// <summary>True at the end of the filter, and at a closing bracket.</summary>
    private bool IsAtGroupEnd => Rest.IsEmpty || Rest[0] == ')';

    /// <exception cref="ClientException">The text is not a filter. The message names the place and the cause.</exception>
    public static FilterCondition Parse(string filter)
    {
        if (filter.Length > LengthMax) throw Misuse($"a filter has at most {LengthMax} letters");
        MatchCollection words = Word.Matches(filter);
        if (!words.Any(word => IsSyntax(filter, word.Index)))
            return new FilterAnd([.. words.Where(word => word.Value is not ("and" or "AND")).Select(word => SearchTerm(word.Value))]);
        FilterParser parser = new(filter);
        FilterCondition all = parser.ReadOr();
        return parser.Rest.IsEmpty ? all : throw parser.Refuse(parser._at, "this ) has no (");
    }

    [GeneratedRegex("""("[^"]*"|'[^']*'|\S+)""")]
    private static partial Regex Word { get; }

    [GeneratedRegex("""\G("[^"]*"|'[^']*')""")]
    private static partial Regex Quoted { get; }

    [GeneratedRegex(@"\G" + ComparisonPattern, Spaced)]
    private static partial Regex Comparison { get; }

    /// <summary>A comparison that may follow opening brackets and negations, such as <c>not (a =</c>.</summary>
    [GeneratedRegex(@"\G ([(!\s] | not(?=[\s(]))*" + ComparisonPattern, AnyCase)]
    private static partial Regex NestedComparison { get; }

    /// <summary>An operator that is not just a word of a sentence.</summary>
    [GeneratedRegex("""\G( (?<=\S\s+) (or|&&|\|\|) (\s+\S|\() | and\s+not\s+\S | \(* (not\s*|!) ["'(] )""", AnyCase)]
    private static partial Regex LogicalOperator { get; }

    /// <summary>The syntax of other tools, which is refused: functions, lists, patterns, and comparisons of anything but a path.</summary>
    [GeneratedRegex("""
        \G( (record|key|value|headers?)\.[\w.]*\( | \$(\.[a-z_.*]|\[) | (select|has|contains)\( | [\w.]+\([^\s)]*\)\s*([=!<>]=|[=<>])
          | (?<=[\w\]]\s+) ( in\s*[(\[][^)\]]*[,'"] | like\s+['"][^'"]*% | (contains|matches)\s+['"] )
          | (?<=\S\s+) ([=!<>]=|=)\s+\S )
        """, AnyCase)]
    private static partial Regex UnsupportedSyntax { get; }

    [GeneratedRegex(@"\G(and(?=[\s(]|$)|&&)", AnyCase)]
    private static partial Regex And { get; }

    [GeneratedRegex(@"\G(or(?=[\s(]|$)|\|\|)", AnyCase)]
    private static partial Regex Or { get; }

    [GeneratedRegex(@"\G(not(?=[\s(]|$)|!(?![=~]))\s*", AnyCase)]
    private static partial Regex Not { get; }

    private static bool IsSyntax(string filter, int at) =>
        NestedComparison.IsMatch(filter, at) || LogicalOperator.IsMatch(filter, at) || UnsupportedSyntax.IsMatch(filter, at);

    private static ClientException Misuse(string message) => new(message) { IsMisuse = true };

    private static FilterTerm SearchTerm(string word) =>
        new(FilterSubject.Anything, [], "~", word is ['"', .., '"'] or ['\'', .., '\''] ? word[1..^1] : word, IsQuoted: true);

    private FilterCondition ReadOr()
    {
        List<FilterCondition> parts = [ReadAnd(followsOperator: _bracketDepth > 0)];
        while (Take(Or)) parts.Add(ReadAnd(followsOperator: true));
        return parts is [FilterCondition only] ? only : new FilterOr([.. parts]);
    }

    private FilterCondition ReadAnd(bool followsOperator)
    {
        // The word "and" may be left out, and does no harm before the first or after the last term.
        if (SkipSpacesAndPeek(And) && Rest[0] != '&') Take(And);
        List<FilterCondition> parts = [ReadTerm(followsOperator)];
        while (!SkipSpacesAndPeek(Or) && !IsAtGroupEnd)
        {
            bool isAmpersand = Rest[0] == '&';
            followsOperator = Take(And);
            if (isAmpersand || !IsAtGroupEnd) parts.Add(ReadTerm(followsOperator)); // Unlike "and", && needs a term after it.
        }

        return parts is [FilterCondition only] ? only : new FilterAnd([.. parts]);
    }

    private FilterCondition ReadTerm(bool followsOperator)
    {
        if (SkipSpacesAndPeek(And) || SkipSpacesAndPeek(Or) || IsAtGroupEnd) throw Refuse(_at, "a word or a comparison is missing");
        if (Comparison.Match(_filter, _at) is { Success: true } comparison) return ReadComparison(comparison);
        if (Rest[0] == '(') return ReadBrackets();
        // "not" negates after an operator, and before a bracket, a quote or a comparison. Elsewhere it is a word to search for.
        if (Not.Match(_filter, _at) is { Success: true } not && (followsOperator || !IsPlainWord(_at + not.Length)))
        {
            _at += not.Length;
            return new FilterNot(ReadTerm(followsOperator: true));
        }

        if (UnsupportedSyntax.IsMatch(_filter, _at))
            throw Refuse(_at, $"this is no comparison of a field with =, !=, ~, <, <=, > or >=. {QuoteAdvice}");
        int start = _at;
        string word = ReadQuoted() ?? ReadBare();
        return word is "&" or "|" ? throw Refuse(start, $"write {word}{word}. {QuoteAdvice}") : SearchTerm(word);
    }

    private FilterCondition ReadBrackets()
    {
        int start = _at++;
        _bracketDepth++;
        FilterCondition inside = ReadOr();
        if (Rest.IsEmpty) throw Refuse(start, "this ( has no )");
        _bracketDepth--;
        _at++;
        return inside;
    }

    private FilterCondition ReadComparison(Match comparison)
    {
        Group sign = comparison.Groups["operator"];
        string name = comparison.Groups["path"].Value;
        (FilterSubject subject, FilterStep[] path) = FilterPath.Parse(name, (at, cause) => Refuse(comparison.Index + at, cause));
        _at += comparison.Length;
        int start = _at;
        string? quoted = ReadQuoted();
        string text = quoted?[1..^1] ?? ReadBare();
        string? problem = quoted is null ? WhatIsWrongWithBare(text, sign, start) : WhatIsWrongAfter(quoted);
        if (problem is not null) throw Refuse(start, problem);
        (string positive, bool isNot) = sign.Value switch
        {
            "!=" or "!==" or "<>" => ("=", true),
            "!~" => ("~", true),
            "==" or "===" => ("=", false),
            _ => (sign.Value, false),
        };
        FilterTerm term = new(subject, path, positive, text, quoted is not null)
        {
            Field = path.Length > 0 ? new RecordField(name, subject, path) : null,
            Place = new TermPlace(comparison.Index, sign.Index, start, _at),
        };
        return isNot ? new FilterNot(term) : term;
    }

    private string? WhatIsWrongWithBare(string text, Group sign, int start)
    {
        if (text is "" or "&&" or "||") return "the text to compare with is missing";
        if (text[0] is '"' or '\'') return $"this {text[0]} is not closed";
        bool continuesOperator = sign.Index + sign.Length == start && (text[0] is '=' or '~' || IsArrow(sign.Value, text));
        if (continuesOperator) return $"there is no operator {sign.Value}{text[0]}, only =, !=, ~, !~, <, <=, > and >=";
        if (char.IsLetterOrDigit(text[0]) && text.Count(')') > text.Count('(')) return $"a ) has no (. {QuoteAdvice}";
        bool isList = text[^1] is ',' or ';' && Comparison.IsMatch(_filter, _filter.Length - Rest.TrimStart().Length);
        return isList ? $"join comparisons with and, not with {text[^1]}. {QuoteAdvice}" : null;
    }

    /// <summary>True if the operator and the text form a mistyped operator, such as =&gt;. A text such as &lt;b&gt; is allowed.</summary>
    private static bool IsArrow(string sign, string text) => text is "<" or ">" || (text[0] == '>' && sign != "~");

    private string? WhatIsWrongAfter(string quoted)
    {
        // Filters have no escapes. In "a\" b", the quoted text ends at the second quote, which leaves an odd number of quotes.
        bool hasEscapedQuote = quoted[^2] == '\\' && Rest.Count(quoted[0]) % 2 == 1;
        bool endsHere = IsAtGroupEnd || char.IsWhiteSpace(Rest[0]) || Rest.StartsWith("&&") || Rest.StartsWith("||");
        return hasEscapedQuote || !endsHere
            ? "the text goes on after its quotes. Put a text with \" in ', and a text with ' in \""
            : null;
    }

    /// <summary>Returns the text with its quotes; null if there are none.</summary>
    private string? ReadQuoted()
    {
        if (Quoted.Match(_filter, _at) is not { Success: true } quoted) return null;
        _at += quoted.Length;
        return quoted.Value;
    }

    /// <summary>Reads up to a space, a ) that ends brackets, or an operator before a space or a comparison.</summary>
    private string ReadBare()
    {
        int start = _at;
        for (int openBrackets = 0; !Rest.IsEmpty && !char.IsWhiteSpace(Rest[0]); _at++)
        {
            if (Rest[0] == '(') openBrackets++;
            if (Rest[0] == ')') openBrackets--;
            bool closesOuterBracket = Rest[0] == ')' && openBrackets < 0 && _bracketDepth > 0;
            if (closesOuterBracket) break;
            bool isOperator = _at > start && (Rest.StartsWith("&&") || Rest.StartsWith("||"));
            if (isOperator && (Rest[2..] is [' ', ..] || NestedComparison.IsMatch(_filter, _at + 2))) break;
        }

        return _filter[start.._at];
    }

    /// <summary>True if no bracket, quote or comparison begins here, as after the first word of <c>not found</c>.</summary>
    private bool IsPlainWord(int at) =>
        at == _filter.Length || (_filter[at] is not ('(' or '"' or '\'') && !NestedComparison.IsMatch(_filter, at));

    /// <summary>Returns whether the operator comes next. In <c>or = 1</c> it does not: there, "or" is the name of a field.</summary>
    private bool SkipSpacesAndPeek(Regex sign)
    {
        _at = _filter.Length - Rest.TrimStart().Length;
        return sign.IsMatch(_filter, _at) && !Comparison.IsMatch(_filter, _at);
    }

    private bool Take(Regex sign)
    {
        if (!SkipSpacesAndPeek(sign)) return false;
        _at += sign.Match(_filter, _at).Length;
        _at = _filter.Length - Rest.TrimStart().Length;
        return true;
    }

    private ClientException Refuse(int at, string cause)
    {
        string place = at == _filter.Length ? "its end" : $"letter {at + 1} ({_filter[at..Math.Min(_filter.Length, at + ExcerptMax)]})";
        return Misuse($"the filter is not understood at {place}: {cause}");
    }
}
