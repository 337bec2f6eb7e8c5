namespace Chronik.Clients;

/// <summary>What a run has done with letters, or what a dry run would do.</summary>
/// <param name="Summary">The object of "Send" or "Dismiss", such as "2 records back to orders"; null if there is nothing to do.</param>
/// <param name="Consequences">The same for each run.</param>
/// <param name="Warnings">What else the user should know before agreeing.</param>
/// <param name="Refusals">Why letters are left out.</param>
internal sealed record LetterOutcome(string? Summary, string Consequences, IReadOnlyList<string> Warnings, IReadOnlyList<string> Refusals)
{
    /// <summary>The topics that get records.</summary>
    public IReadOnlyCollection<string> Targets { get; init; } = [];

    /// <exception cref="ClientException">Every letter is refused.</exception>
    public LetterOutcome RequireSome() =>
        Summary is null && Refusals.Count > 0 ? throw new ClientException(string.Join('\n', Refusals)) : this;
}
