using System.CommandLine;
using Chronik.Admin;
using Chronik.Client;

namespace Chronik.Cli;

/// <summary><c>chronik import</c>: copies another cluster into this one, with equal offsets.</summary>
internal sealed class ImportCommands(Runner run, CommonOptions common)
{
    private const string SkipsDoubtful = "Do not compare compacted topics that may have missed a tombstone";

    private static readonly TimeSpan DefaultQuiet = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan StatusPauseMax = TimeSpan.FromSeconds(5);

    private readonly SourceOption _source = new(common.Profiles);

    public Command Create() => new("import", "Copies topics and groups from Kafka into this cluster. Every offset stays")
    {
        Plan(), Run(), Status(), Verify(), Group(), Finish(), Restart(),
    };

    private static Argument<string[]> Topics(string description, bool isRequired = false) =>
        new("TOPIC") { Description = description, Arity = isRequired ? ArgumentArity.OneOrMore : ArgumentArity.ZeroOrMore };

    private static async Task<VerifiedTopic> VerifyAsync(Session session, ImportClusters clusters, ImportStatus topic)
    {
        using Progress progress = new(session.Terminal, isWanted: true);
        return await new CopyVerification(clusters, topic, progress.Add).RunAsync();
    }

    private static string ProblemOf(ImportStatus status) => $"{status.Topic.Name}: {status.Problem}";

    private static Option<bool> NoVerify(string description) => new("--no-verify") { Description = description };

    private static VerifyTopic? VerifierOf(Session session, ImportClusters clusters, Option<bool> noVerify) =>
        session.Get(noVerify) ? null : topic => VerifyAsync(session, clusters, topic);

    private static async Task<string[]> ChooseAsync(ImportClusters clusters, string[] names)
    {
        IEnumerable<ImportTopic> topics = (await clusters.ChooseAsync(names)).Topics;
        if (names.Length == 0) topics = topics.Concat(await clusters.FindOrphansAsync(topics));
        return [.. topics.Select(topic => topic.Name)];
    }

    private Command Plan()
    {
        Argument<string[]> topics = Topics("Without any: all topics");
        Command command = new("plan", "Lists what would be copied, and all that cannot come along. Changes nothing") { topics };
        NewCopyOptions options = new(command);
        return WithAction(command, async (session, clusters) =>
            ImportText.Print(session, await new ImportPlanner(clusters, options.Read(session)).PlanAsync(session.Get(topics))));
    }

    private Command Run()
    {
        Argument<string[]> topics = Topics("Without any: all topics that the source has now");
        Option<string> throttle = new("--throttle") { Description = "The most to copy in a second, such as 50MB", HelpName = "SIZE" };
        Option<bool> skipDeleted = new("--skip-deleted")
        {
            Description = "Go on after records that the source has deleted, and delete all earlier ones, also if a group here needs them",
        };
        Command command = new("run", "Copies topics, and follows them until they are finished. It may be stopped and started again")
        {
            topics, throttle, skipDeleted,
        };
        NewCopyOptions options = new(command);
        return WithAction(command, async (session, clusters) =>
        {
            long? rate = session.Get(throttle) is { } size ? MoveCommand.RateOf(size) : null;
            using ImportReport report = new(session);
            IReadOnlyList<string> copied = await ImportSetup.RunAsync(clusters, session.Get(topics), options.Read(session), report);
            await new Importer(clusters, new RunOptions(rate, session.Get(skipDeleted)), report).RunAsync(copied);
            report.End();
        });
    }

    private Command Status()
    {
        Argument<string[]> topics = Topics("Without any: all topics");
        Option<bool> noVerify = NoVerify(SkipsDoubtful);
        Command command = new("status", "Shows the lag of each topic, and which groups have moved") { topics, noVerify };
        return WithAction(command, async (session, clusters) =>
        {
            string[] names = await ChooseAsync(clusters, session.Get(topics));
            GroupsHere groupsHere = await GroupsHere.ReadAsync(clusters, names, session.PrintNote);
            IReadOnlyList<ImportStatus> all =
                await ImportSurvey.ReadWithNextAsync(clusters, names, StatusPauseMax, groupsHere.AllPositions);
            groupsHere.Check(all);
            if (VerifierOf(session, clusters, noVerify) is { } verify)
                all = await ImportSurvey.VerifyAsync(all, one => one.MayMissTombstone, verify);
            IReadOnlyList<SourceGroup> groups = await SourceGroup.ListAsync(clusters, names, session.PrintNote, groupsHere.AllPositions);
            ImportText.Print(session, new ImportOverview([.. all.Select(ImportRow.Of)], groups));
            foreach (string change in await SourceChanges.FindAsync(clusters, all.Select(one => one.Topic))) session.PrintNote(change);
            foreach (string warning in all.SelectMany(topic => topic.Warnings()).Concat(groupsHere.Warnings(all)))
                session.PrintNote(warning);
            string abandoned = Words.FirstFew(all.Where(one => one.IsAbandoned).Select(one => one.Topic.Name));
            if (abandoned.Length > 0) session.PrintNote($"no importer has followed {abandoned} for over a minute: start `import run`");
            await session.Terminal.Text.FlushAsync(session.Stop);
            CommandException.ThrowIfAny([.. all.Where(one => one.Problem is not null).Select(ProblemOf)]);
        });
    }

