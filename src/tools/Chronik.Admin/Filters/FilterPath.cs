using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;
using Chronik.Client;

namespace Chronik.Admin;

/// <summary>Reads the left side of a comparison: <c>a.b[0]</c>, <c>$.a</c>, <c>.a</c>, <c>key.id</c>, <c>header["a b"]</c>.</summary>
internal static partial class FilterPath
{
    /// <param name="refuse">Makes the refusal, for a place in the path and a cause.</param>
    public static (FilterSubject Subject, FilterStep[] Steps) Parse(string path, Func<int, string, ClientException> refuse)
    {
        // A header's name may contain dots, so it is not split into steps.
        if (Header.Match(path) is { Success: true } header) return (FilterSubject.Header, [Field(header.Groups["name"].Value)]);
        Match root = Root.Match(path);
        List<FilterStep> steps = [];
        for (int at = root.Length; at < path.Length;)
        {
            Match step = Step.Match(path, at);
            if (!step.Success) throw refuse(at, "a path has names, [0], [*] and [\"name\"]. Put a text to search for in quotes");
            if (step.Groups["name"] is { Success: true } name) steps.Add(Field(name.Value));

            // [*] needs no step: any element of an array counts.
            if (step.Groups["index"] is { Success: true } index)
                steps.Add(new(Name: null, int.Parse(index.Value, CultureInfo.InvariantCulture)));
            at += step.Length;
        }

        return (root.Value == "key" ? FilterSubject.Key : FilterSubject.Value, [.. steps]);
    }

    /// <summary>A whole path to a header, such as <c>header.a.b</c> or <c>headers["a b"]</c>.</summary>
    /// <remarks>The alternatives, in order: <c>.a.b</c>, <c>["a b"]</c>, <c>['a b']</c>, <c>."a b"</c>.</remarks>
    [GeneratedRegex("""^headers?(\.(?<name>[^\["]+)|\.?\["(?<name>[^"]*)"\]|\.?\['(?<name>[^']*)'\]|\."(?<name>[^"]*)")$""")]
    private static partial Regex Header { get; }

    /// <summary>The start of a path: key, value, the $ of JSONPath, or the single dot of jq. The last two mean the value.</summary>
    /// <remarks>Matches <c>key</c> in <c>key.id</c> and <c>$</c> in <c>$[0]</c>, but nothing in <c>keyword</c> or <c>.a</c>.</remarks>
    [GeneratedRegex(@"^((key|value)(?=$|[.\[])|\$(?=[.\[])|\.$)")]
    private static partial Regex Root { get; }

    /// <summary>One step, exactly where the previous one ended.</summary>
    /// <remarks>
    /// First line: <c>.a</c>, <c>."a b"</c>, <c>.'a b'</c>; the dot is optional at the start of the path.
    /// Second line: <c>[0]</c>, <c>[*]</c>, <c>[]</c>, <c>["a b"]</c>, <c>['a b']</c>; a dot may come before each.
    /// </remarks>
    [GeneratedRegex("""
        \G( (\.|^) ( (?<name>[\w$@\-]+) | "(?<name>[^"]*)" | '(?<name>[^']*)' )
          | \.?\[ ( (?<index>[0-9]{1,9}) | \*? | "(?<name>[^"]*)" | '(?<name>[^']*)' ) \] )
        """, RegexOptions.IgnorePatternWhitespace)]
    private static partial Regex Step { get; }

    private static FilterStep Field(string name) => new(Encoding.UTF8.GetBytes(name));
}
