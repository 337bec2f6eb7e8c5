using System.Globalization;
using System.Text.RegularExpressions;

namespace Chronik.Benchmarks;

/// <summary>One run of a story on one broker. It fills in the steps' variables.</summary>
/// <param name="number">The round's number in its story.</param>
/// <param name="seed">All brokers get the same one, and so the same requests.</param>
internal sealed partial class Round(SweepTable table, Target target, int number, int seed)
{
    private readonly Dictionary<string, string> _values = new(target.Values)
    {
        ["i"] = $"{number}",
        ["new"] = $"new-{seed}",
    };

    public Random Random { get; } = new(seed);

    /// <summary>Later steps can name an answer's fields. Of several with one name, the first counts.</summary>
    public void Remember(IEnumerable<(string Name, string Value)> fields)
    {
        foreach ((string name, string value) in fields.DistinctBy(field => field.Name)) _values[name] = value;
    }

    public int Count(string size) => table.Sizes.TryGetValue(size, out int usual)
        ? usual * target.Scale : int.Parse(size, CultureInfo.InvariantCulture);

    public string Expand(string call) => Variables().Replace(Lists().Replace(call, ListOf), match => ValueOf(match.Groups[1].Value));

    [GeneratedRegex(@"<(\w+): ?([^<>]*)>")]
    private static partial Regex Lists();

    [GeneratedRegex(@"\$(any\(\w+\)|[A-Za-z]+)")]
    private static partial Regex Variables();

    private string ListOf(Match list) => string.Join(',', Enumerable.Range(0, Count(list.Groups[1].Value))
        .Select(item => list.Groups[2].Value.Replace("@", $"{item}", StringComparison.Ordinal)));

    private string ValueOf(string name)
    {
        if (name.Split('(', ')') is ["any", string size, ""]) _values.TryAdd(name, $"{Random.Next(Count(size))}");
        return table.Sizes.ContainsKey(name) ? $"{Count(name)}"
            : _values.GetValueOrDefault(name) ?? throw new FormatException($"no size, value or earlier answer has ${name}");
    }
}
