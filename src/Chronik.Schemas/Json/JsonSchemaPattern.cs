using System.Text.RegularExpressions;

namespace Chronik.Schemas;

/// <summary>A regular expression of a schema. It matches in linear time where it can, and always under a timeout.</summary>
internal sealed class JsonSchemaPattern
{
    public const int MaxLength = 10_000;
    private const int TimeoutMilliseconds = 100;

    // An automaton takes milliseconds and much memory to build, and more with each distinct character.
    private const int MaxAutomata = 100;
    private const int MaxAutomatonAlphabet = 100;

    private readonly Regex _backtracking;
    private readonly Lazy<Regex> _firstTry;

    /// <param name="position">How many patterns of its schema come before this one.</param>
    /// <exception cref="ArgumentException">The text is no regular expression.</exception>
    public JsonSchemaPattern(string text, int position)
    {
        Text = text;
        string pattern = JsonSchemaPatternSyntax.Translate(text);
        _backtracking = new Regex(pattern, RegexOptions.None, TimeSpan.FromMilliseconds(TimeoutMilliseconds));

        // The shortest timeout tells the slow matches from the others without a clock, so that the budget can count them.
        _firstTry = new(() => Automaton(pattern, position) ?? new Regex(pattern, RegexOptions.None, TimeSpan.FromMilliseconds(1)));
    }

    public string Text { get; }

    public bool IsMatch(string text, JsonSchemaBudget budget)
    {
        Regex regex = _firstTry.Value;
        bool isLinear = regex.Options == RegexOptions.NonBacktracking;
        budget.SpendOnText(text.Length);
        if (!isLinear) budget.SpendOnBacktracking();
        if (TryMatch(regex, text) is { } isMatch) return isMatch;

        // The second try also keeps a pause of the process from refusing valid data.
        budget.SpendOnSlowMatch();
        return TryMatch(isLinear ? regex : _backtracking, text)
            ?? throw new SchemaException($"The pattern {this} exceeds the limit of {TimeoutMilliseconds} ms for one match. Simplify it.");
    }

    public override string ToString() => JsonSchemaText.Excerpt(Text);

    private static bool? TryMatch(Regex regex, string text)
    {
        try
        {
            return regex.IsMatch(text);
        }
        catch (RegexMatchTimeoutException)
        {
            return null;
        }
    }

    private static Regex? Automaton(string pattern, int position)
    {
        if (position >= MaxAutomata || pattern.Distinct().Count() + pattern.AsSpan().Count(@"\u") > MaxAutomatonAlphabet) return null;
        try
        {
            return new Regex(pattern, RegexOptions.NonBacktracking, TimeSpan.FromMilliseconds(TimeoutMilliseconds));
        }
        catch (NotSupportedException)
        {
            return null;
        }
    }
}
