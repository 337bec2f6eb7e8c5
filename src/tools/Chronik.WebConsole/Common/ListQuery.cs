namespace Chronik.WebConsole;

/// <summary>Asks for one page of a long list.</summary>
/// <param name="Filter">A part of the name; empty for all.</param>
/// <param name="Order">Each list has its own orders; empty sorts by name.</param>
internal sealed record ListQuery(string Filter, string Order, int Offset, int Limit)
{
    public const int Rows = 50;
    public const int RowsMax = 200;

    /// <summary>How many rows to skip.</summary>
    public int Offset { get; } = Math.Max(0, Offset);

    /// <summary>How many rows to return.</summary>
    public int Limit { get; } = Math.Clamp(Limit, 1, RowsMax);

    public bool Matches(string name) => name.Contains(Filter, StringComparison.OrdinalIgnoreCase);

    public IReadOnlyList<T> PageOf<T>(IEnumerable<T> rows) => [.. rows.Skip(Offset).Take(Limit)];
}
