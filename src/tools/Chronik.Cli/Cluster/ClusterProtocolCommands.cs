using System.CommandLine;
using Chronik.Admin;

namespace Chronik.Cli;

/// <summary>The commands of <c>chronik cluster</c> that need only Kafka's protocol.</summary>
internal static class ClusterProtocolCommands
{
    public static Command[] Create(Runner run) => [ConfigCommand.OfBrokers(run), Level(run), Quorum(run), Unregister(run)];

    private static Command Level(Runner run)
    {
        Argument<string?> wanted = new("N") { Description = "The new level", Arity = ArgumentArity.ZeroOrOne };
        Option<bool> dry = new("--dry-run") { Description = "Change nothing: only check that the level can be raised" };
        Command command = new("level", "Shows the level of the cluster's formats, or raises it after an upgrade") { wanted, dry, run.Yes };
        run.SetAction(command, async session =>
        {
            short? level = session.Get(wanted) is { } text ? (short)WholeNumbers.Read(text, "a level", short.MaxValue) : null;
            if (level is null && session.Get(dry)) throw new CommandException("--dry-run needs the new level", ExitCodes.Usage);
            LevelDetails now = await LevelDetails.ReadAsync(session.Cluster);
            // A dry run always comes first, so that the user is not asked to confirm an impossible level.
            if (level is not null) await now.RaiseAsync(session.Cluster, level.Value, isDry: true);
            if (session.Get(dry))
            {
                session.PrintSuccess($"level {level} is possible; nothing has changed");
                return;
            }

            if (level > now.Level)
            {
                session.Confirm($"Raise the level from {now.Level} to {level}? Older versions can then no longer run in this cluster.");
                await now.RaiseAsync(session.Cluster, level.Value, isDry: false);
                now = now with { Level = level.Value };
            }

            session.PrintResult(now, OperatorJson.Default.LevelDetails, shown =>
            {
                Table table = new("FEATURE", "LEVEL", "POSSIBLE");
                table.Add(shown.Feature, $"{shown.Level}", $"{shown.Newest}");
                return table;
            });
        });
        return command;
    }

    private static Command Quorum(Runner run)
    {
        Command command = new("quorum", "Shows the nodes that keep the metadata, and how much each of them lacks");
        run.SetAction(command, async session => session.PrintResult(
            await ClusterMembers.QuorumAsync(session.Cluster), OperatorJson.Default.QuorumDetails, quorum =>
            {
                Table table = new("NODE", "ROLE", "END", "LAG");
                foreach (QuorumRow row in quorum.Members)
                    table.Add($"{row.Node}", row.Role, WholeNumbers.Text(row.EndOffset), WholeNumbers.Text(row.Lag));
                return table;
            }));
        return command;
    }

    private static Command Unregister(Runner run)
    {
        Argument<string> id = new("N") { Description = "The id of a broker" };
        Command command = new("unregister", "Removes a stopped broker that has no replicas") { id, run.Yes };
        run.SetAction(command, async session =>
        {
            int broker = WholeNumbers.ParseBrokerId(session.Get(id));
            session.Confirm($"Remove broker {broker} from the cluster?");
            await ClusterMembers.UnregisterAsync(session.Cluster, broker);
            session.PrintSuccess($"broker {broker} is removed");
        });
        return command;
    }
}
