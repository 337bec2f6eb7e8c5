using System.CommandLine;
using Chronik.Admin;
using Chronik.Client;
using Chronik.Model;

namespace Chronik.Cli;

/// <summary><c>chronik group</c>: lists, describes, resets and deletes consumer groups.</summary>
internal static class GroupCommands
{
    public static Command Create(Runner run) => new("group", "Shows consumer groups with their lag, and moves or deletes them")
    {
        List(run), Describe(run), ResetCommand.Create(run), ConfigCommand.OfGroup(run), Delete(run), DeleteOffsets(run),
    };

    private static Command List(Runner run)
    {
        Command command = new("list", "Lists all groups; in a terminal and in JSON with their lag");
        run.SetAction(command, async session =>
        {
            IReadOnlyList<GroupEntry> groups = await GroupListing.ListAsync(session.Cluster);
            bool hasLag = session.IsJson || session.Terminal.IsOutputRead; // Scripts rely on two columns.
            Dictionary<string, long> lags = hasLag ? await GroupListing.LagsAsync(session.Cluster, groups) : [];
            string[] others = await ConfiguredGroup.ListOthersAsync(session.Cluster, groups);
            IReadOnlyList<GroupRow> all =
            [
                .. groups.Select(group => new GroupRow(group.Group, group.State, lags.Find(group.Group)))
                    .Concat(others.Select(name => new GroupRow(name, ConfiguredGroup.State, Lag: null)))
                    .OrderBy(row => row.Group, StringComparer.Ordinal),
            ];
            session.PrintResult(all, Json.Default.IReadOnlyListGroupRow, rows =>
            {
                Table table = new("GROUP", "STATE", "LAG");
                foreach (GroupRow row in rows)
                    table.Add(hasLag ? [row.Group, row.State, WholeNumbers.Text(row.Lag)] : [row.Group, row.State]);
                return table;
            });
        });
        return command;
    }

    private static Command Describe(Runner run)
    {
        Argument<string[]> names = run.GroupArgument<string[]>("GROUP");
        names.Arity = ArgumentArity.OneOrMore;
        Command command = new("describe", "Shows a group's committed offsets and lag in each partition") { names };
        run.SetAction(command, async session =>
        {
            List<GroupDetails> groups = [];
            foreach (string name in session.Get(names))
            {
                GroupDetails described = await GroupDescription.OfAnyAsync(session.Cluster, name);
                described = await RebalanceRow.AddToAsync(session.Cluster, described);
                groups.Add(await BlockingJob.WithKeysAsync(session.Cluster, described, mayRead: _ => true));
            }

            foreach (GroupDetails group in groups)
            {
                List<string> problems = await Backlogs.LetterProblemsAsync(session.Cluster, group);
                if (group.State == ConfiguredGroup.State)
                    problems.Add($"it has only settings, see {ShellCommand.LineWithName(["group", "config"], group.Group)}");
                if (await OpenLetters.DescribeAsync(session.Cluster, group) is { } open) problems.Add(open);
                problems.AddRange(DropWarning.Of(group, DateTimeOffset.UtcNow).Select(drop => $"{drop.InWords()}. {DropWarning.Cure}"));
                problems.AddRange(
                    BlockingJob.WorstOf(group).Select(row => $"{row.Blocking!.InWords(row.Topic, row.Partition)} {row.Blocking.Advice()}"));
                problems.AddRange(group.Rebalances.Where(row => row.IsStorm).Select(row => row.StormInWords()));
                if (await TransactionWait.DescribeAsync(session.Cluster, group, DateTimeOffset.UtcNow) is { } wait) problems.Add(wait);
                foreach (string problem in problems) session.PrintNote(TerminalText.Escape($"{group.Group}: {problem}"));
            }

            if (session.IsJson)
            {
                session.PrintResult(groups, Json.Default.IReadOnlyListGroupDetails, _ => new Table());
                return;
            }

            foreach (GroupDetails group in groups) GroupTables.Print(session, group);
        });
        return command;
    }

    private static Command Delete(Runner run)
    {
        Argument<string[]> names = run.GroupArgument<string[]>("GROUP");
        names.Arity = ArgumentArity.OneOrMore;
        Command command = new("delete", "Deletes groups without members, with their offsets") { names, run.Yes };
        run.SetAction(command, async session =>
        {
            session.ConfirmIfTyped($"Delete {string.Join(", ", session.Get(names))}, with the committed offsets?");
            List<string> refusals = [];
            foreach (string name in session.Get(names))
            {
                try
                {
                    await DeleteAsync(session, name);
                }
                catch (ClientException e)
                {
                    refusals.Add(e.Message);
                }
            }

            CommandException.ThrowIfAny(refusals);
        });
        return command;
    }

    /// <summary>The settings stay. A queue that starts again under the same name must not lose its order or its dead letters.</summary>
    private static async Task DeleteAsync(Session session, string name)
    {
        ConfiguredGroup? configured = await ConfiguredGroup.FindAsync(session.Cluster, name);
        try
        {
            await GroupDeletion.DeleteAsync(session.Cluster, name);
            session.PrintSuccess($"{TerminalText.Escape(name)} is deleted");
        }
        catch (ClientException e) when (e.Error == KafkaError.GroupIdNotFound && configured is not null)
        {
            session.PrintSuccess($"{TerminalText.Escape(name)} has no offsets to delete");
        }

        if (configured is not null)
            session.PrintNote(TerminalText.Escape($"{name} keeps its settings. To remove them: {configured.CommandToRemove}"));
    }

    private static Command DeleteOffsets(Runner run)
    {
        Argument<string> group = run.GroupArgument<string>("GROUP");
        Argument<string> topic = run.TopicArgument<string>("TOPIC");
        Command command = new("delete-offsets", "Deletes a group's offsets of a topic that it no longer reads") { group, topic, run.Yes };
        run.SetAction(command, async session =>
        {
            string name = session.Get(group);
            string read = session.Get(topic);
            session.Confirm(TerminalText.Escape($"Delete the offsets that {name} has in {read}?"));
            await OffsetDeletion.DeleteAsync(session.Cluster, name, read);
            session.PrintSuccess(TerminalText.Escape($"The offsets of {name} in {read} are deleted"));
        });
        return command;
    }
}
