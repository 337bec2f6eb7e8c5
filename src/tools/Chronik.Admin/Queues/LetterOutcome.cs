using Chronik.Client;

namespace Chronik.Admin;

/// <summary>What a command has done with dead letters, or what a dry run would do.</summary>
/// <param name="Summary">The words after "Send" or "Dismiss", such as "2 records back to orders"; null if nothing is to be done.</param>
/// <param name="Consequences">A fixed text that tells the user the effects of the command.</param>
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
