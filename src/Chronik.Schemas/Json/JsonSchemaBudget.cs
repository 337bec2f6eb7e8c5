namespace Chronik.Schemas;

/// <summary>The work that one comparison or one validation may do. Every method throws at its limit.</summary>
internal sealed class JsonSchemaBudget(string work, long steps)
{
    // One level of data often passes several schemas: a property, its oneOf, a $ref.
    private const int MaxDepth = 4 * SchemaLimits.Depth;
    private const int StepsPerValue = 20_000;
    private const int StepsPerByte = 32;
    private const int CharactersPerStep = 16;
    private const int MaxBacktrackingMatches = 1_000;
    private const int MaxSlowMatches = 10;

    private long _steps;
    private int _depth;
    private int _backtrackingMatches;
    private int _slowMatches;

    public static JsonSchemaBudget ForData(int bytes) => new("validation", StepsPerValue + ((long)StepsPerByte * bytes));

    public void Spend(long count) => Check(_steps += count, steps, "steps");

    public void SpendOnText(int length) => Spend(1 + (length / CharactersPerStep));

    public void SpendOnBacktracking() => Check(++_backtrackingMatches, MaxBacktrackingMatches, "matches of patterns that backtrack");

    public void SpendOnSlowMatch() => Check(++_slowMatches, MaxSlowMatches, "slow matches of patterns");

    public void Enter() => Check(++_depth, MaxDepth, "schemas inside each other, counting each $ref");

    public void Leave() => _depth--;

    private void Check(long count, long limit, string unit)
    {
        if (count > limit) throw new SchemaException($"The {work} exceeds the limit of {limit:N0} {unit}. Simplify the schema.");
    }
}
