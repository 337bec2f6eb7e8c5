using Chronik.Admin;
using Chronik.Client;

namespace Chronik.Cli;

/// <summary>The lines of <c>cluster status</c> about schedules, dead letters and drops. Each names a command that shows more.</summary>
internal static class FailureText
{
    public static string Of(FailureReport report)
    {
        List<string> lines =
            [.. report.Blocked.Select(LineOf), .. (report.Dropped ?? []).Select(LineOf), .. report.Letters.Select(LineOf)];
        if (report.More > 0) lines.Add($"... and {report.More} more");
        if (report.IsIncomplete) lines.Add("not all schedules and dead letters could be checked at the moment");
        return string.Concat(lines.Select(line => $"\n{TerminalText.Escape(line)}"));
    }

    private static string LineOf(BlockedDelivery row)
    {
        string cause = row.Cause?.TrimEnd('.') ?? $"to see the cause, you need Read on {row.Topic}";
        return row.Group is { } group
            ? $"group {group} cannot write {Words.Count(row.Waiting, "dead letter")} for {row.Topic}: {cause}. "
                + See("group", "describe", group)
            : $"schedule {row.Topic} is blocked: {cause}. {See("schedule", "list", row.Topic)}";
    }

    private static string LineOf(FailedRecords row) =>
        $"{(row.Group is null ? "" : $"group {row.Group} has ")}{row.InWords()}. {See("dead-letter", "list", row.Topic)} {row.Doubt}"
            .TrimEnd();

    private static string LineOf(DropWarning row) =>
        $"group {row.Group} has {row.InWords()}. {DropWarning.Cure} {See("group", "describe", row.Group)}";

    private static string See(string noun, string verb, string name) => $"See `{ShellCommand.LineWithName([noun, verb], name, [])}`.";
}
