namespace Chronik.Schemas;

/// <summary>The work that one comparison or one validation may do. Every method throws at its limit.</summary>
internal sealed class JsonSchemaBudget(string work, long steps)
{
    // One level of data often passes several schemas: a property, its oneOf, a $ref.
    private const int MaxDepth = 4 * SchemaLimits.Depth;
    private const int BaseSteps = 20_000;
    private const int StepsPerByte = 32;
    private const int CharactersPerStep = 16;
    private const int MaxSteps = 600_000_000;
    private const int StepsPerPausePoint = 256;

    private long _steps;
    private long _nextPausePoint = StepsPerPausePoint;
    private int _depth;

    public PatternMatcher Matcher => field ??= new PatternMatcher(this);

    /// <summary>
    /// The budget for a validation. It grows with the bytes times the subschemas (2 steps for each such pair), because each part of the
    /// data may have to pass each subschema, as in a list whose items have a long oneOf.
    /// </summary>
    public static JsonSchemaBudget ForData(int bytes, int subschemas) =>
        new("validation", Math.Min(MaxSteps, BaseSteps + ((StepsPerByte + (2L * subschemas)) * bytes)));

    public void Spend(long count)
    {
        _steps += count;
        Check(_steps, steps, "steps");
        if (_steps < _nextPausePoint) return;
        _nextPausePoint = _steps + StepsPerPausePoint;
        PausePoint.Pass(); // Lets the caller pause or cancel the work.
    }

    public void SpendOnText(int length) => Spend(1 + (length / CharactersPerStep));

    public void Enter()
    {
        _depth++;
        Check(_depth, MaxDepth, "schemas inside each other, counting each $ref");
    }

    public void Leave() => _depth--;

    private void Check(long count, long limit, string unit)
    {
        if (count > limit) throw new SchemaException($"The {work} exceeds the limit of {limit:N0} {unit}. Simplify the schema.");
    }
}
