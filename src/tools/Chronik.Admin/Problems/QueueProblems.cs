namespace Chronik.Admin;

/// <summary>The problems of schedules and queues.</summary>
internal static class QueueProblems
{
    public static IEnumerable<Problem> Of(FailureReport report) =>
    [
        .. report.Blocked.Select(Of), .. (report.Dropped ?? []).Select(Of), .. (report.Held ?? []).Select(Of), .. report.Letters.Select(Of),
    ];

    private static Problem Of(BlockedDelivery row)
    {
        string cause = row.Cause is null ? $"To see the cause, you need Read on {row.Topic}." : $"Cause: {row.Cause.TrimEnd('.')}.";
        if (row.Group is { } group)
        {
            string what = $"The group {group} cannot write {Words.Count(row.Waiting, "dead letter")} for {row.Topic}.";
            return new(ProblemKinds.BlockedDelivery, $"group {group}", Problem.Bad, what, Describe(group))
            {
                More = cause,
                Page = Problem.PageOf("groups", group),
            };
        }

        string waiting = row.Waiting > 0 ? $", with {Words.Count(row.Waiting, "waiting record")}" : "";
        return new(
            ProblemKinds.BlockedDelivery, $"topic {row.Topic}", Problem.Bad, $"The schedule {row.Topic} is blocked{waiting}.",
            ShellCommand.LineWithName(["schedule", "list"], row.Topic))
        {
            More = cause,
            Page = Problem.PageOf("topics", row.Topic, "waiting"),
        };
    }

    private static Problem Of(DropWarning row) => new(
        ProblemKinds.DroppedRecords, $"group {row.Group}", Problem.Warn, $"The group {row.Group} has {row.CountInWords()}.",
        Describe(row.Group))
    {
        More = $"The last drop was {Words.Duration(TimeSpan.FromSeconds(row.AgeSeconds))} ago.",
        Advice = DropWarning.Cure,
        Page = Problem.PageOf("groups", row.Group, "settings"),
    };

    private static Problem Of(HeldRecords row)
    {
        string keeps = $"{Words.Size(row.Bytes)} of {row.Topic} beyond its retention";
        string choose = $"To let such records expire, set retention.ms on {row.Topic}.";
        if (LetterMarks.TopicOf(row.Group) is { } letters)
        {
            return new(
                ProblemKinds.HeldRecords, $"topic {letters}", Problem.Warn, $"Open dead letters in {letters} keep {keeps}.",
                ShellCommand.LineWithName(["dead-letter", "list"], letters))
            {
                Advice = $"Send the oldest letters back, or dismiss them. {choose}",
                Page = Problem.PageOf("topics", letters, "dead-letters"),
            };
        }

        return new(
            ProblemKinds.HeldRecords, $"group {row.Group}", Problem.Warn, $"The unfinished jobs of the group {row.Group} keep {keeps}.",
            Describe(row.Group))
        {
            Advice = $"Start its workers, or delete the group if it is no longer used. {choose}",
            Page = Problem.PageOf("groups", row.Group),
        };
    }

    private static Problem Of(FailedRecords row)
    {
        string subject = row.Group is null ? $"topic {row.Topic}" : $"group {row.Group}";
        string filter = row.Group is null ? "" : $"?group={Uri.EscapeDataString(row.Group)}";
        return new(
            ProblemKinds.DeadLetters, subject, Problem.Warn,
            row.Group is null ? $"There {(row.Count == 1 ? "is" : "are")} {row.InWords()}." : $"The {subject} has {row.InWords()}.",
            ShellCommand.LineWithName(["dead-letter", "list"], row.Topic))
        {
            More = row.Doubt,
            Advice = "Open the letters to see why the records failed. Then send them back, or dismiss them.",
            Page = Problem.PageOf("topics", row.Topic, "dead-letters") + filter,
        };
    }

    private static string Describe(string group) => ShellCommand.LineWithName(["group", "describe"], group);
}
