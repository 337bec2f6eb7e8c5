using System.CommandLine;
using Chronik.Admin;

namespace Chronik.Cli;

/// <summary><c>chronik group reset</c>: changes the committed offsets of a group.</summary>
internal static class ResetCommand
{
    public static Command Create(Runner run)
    {
        Argument<string> group = run.GroupArgument<string>("GROUP");
        Option<string> to = new("--to")
        {
            Description = $"Where the group will continue: {Position.Forms}",
            HelpName = "POSITION",
            Required = true,
        };
        Option<string[]> topics = new("--topic", "-t")
        {
            Description = "Only this topic, or one that the group has not read yet; may be repeated",
        };
        Option<int[]> partitions = new("--partition", "-p") { Description = "Only this partition; may be repeated" };
        Option<string> kind = new("--kind") { Description = "The kind of a group that does not exist yet, unless its settings tell" };
        kind.AcceptOnlyFromAmong(GroupRoster.Consumer, GroupRoster.Share);
        Option<bool> execute = new("--execute") { Description = "Change the offsets. Without this, changes are only shown." };
        Command command = new("reset", "Changes the offsets of a group without members") { group, to, topics, partitions, kind, execute };
        command.Aliases.Add("seek");
        run.SetAction(command, async session =>
        {
            Position position = Position.Parse(session.Get(to)!, DateTimeOffset.Now);
            GroupReset reset = await GroupReset.PlanAsync(
                session.Cluster, session.Get(group), position, session.Get(topics), session.Get(partitions), session.Get(kind),
                chosen => CommandWithKind(session, chosen));
            if (session.Get(execute)) await reset.ApplyAsync(session.Cluster);
            session.PrintResult(reset.Rows, Json.Default.IReadOnlyListResetRow, all =>
            {
                Table table = new("TOPIC", "PARTITION", "FROM", "TO");
                foreach (ResetRow row in all) table.Add(row.Topic, $"{row.Partition}", row.From is { } from ? $"{from}" : "-", $"{row.To}");
                return table;
            });
            TextWriter notes = session.Terminal.Errors;
            if (position.Time is { } time)
                await notes.WriteLineAsync($"These are the first records since {LocalTime.Format(time, isForPeople: true)}.");
            if (!session.Get(execute))
                await notes.WriteLineAsync("Nothing has changed yet. Add --execute to move the group.");
        });
        return command;

        string CommandWithKind(Session session, string chosen)
        {
            List<string> options = ["--to", session.Get(to)!];
            foreach (string topic in session.Get(topics) ?? []) options.AddRange("-t", topic);
            foreach (int partition in session.Get(partitions) ?? []) options.AddRange("-p", $"{partition}");
            options.AddRange("--kind", chosen);
            if (session.Get(execute)) options.Add("--execute");
            return ShellCommand.LineWithName(["group", "reset"], session.Get(group), options);
        }
    }
}
