namespace Chronik.WebConsole;

/// <summary>A problem that a node reports of itself.</summary>
/// <param name="Symptom">One of the constants, if the cause is in the cluster; null if the problem is the node's own.</param>
internal sealed record NodeProblem(string Text, string? Symptom = null)
{
    // Strings, so that a node can read a symptom that only a newer version knows.
    public const string Leaderless = "leaderless";
    public const string NoController = "no-controller";
}
