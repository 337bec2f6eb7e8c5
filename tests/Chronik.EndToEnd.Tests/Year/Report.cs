using Chronik.EndToEnd.Tests.Soak;

namespace Chronik.EndToEnd.Tests.Year;

/// <summary>A table with a row for each resource, and a column for each month.</summary>
/// <param name="firstSteadyMonth">From this month on, the flat resources must not grow.</param>
internal sealed class Report(int firstSteadyMonth)
{
    private readonly OrderedDictionary<string, Row> _rows = [];

    /// <summary>Adds this month's use of a resource that must be flat.</summary>
    /// <param name="allowance">The growth that is no leak.</param>
    public void AddFlat(string name, long value, long allowance)
    {
        List<long> values = [];
        _rows.TryAdd(name, new Row(values, $"{allowance}", new Growth(name, allowance, () => values[^1])));
        Row row = _rows[name];
        row.Values.Add(value);
        if (row.Values.Count >= firstSteadyMonth) row.Steady!.Sample();
    }

    /// <summary>Adds a value that is only printed.</summary>
    public void AddUnchecked(string name, long value)
    {
        _rows.TryAdd(name, new Row([], "any", Steady: null));
        _rows[name].Values.Add(value);
    }

    public void AssertFlat() => Assert.All(_rows.Values.Select(row => row.Steady).OfType<Growth>(), growth => growth.AssertLevel());

    public override string ToString()
    {
        IEnumerable<long> months = _rows.Values.Take(1).SelectMany(row => row.Values).Select((_, index) => index + 1L);
        IEnumerable<string> lines = _rows.OrderBy(row => row.Value.Steady is null)
            .Select(row => Line(row.Key, row.Value.Allowance, row.Value.Values));
        return string.Join('\n', lines.Prepend(Line("month", "may grow", months)));

        static string Line(string name, string allowance, IEnumerable<long> values) =>
            $"{name,-38}{allowance,8}{string.Concat(values.Select(value => $"{value,8}"))}";
    }

    private sealed record Row(List<long> Values, string Allowance, Growth? Steady);
}
