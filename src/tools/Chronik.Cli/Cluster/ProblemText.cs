using Chronik.Admin;
using Chronik.Client;

namespace Chronik.Cli;

/// <summary>The lines of <c>cluster status</c> about the list of problems.</summary>
internal static class ProblemText
{
    /// <summary>The lines above the list have these in more detail.</summary>
    private static readonly string[] Detailed = [ProblemKinds.UnfitNode, ProblemKinds.TopicsAtRisk, ProblemKinds.Backup];

    public static string Of(FailureReport report)
    {
        List<string> lines = [.. (report.Problems ?? []).Where(problem => !Detailed.Contains(problem.Kind)).Select(LineOf)];
        if (report.More > 0) lines.Add($"... and {report.More} more");
        if (report.IsIncomplete) lines.Add("not all groups, schedules and dead letters could be checked at the moment");
        return string.Concat(lines.Select(line => $"\n{TerminalText.Escape(line)}"));
    }

    private static string LineOf(Problem problem)
    {
        // An advice that ends with a colon introduces the command.
        string? advice = problem.Advice;
        string? command = advice is [.., ':'] ? $"`{problem.Command}`" : $"See `{problem.Command}`.";
        if (problem.Command == Problem.StatusCommand)
        {
            command = null;
            if (advice is [.., ':']) advice = advice[..(advice.LastIndexOf(". ", StringComparison.Ordinal) + 1)];
        }

        return Problem.Join(problem.What, problem.More, advice, command)!;
    }
}
