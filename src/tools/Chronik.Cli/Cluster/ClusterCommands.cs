using System.CommandLine;
using System.CommandLine.Parsing;
using System.Globalization;

namespace Chronik.Cli;

/// <summary><c>chronik cluster</c>: manages a running cluster through any of its nodes.</summary>
internal sealed class ClusterCommands(CommonOptions common, Terminal terminal)
{
    private const string WaitFlag = "--wait";
    private const string NoWaitFlag = "--no-wait";

    private readonly Option<string> _http = new("--http")
    {
        Description = $"The HTTP port of any node (that of the brokers or the profile, or {NodeChoice.DefaultHttp})",
        HelpName = "HOST:PORT",
    };

    private readonly Option<bool> _noWait = new(NoWaitFlag) { Description = "Do not wait until it is done; the operation continues" };

    private readonly Option<bool> _wait = new(WaitFlag) { Description = "Wait until it is done" };

    private readonly Option<double> _timeout = new("--timeout")
    {
        Description = "How long to wait for the result; 0: until it is done",
        HelpName = "SECONDS",
        DefaultValueFactory = _ => 0,
        CustomParser = CommonOptions.ReadSeconds,
    };

    private readonly Option<bool> _dry = new("--dry-run")
    {
        Description = "Change nothing: only show what would happen",
    };

    private readonly Option<bool> _cancel = new("--cancel") { Description = "Undo this command: use the broker as before" };

    private readonly Option<bool> _cancelMoves = new("--cancel") { Description = "Cancel all moves, and pause the balancer" };

    private readonly Option<string> _from = new("--from")
    {
        Description = "Try the backup of a cluster that may still run: only read this store, as the brokers reach it",
        HelpName = "STORE",
    };

    private readonly Option<bool> _force = new("--force")
    {
        Description = "Take chronik.remote.store without watching whether its cluster still runs",
    };

    private readonly Argument<int?> _node = new("N")
    {
        Description = "The id of a broker",
        CustomParser = ReadId,
        Arity = ArgumentArity.ExactlyOne,
    };

    private readonly Argument<int?> _newNode = new("N")
    {
        Description = "The id of the new broker (the next one)",
        CustomParser = ReadId,
        Arity = ArgumentArity.ZeroOrOne,
    };

    /// <summary>The options of the commands that use HTTP. They may stand before or after the verb.</summary>
    private Option[] HttpOptions => [_http, _noWait, _wait, _timeout];

    public Option DryRun => _dry;

    public Option NoWait => _noWait;

    public Option Timeout => _timeout;

    public T? Get<T>(ParseResult parsed, Option<T> option) => common.Use.Read(parsed, option);

    public Command Create()
    {
        Command cluster = WithHttpVerbs();
        foreach (Option option in HttpOptions) cluster.Add(option);
        foreach (Command command in ClusterProtocolCommands.Create(new Runner(common, terminal)))
        {
            command.Add(common.Timeout);
            command.Validators.Add(RefuseHttpOptions);
            cluster.Add(command);
        }

        return cluster;
    }

    private Command WithHttpVerbs() => new(
        "cluster",
        "Manages a running cluster. It carries out an operation by itself: Ctrl-C only stops following it. Exit codes: 0 done; 1 refused, "
        + "no answer, or no controller; 2 wrong command; 3 not done in time, or not possible at the moment; 130 after Ctrl-C.")
    {
        common.Brokers,
        Status(),
        Verb("can-stop", "Ends with 0 if all partitions work without a broker, else with 3; --wait asks until they do",
            run => run.CanStopAsync(), _node),
        Verb("add", "Prints the command that starts and joins a new node; --wait follows it until it is balanced",
            run => run.AddAsync(), _newNode),
        Verb("demote", "Lets other brokers lead the partitions of a broker; it keeps its replicas",
            run => run.DemoteAsync(), _node, _dry, _cancel),
        Verb("drain", "Moves all leaders and replicas of a broker to others; it gets no new ones",
            run => run.DrainBrokerAsync(), _node, _cancel),
        Verb("remove", "Drains a broker, removes it from the cluster and stops it; also replaces a dead broker's replicas",
            run => run.DrainBrokerAsync(), _node, _cancel),
        Verb("standby", "Makes a broker a standby: it copies every partition, but never leads and has no vote",
            run => run.DrainBrokerAsync(), _node, _cancel),
        Verb("balance", "Balances replicas and leaders, even if chronik.balancer.enabled is off",
            run => run.BalanceAsync(), _dry, _cancelMoves),
        Restore(),
        new BackupCommands(this, terminal).BackUp(),
        new BackupCommands(this, terminal).Verify(),
    };

    private Command Status()
    {
        Command status = new("status", "Shows the nodes, problems and moves of the cluster");
        OverHttp(status, status.Name, (run, _) => run.StatusAsync()).Add(_timeout);
        return status;
    }

