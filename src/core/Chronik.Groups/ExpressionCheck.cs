namespace Chronik.Groups;

/// <summary>
/// Asks whether an expression is valid. To compile a long one takes seconds, so the caller runs <see cref="Run"/> elsewhere, and reports
/// it with <see cref="GroupCoordinator.Checked"/>, also if it throws.
/// </summary>
internal sealed class ExpressionCheck
{
    internal ExpressionCheck(string expression) => Expression = expression;

    internal string Expression { get; }

    /// <summary>Null if the expression is valid.</summary>
    internal string? Refusal { get; private set; } = "The coordinator failed to compile it.";

    /// <summary>Runs once, on any thread.</summary>
    public ExpressionCheck Run()
    {
        Refusal = TopicExpression.Parse(Expression, out string? refusal) is null ? refusal : null;
        return this;
    }
}
