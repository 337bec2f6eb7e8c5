namespace Chronik.Schemas;

/// <summary>A regular expression of a schema. Thread-safe.</summary>
internal sealed class JsonSchemaPattern
{
    public const int MaxLength = 10_000;

    // The compiled pattern takes 100 times the memory of its text, but only microseconds to rebuild. So the reference is weak.
    private WeakReference<PatternProgram?>? _program;

    /// <exception cref="ArgumentException">The text is no regular expression.</exception>
    public JsonSchemaPattern(string text)
    {
        Text = text;
        _ = Compile(); // Only checks the syntax.
    }

    public string Text { get; }

    public bool IsMatch(string text, JsonSchemaBudget budget)
    {
        _program ??= new(null);
        if (!_program.TryGetTarget(out PatternProgram? program))
        {
            program = Compile();
            _program.SetTarget(program);
        }

        return budget.Matcher.IsMatch(program, text);
    }

    public override string ToString() => JsonSchemaText.Excerpt(Text);

    private PatternProgram Compile()
    {
        PausePoint.Pass();
        return new PatternProgram(Text);
    }
}