    private Command Restore()
    {
        Option<bool> latest = new("--latest")
        {
            Description = "Cut nothing after the restore point; transactions may come back in part, and groups may skip work",
        };
        Option<bool> exact = new("--exact")
        {
            Description = "Cut every topic at the restore point, so that no work is skipped",
        };
        Option<bool> point = new("--point")
        {
            Description = "Cut only transactions and groups' positions at the restore point; a position in a topic may skip work",
        };
        Option<bool>[] choices = [exact, point, latest];
        Command restore = Verb(
            "restore", "Restores the topics and settings of a lost cluster from chronik.remote.store into a new cluster",
            (run, parsed) => run.RestoreAsync(Get(parsed, _force), ChoiceIn(parsed), Get(parsed, _from)),
            _dry, _from, _force, exact, point, latest);
        restore.Validators.Add(given =>
        {
            if (given.GetResult(_from) is not null && given.GetResult(_force) is { Implicit: false })
                given.AddError($"{Misuse.NameOf(given)} takes either --from or --force: a trial never takes the store");
            if (choices.Count(choice => given.GetResult(choice) is { Implicit: false }) > 1)
                given.AddError($"{Misuse.NameOf(given)} takes only one of --exact, --point and --latest");
        });
        return restore;

        string? ChoiceIn(ParseResult parsed) => Array.Find(choices, choice => Get(parsed, choice))?.Name.TrimStart('-');
    }

    private Command Verb(string name, string description, Func<ClusterRun, Task<int>> action, params Symbol[] symbols) =>
        Verb(name, description, (run, _) => action(run), symbols);

    private Command Verb(string name, string description, Func<ClusterRun, ParseResult, Task<int>> action, params Symbol[] symbols)
    {
        Command command = new(name, description);
        foreach (Symbol symbol in symbols)
        {
            if (symbol is Argument argument) command.Add(argument);
            else command.Add((Option)symbol);
        }

        OverHttp(command, name, action);
        foreach (Option option in HttpOptions.Except([_http])) command.Add(option);
        return command;
    }

    /// <summary>Makes a command ask a node's HTTP port.</summary>
    /// <param name="name">For <see cref="ClusterRun.Verb"/>.</param>
    public Command OverHttp(Command command, string name, Func<ClusterRun, ParseResult, Task<int>> action)
    {
        command.Add(_http);
        command.SetAction(async (parsed, stop) =>
        {
            bool isDry = Get(parsed, _dry);
            bool cancels = Get(parsed, name == "balance" ? _cancelMoves : _cancel);
            bool canWait = command.Options.Contains(_noWait) && !isDry && !cancels;
            bool waits = canWait && Waits(parsed, byDefault: name is not ("add" or "can-stop"));
            // The request that starts a restore is never cut short, because that could cancel it.
            TimeSpan? timeout = command.Name == "restore" && !waits ? null : TimeoutOf(parsed);
            using ClientSecurity? security = common.SecurityOf(parsed, terminal.Errors);
            try
            {
                using ClusterClient client = await new NodeChoice(parsed, common, terminal, security)
                    .OpenAsync(Get(parsed, _http), timeout, stop);
                ClusterRun run = new(client, terminal.Text, terminal.Errors, stop)
                {
                    Verb = name,
                    Node = parsed.GetValue(_node) ?? parsed.GetValue(_newNode),
                    IsDry = isDry,
                    Cancels = cancels,
                    IsJson = Get(parsed, common.Json),
                    Waits = waits,
                    Timeout = timeout,
                };
                return await action(run, parsed);
            }
            catch (OperationCanceledException)
            {
                throw new CommandException(
                    "stopped before the node had answered; chronik cluster status shows what has begun", ExitCodes.Interrupted);
            }
        });
        return command;
    }

    /// <summary>The last of the two flags decides.</summary>
    private bool Waits(ParseResult parsed, bool byDefault)
    {
        (bool wait, bool noWait) = (Get(parsed, _wait), Get(parsed, _noWait));
        Token? last = parsed.Tokens.LastOrDefault(token => token is { Type: TokenType.Option, Value: WaitFlag or NoWaitFlag });
        return last?.Value == WaitFlag ? wait : !noWait && (wait || byDefault);
    }

    private TimeSpan? TimeoutOf(ParseResult parsed)
    {
        // A subcommand of "topic" inherits the common --timeout, whose default does not apply here.
        (double inherited, double own) = (Get(parsed, common.Timeout), Get(parsed, _timeout));
        double seconds = parsed.GetResult(common.Timeout) is { Implicit: false } ? inherited : own;
        return seconds > 0 ? TimeSpan.FromSeconds(seconds) : null;
    }

    // Otherwise `cluster --http ADDRESS config ...` would change another cluster than the one at that address.
    private void RefuseHttpOptions(CommandResult command)
    {
        if (HttpOptions.FirstOrDefault(option => command.GetResult(option) is { Implicit: false }) is { } given)
            command.AddError($"{Misuse.NameOf(command)} takes no {given.Name} before its name; --help lists its options");
    }

    private static int? ReadId(ArgumentResult given)
    {
        string text = given.Tokens[0].Value;
        if (int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out int id)) return id;
        given.AddError($"{Misuse.NameOf((CommandResult)given.Parent!)} {text}: is not the id of a broker");
        return null;
    }
}
