using System.Text;
using System.Text.RegularExpressions;

namespace Chronik.Server.Api;

/// <summary>The part of a record that a term of a filter looks at.</summary>
internal enum FilterSubject
{
    /// <summary>The key, the value and all headers.</summary>
    Anything,
    Key,
    Value,
    Header,
}

/// <summary>One condition of a filter, such as <c>value.customer.id = 5</c>.</summary>
/// <param name="Path">The names of nested fields in UTF-8; for a header, its name.</param>
/// <param name="Operator">One of = != ~ &lt; &lt;= &gt; &gt;=.</param>
/// <param name="Text">The text or number to compare with.</param>
/// <param name="IsNull">True for the word null without quotes.</param>
internal sealed partial record FilterTerm(FilterSubject Subject, byte[][] Path, string Operator, string Text, bool IsNull)
{
    private const int LengthMax = 1000;

    /// <summary>Splits a filter into its terms.</summary>
    /// <exception cref="ApiException">The text is not a filter.</exception>
    public static IReadOnlyList<FilterTerm> Parse(string filter)
    {
        if (filter.Length > LengthMax) throw ApiException.Misuse($"a filter has at most {LengthMax} letters");
        List<FilterTerm> terms = [];
        foreach (Match term in Terms().Matches(filter))
        {
            string written = term.Groups["text"].Value;
            bool isQuoted = written is ['"', .., '"'] or ['\'', .., '\''];
            string text = isQuoted ? written[1..^1] : written;
            if (!term.Groups["operator"].Success)
            {
                if (written is not ("and" or "AND")) terms.Add(new FilterTerm(FilterSubject.Anything, [], "~", text, IsNull: false));
                continue;
            }

            if (written.Length == 0) throw ApiException.Misuse($"{term.Value.Trim()}: the text to compare with is missing");
            (FilterSubject subject, string[] path) = term.Groups["field"].Value.Split('.') switch
            {
                ["key", .. string[] fields] => (FilterSubject.Key, fields),
                ["value", .. string[] fields] => (FilterSubject.Value, fields),
                ["header" or "headers", _, ..] and [_, .. string[] name] => (FilterSubject.Header, [string.Join('.', name)]),
                string[] fields => (FilterSubject.Value, fields),
            };
            string comparison = term.Groups["operator"].Value is "==" ? "=" : term.Groups["operator"].Value;
            terms.Add(new FilterTerm(subject, [.. path.Select(Encoding.UTF8.GetBytes)], comparison, text, written == "null"));
        }

        return terms;
    }

    [GeneratedRegex("""
        (?<field>[\w$@][\w$@.\-]*) \s* (?<operator>!=|<=|>=|==|[=~<>]) \s* (?<text>"[^"]*"|'[^']*'|\S*)
        | (?<text>"[^"]*"|'[^']*'|\S+)
        """, RegexOptions.IgnorePatternWhitespace)]
    private static partial Regex Terms();
}
