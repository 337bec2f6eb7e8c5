using System.CommandLine;
using System.CommandLine.Help;
using Chronik.Admin;
using Chronik.Client;

namespace Chronik.Cli;

/// <summary>Creates all commands, runs one, and turns failures into messages and exit codes.</summary>
internal static class CommandTree
{
    private static readonly TimeSpan ShutdownTimeout = TimeSpan.FromSeconds(5);

    /// <summary>Runs a command line. Returns the exit code.</summary>
    public static Task<int> RunAsync(string[] args, Terminal terminal, CancellationToken stop = default) =>
        RunAsync(args, terminal, new CommonOptions(terminal), stop);

    public static async Task<int> RunAsync(string[] args, Terminal terminal, CommonOptions common, CancellationToken stop)
    {
        try
        {
            ParseResult parsed = Create(terminal, common).Parse(args);
            if (AsksForHelp(parsed)) parsed = Create(terminal).Parse([.. args.Where(word => word != "help"), "--help"]);
            if (Misuse.FindUsageError(parsed, args) is { } misuse) throw new CommandException(misuse, ExitCodes.Usage);
            int code = await parsed.InvokeAsync(new InvocationConfiguration
            {
                Output = terminal.Text,
                Error = terminal.Errors,
                EnableDefaultExceptionHandler = false,
                ProcessTerminationTimeout = ShutdownTimeout, // After Ctrl-C, a consumer commits and leaves its group.
            }, stop);
            await terminal.Text.FlushAsync(CancellationToken.None);
            if (parsed.Action == parsed.CommandResult.Command.Action) common.Use.WarnOfUnread(parsed, terminal);
            return parsed.Errors.Count > 0 ? ExitCodes.Usage : code;
        }
        catch (OperationCanceledException)
        {
            return ExitCodes.Interrupted;
        }
        catch (IOException e) when (StandardStreams.IsBrokenPipe(e))
        {
            return ExitCodes.Done;
        }
        catch (IOException e)
        {
            await terminal.Errors.WriteLineAsync(
                $"chronik: cannot read the input or write the output: {e.Message}", CancellationToken.None);
            return ExitCodes.Refused;
        }
        catch (Exception e) when (e is ClientException or ConnectionLostException)
        {
            await terminal.Errors.WriteLineAsync($"chronik: {e.Message}", CancellationToken.None);
            return CommandException.ExitCodeOf(e);
        }
    }

    public static Command Create(Terminal terminal) => Create(terminal, new CommonOptions(terminal));

    public static Command Create(Terminal terminal, CommonOptions common)
    {
        common.ProfileName.CompletionSources.Add(_ => common.Profiles.Names);
        Runner run = new(common, terminal);
        ClusterCommands cluster = new(common, terminal);
        Command root = new("chronik", "Works with topics, records and consumer groups of any Kafka broker, and manages clusters")
        {
            common.ProfileName, common.Config, common.Token, common.Json, new HelpOption { Recursive = true },
            cluster.Create(), new ProfileCommands(common, terminal).Create(),
        };
        Command[] others =
        [
            TopicCommands.Create(run, cluster, new BackupCommands(cluster, terminal)),
            ProduceCommand.Create(run), ConsumeCommand.Create(run), GroupCommands.Create(run),
            new GetCommand(run).Create(), ScheduleCommands.Create(run), new DeadLetterCommands(run).Create(),
            new SchemaCommands(run).Create(), new ImportCommands(run, common).Create(), new ClientCommands(cluster, terminal).Create(),
            .. AccessCommands.Create(run), .. OperatorCommands.Create(run), CompletionCommand.Create(terminal, common.Use),
        ];
        foreach (Command command in others)
        {
            command.Add(common.Brokers);
            command.Add(common.Timeout);
            root.Add(command);
        }

        return root;
    }

    /// <summary>True for the word help in place of a command, as in <c>topic help</c>.</summary>
    private static bool AsksForHelp(ParseResult parsed) =>
        parsed.UnmatchedTokens is ["help", ..] && parsed.CommandResult.Command.Subcommands.Count > 0;
}

/// <summary>Connects commands with their actions, and arguments with their completions.</summary>
internal sealed class Runner(CommonOptions common, Terminal terminal)
{
    private static readonly TimeSpan CompletionTimeout = TimeSpan.FromSeconds(1);

    /// <summary>The option for a command that calls <see cref="Session.Confirm"/>.</summary>
    public Option<bool> Yes => common.Yes;

    public void SetAction(Command command, Func<Session, Task> action) => command.SetAction(async (parsed, stop) =>
    {
        using Session session = new(parsed, common, terminal, stop);
        await new ClusterChoice(parsed, common, terminal, session.Dialer.Security).CheckAsync(http: null, session.Timeout, stop);
        bool isDone = false;
        try
        {
            await action(session);
            isDone = true;
        }
        catch (ClientException e) when (TopicSuggestion.IsMissing(e))
        {
            // A topic does not exist. Fail with a message that suggests a similar name, if there is one.
            CommandException.ThrowIfAny(await TopicSuggestion.MessagesAsync(session.Cluster, [e]));
        }
        finally
        {
            session.PrintSuccessesAsJson(isDone);
        }

        return ExitCodes.Done;
    });

    /// <summary>An argument for existing topics, which the shell can complete.</summary>
    public Argument<T> TopicArgument<T>(string name) => WithCompletion<T>(name, async cluster =>
        (await cluster.MetadataAsync(null)).Topics.Where(topic => !topic.IsInternal).Select(topic => topic.Name!));

    /// <summary>An argument for existing groups, which the shell can complete.</summary>
    public Argument<T> GroupArgument<T>(string name) => WithCompletion<T>(name, async cluster =>
        (await GroupListing.ListAsync(cluster)).Select(group => group.Group));

    private static bool IsOneWord(string name) => name.All(one => char.IsLetterOrDigit(one) || "._-=:+/@".Contains(one));

    private Argument<T> WithCompletion<T>(string name, Func<KafkaCluster, Task<IEnumerable<string>>> list)
    {
        Argument<T> argument = new(name) { HelpName = name };
        argument.CompletionSources.Add(context =>
        {
            using CancellationTokenSource limit = new(CompletionTimeout);
            try
            {
                using SocketDialer dialer = common.DialerOf(context.ParseResult, TextWriter.Null);
                using KafkaCluster cluster = new(dialer, CompletionTimeout, limit.Token);

                // Shells insert a completion as it is, so a name that needs quotes could run as a command.
                return list(cluster).GetAwaiter().GetResult().Where(IsOneWord).ToList();
            }
            catch (Exception e) when (e is ClientException or ConnectionLostException or OperationCanceledException)
            {
                return []; // Errors would disturb the command line.
            }
        });
        return argument;
    }
}
