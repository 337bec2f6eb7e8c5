using System.CommandLine;
using Chronik.Admin;
using Chronik.Client;

namespace Chronik.Cli;

/// <summary><c>chronik import</c>: copies another cluster into this one, with equal offsets.</summary>
internal sealed class ImportCommands(Runner run, CommonOptions common)
{
    private static readonly TimeSpan DefaultQuiet = TimeSpan.FromSeconds(2);

    private readonly SourceOption _source = new(common.Profiles);

    public Command Create() => new("import", "Copies topics and groups from Kafka into this cluster. Every offset stays")
    {
        Plan(), Run(), Status(), Verify(), Group(), Finish(),
    };

    private static Argument<string[]> Topics(string description, bool isRequired = false) =>
        new("TOPIC") { Description = description, Arity = isRequired ? ArgumentArity.OneOrMore : ArgumentArity.ZeroOrMore };

    private static async Task<VerifiedTopic> VerifyAsync(Session session, ImportClusters clusters, ImportStatus topic)
    {
        using Progress progress = new(session.Terminal, isWanted: true);
        return await new CopyVerification(clusters, topic, progress.Add).RunAsync();
    }

    private static async Task<IReadOnlyList<ImportStatus>> StatusAsync(ImportClusters clusters, string[] names)
    {
        IEnumerable<ImportTopic> topics = await clusters.ChooseAsync(names);
        if (names.Length == 0) topics = topics.Concat(await clusters.FindOrphansAsync(topics));
        return await ImportStatus.ReadWithNextAsync(clusters, topics.Select(topic => topic.Name));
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
        Command command = new("run", "Copies topics, and follows them until they are finished. It may be stopped and started again")
        {
            topics, throttle,
        };
        NewCopyOptions options = new(command);
        return WithAction(command, async (session, clusters) =>
        {
            long? rate = session.Get(throttle) is { } size ? MoveCommand.RateOf(size) : null;
            using ImportReport report = new(session);
            IReadOnlyList<string> copied =
                await ImportSetup.RunAsync(clusters, session.Get(topics), options.Read(session), report, report.Note);
            await new Importer(clusters, rate, report).RunAsync(copied);
            report.End();
        });
    }

    private Command Status()
    {
        Argument<string[]> topics = Topics("Without any: all topics");
        Command command = new("status", "Shows the lag of each topic, and which groups have moved") { topics };
        return WithAction(command, async (session, clusters) =>
        {
            IReadOnlyList<ImportStatus> all = await StatusAsync(clusters, session.Get(topics));
            IReadOnlyList<SourceGroup> groups = await SourceGroup.ListAsync(clusters, all.Select(one => one.Topic.Name));
            ImportText.Print(session, new ImportOverview([.. all.Select(ImportRow.Of)], groups));
            foreach (string warning in all.SelectMany(topic => topic.Warnings())) session.PrintNote(warning);
            await session.Terminal.Text.FlushAsync(session.Stop);
            CommandException.ThrowIfAny([.. all.Where(one => one.Problem is not null).Select(one => $"{one.Topic.Name}: {one.Problem}")]);
        });
    }

    private Command Verify()
    {
        Argument<string[]> topics = Topics("Without any: all topics that both clusters have");
        Command command = new("verify", "Compares the offset, time, key, headers and value of each copied record") { topics };
        return WithAction(command, async (session, clusters) =>
        {
            IReadOnlyList<ImportStatus> all = await StatusAsync(clusters, session.Get(topics));
            ImportStatus[] copied = [.. all.Where(one => one.Topic.Copy is not null)];
            if (session.Get(topics).Length > 0 || copied.Length == 0) ImportStatus.ThrowIfAnyProblem(all.Except(copied));
            List<VerifiedTopic> results = [];
            foreach (ImportStatus topic in copied) results.Add(await VerifyAsync(session, clusters, topic));
            session.PrintResult(results, ImportJson.Default.IReadOnlyListVerifiedTopic, ImportText.TableOf);
            foreach (ImportStatus behind in copied.Where(one => one.Lag > 0))
                session.PrintNote($"{behind.Topic.Name}: the copy still lacks {Words.Count(behind.Lag, "offset")}");
            foreach (ImportStatus smaller in copied.Where(one => one.LacksPartitions))
                session.PrintNote($"{smaller.Topic.Name}: the copy still lacks the partitions from {smaller.Partitions.Count} on");
            await session.Terminal.Text.FlushAsync(session.Stop);
            CommandException.ThrowIfAny([.. results.SelectMany(one => one.Differences, (one, text) => $"{one.Topic}: {text}")]);
        });
    }

    private Command Group()
    {
        Argument<string> group = new("GROUP") { Description = "A group of the source, whose consumers have stopped" };
        Command command = new("group", "Copies a group's offsets, so that it continues here at its next record") { group };
        return WithAction(command, async (session, clusters) => session.PrintResult(
            await new GroupImport(clusters, session.Get(group), session.PrintNote).RunAsync(),
            ImportJson.Default.IReadOnlyListImportedOffset, ImportText.TableOf));
    }

    private Command Finish()
    {
        Argument<string[]> topics = Topics("Topics whose producers have left the source", isRequired: true);
        Option<string> quiet = new("--quiet-for") { Description = "How long the source must not grow (2s)", HelpName = "DURATION" };
        Option<bool> noVerify = new("--no-verify") { Description = "Do not compare compacted topics: `import verify` has just done so" };
        Command command = new("finish", "Opens topics for producers, and moves their stopped groups") { topics, quiet, noVerify };
        return WithAction(command, async (session, clusters) =>
        {
            TimeSpan time = session.Get(quiet) is { } text ? QuietTimeOf(text) : DefaultQuiet;
            string[] names = [.. (await clusters.ChooseAsync(session.Get(topics))).Select(topic => topic.Name)];
            Func<ImportStatus, Task<VerifiedTopic>>? verify = session.Get(noVerify) ? null : topic => VerifyAsync(session, clusters, topic);
            await new ImportFinish(clusters, time, verify, session.PrintNote).RunAsync(names);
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
