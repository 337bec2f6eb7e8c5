using System.CommandLine;
using System.Globalization;
using Chronik.Admin;
using Chronik.Metadata;

namespace Chronik.Cli;

/// <summary>
/// The commands for the backup of a running cluster: <c>cluster backup</c> and <c>verify</c>, <c>topic backups</c> and <c>restore</c>.
/// </summary>
internal sealed class BackupCommands(ClusterCommands cluster, Terminal terminal)
{
    public const string TopicRestore = "topic restore";

    private const string TimeForms =
        "15m, 2h or 3d (that long ago), or a time such as 2026-12-24T18:00, which is local unless a zone follows";

    public Command BackUp()
    {
        Command command = new("backup", "Copies to chronik.remote.store now; ends with 0 when all that was acknowledged before is there")
        {
            cluster.Timeout,
        };
        return cluster.OverHttp(command, command.Name, (run, _) => run.BackUpAsync());
    }

    public Command Verify()
    {
        Option<bool> quick = new("--quick") { Description = "Only look for missing objects; do not read the records" };
        Command command = new("verify", "Copies the last records, and checks that chronik.remote.store has all undamaged; else ends with 1")
        {
            quick, cluster.Timeout,
        };
        return cluster.OverHttp(command, command.Name, (run, parsed) => run.VerifyAsync(cluster.Get(parsed, quick)));
    }

    public Command List()
    {
        Argument<string?> name = new("TOPIC") { Description = "Only the topics with this name", Arity = ArgumentArity.ZeroOrOne };
        Command command = new("backups", "Lists the living and deleted topics that topic restore can bring back, and until when") { name };
        return cluster.OverHttp(command, command.Name, async (run, parsed) =>
        {
            List<KeptTopicAnswer> topics = await run.KeptTopicsAsync(parsed.GetValue(name));
            if (topics.Count == 0 && parsed.GetValue(name) is { } wanted)
                throw new CommandException($"the object store has no records of {wanted}");
            if (run.IsJson) await run.ShowAsync(topics, ClusterJson.Default.ListKeptTopicAnswer, _ => "");
            else BackupText.Of(topics, isForPeople: terminal.IsOutputRead).Write(terminal);
            return ExitCodes.Done;
        });
    }

    public Command Restore()
    {
        Argument<string> name = new("TOPIC");
        Option<string> newName = new("--as") { Description = "The name of the new topic", HelpName = "NAME", Required = true };
        Option<string> until = new("--until") { Description = $"Leave out later records: {TimeForms}", HelpName = "TIME" };
        Option<string[]> offsets = new("--until-offset")
        {
            Description = "Leave out a partition's records from the batch with this offset on; may be repeated",
            HelpName = "PARTITION:OFFSET",
        };
        Option<string> id = new("--id") { Description = "Chooses among topics of the same name; topic backups shows it", HelpName = "ID" };
        Command command = new("restore", "Brings a deleted, emptied or spoilt topic back from chronik.remote.store, as a new topic")
        {
            name, newName, until, offsets, id, cluster.DryRun, cluster.NoWait,
        };
        return cluster.OverHttp(command, TopicRestore, (run, parsed) => run.RestoreTopicAsync(
            parsed.GetValue(name)!,
            [
                ("as", cluster.Get(parsed, newName)), ("id", cluster.Get(parsed, id)), ("until", TimeOf(cluster.Get(parsed, until))),
                .. (cluster.Get(parsed, offsets) ?? []).Select(pair => ("until-offset", (string?)pair)),
                ("dry-run", run.IsDry ? "true" : null),
            ]));
    }

    private static string? TimeOf(string? text)
    {
        if (text is null) return null;
        DateTimeOffset time;
        if (Position.DurationOf(text) is { } ago) time = DateTimeOffset.UtcNow - ago;
        else if (!LocalTime.TryParse(text, out time)) throw CommandException.Usage($"--until {text} is not a time. Use {TimeForms}.");
        return time.ToUnixTimeMilliseconds().ToString(CultureInfo.InvariantCulture);
    }
}