    private Command Verify()
    {
        Argument<string[]> topics = Topics("Without any: all topics that both clusters have");
        Command command = new("verify", "Compares the offset, time, key, headers and value of each copied record") { topics };
        return WithAction(command, async (session, clusters) =>
        {
            string[] names = await ChooseAsync(clusters, session.Get(topics));
            IReadOnlyList<ImportStatus> all = await ImportSurvey.ReadWithNextAsync(clusters, names);
            ImportStatus[] copied = [.. all.Where(one => one.Topic.Copy is not null)];
            if (session.Get(topics).Length > 0 || copied.Length == 0) ImportSurvey.ThrowIfAnyProblem(all.Except(copied));
            List<VerifiedTopic> results = [];
            foreach (ImportStatus topic in copied) results.Add(await VerifyAsync(session, clusters, topic));
            session.PrintResult(results, ImportJson.Default.IReadOnlyListVerifiedTopic, ImportText.TableOf);
            foreach (ImportStatus behind in copied.Where(one => one is { Topic.IsImporting: true, Lag: > 0 }))
                session.PrintNote($"{behind.Topic.Name}: the copy still lacks {Words.Count(behind.Lag, "offset")}");
            foreach (ImportStatus smaller in copied.Where(one => one.LacksPartitions))
                session.PrintNote($"{smaller.Topic.Name}: the copy still lacks the partitions from {smaller.Partitions.Count} on");
            await session.Terminal.Text.FlushAsync(session.Stop);
            IEnumerable<string> refusals = all.Except(copied).Where(one => one.Problem is not null).Select(ProblemOf);
            IEnumerable<string> differences = results.SelectMany(one => one.Differences, (one, text) => $"{one.Topic}: {text}");
            CommandException.ThrowIfAny([.. differences, .. refusals]);
        });
    }

    private Command Group()
    {
        Argument<string> group = new("GROUP") { Description = "A group of the source, whose consumers have stopped" };
        Option<bool> noVerify = NoVerify(SkipsDoubtful);
        Command command = new("group", "Copies a group's settings and offsets, so that it continues here") { group, noVerify };
        return WithAction(command, async (session, clusters) =>
        {
            GroupImport import = new(clusters, session.Get(group), VerifierOf(session, clusters, noVerify), session.PrintNote);
            session.PrintResult(await import.RunAsync(), ImportJson.Default.IReadOnlyListImportedOffset, ImportText.TableOf);
            if (await StreamsApplication.FindWarningAsync(clusters, session.Get(group)) is { } warning) session.PrintNote(warning);
        });
    }

    private Command Finish()
    {
        Argument<string[]> topics = Topics("Topics whose producers have left the source", isRequired: true);
        Option<string> quiet = new("--quiet-for") { Description = "How long the source must not grow (2s)", HelpName = "DURATION" };
        Option<bool> noVerify = NoVerify("Do not compare compacted topics: `import verify` has just done so");
        Command command = new("finish", "Opens topics for producers, and moves their stopped groups") { topics, quiet, noVerify };
        return WithAction(command, async (session, clusters) =>
        {
            TimeSpan time = session.Get(quiet) is { } text ? QuietTimeOf(text) : DefaultQuiet;
            string[] names = [.. (await clusters.ChooseAsync(session.Get(topics))).Topics.Select(topic => topic.Name)];
            await new ImportFinish(clusters, time, VerifierOf(session, clusters, noVerify), session.PrintNote).RunAsync(names);
            string[] fence = ["acl", "deny", "*", .. AclArguments.Of([.. names.Select(AclImport.Fence)]), .. _source.AsCluster(session)];
            session.PrintSuccess(
                $"Finished {Words.FirstFew(names)}. Where ACLs already protect a topic at the source, this refuses late producers:\n"
                + $"  {ShellCommand.Line(fence)}");
        });

        // A number alone would mean milliseconds.
        static TimeSpan QuietTimeOf(string text) =>
            HoconUnits.Duration(text) is { TotalDays: >= 0 and <= 1 } time && char.IsAsciiLetter(text[^1])
                ? time
                : throw CommandException.Usage($"--quiet-for {text}: must be a duration of at most 1d, such as 30s");
    }

    private Command Restart()
    {
        Argument<string> topic = new("TOPIC") { Description = "A copy that is not finished" };
        Command command = new("restart", "Empties a copy, so that `import run` begins it again. Groups keep their positions") { topic };
        return WithAction(command, async (session, clusters) =>
        {
            string name = session.Get(topic);
            IReadOnlyList<GroupPosition> kept;
            using (Progress progress = new(session.Terminal, isWanted: true))
                kept = await new ImportRestart(clusters, name, progress.Add, session.PrintNote).RunAsync();
            string groups = Words.FirstFew(kept.Select(one => one.Group.Group).Distinct());
            string waiting = groups.Length > 0 ? $" These groups keep their positions, and may start at once: {groups}." : "";
            session.PrintSuccess($"The copy of {name} is empty. `chronik import run` fills it again.{waiting}");
        });
    }

    private Command WithAction(Command command, Func<Session, ImportClusters, Task> action)
    {
        command.Add(_source.Option);
        run.SetAction(command, async session =>
        {
            using SocketDialer dialer = _source.DialerOf(session);
            using KafkaCluster source = new(dialer, session.Timeout, session.Stop);
            ImportClusters clusters = new(source, session.Cluster);
            await clusters.RequireFitAsync();
            await action(session, clusters);
        });
        return command;
    }
}
