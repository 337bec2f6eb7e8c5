using System.CommandLine;
using System.CommandLine.Parsing;
using System.Globalization;

namespace Chronik.Cli;

/// <summary><c>chronik cluster</c>: manages a running cluster through any of its nodes.</summary>
internal sealed class ClusterCommands(CommonOptions common, Terminal terminal)
{
    private const string DefaultHttp = "127.0.0.1:9644";
    private const string WaitFlag = "--wait";
    private const string NoWaitFlag = "--no-wait";

    private readonly Option<string> _http = new("--http")
    {
        Description = $"The HTTP port of any node (that of the brokers or the profile, or {DefaultHttp})",
        HelpName = "HOST:PORT",
    };

    private readonly Option<bool> _noWait = new(NoWaitFlag) { Description = "Return at once; the operation continues" };

    private readonly Option<bool> _wait = new(WaitFlag) { Description = "Wait until it is done; the default, except for add and can-stop" };

    private readonly Option<double> _timeout = new("--timeout")
    {
        Description = "How long to follow the operation; 0: until it is done",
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
        Verb("status", "Shows the nodes, problems and moves of the cluster", run => run.StatusAsync()),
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

    private Command Restore()
    {
        Option<bool> latest = new("--latest")
        {
            Description = "Cut nothing after the restore point; transactions may come back in part, and groups may skip work",
        };
        Command restore = Verb(
            "restore", "Restores the topics and settings of a lost cluster from chronik.remote.store into a new cluster",
            (run, parsed) => run.RestoreAsync(parsed.GetValue(_force), parsed.GetValue(latest), parsed.GetValue(_from)),
            _dry, _from, _force, latest);
        restore.Validators.Add(given =>
        {
            if (given.GetResult(_from) is not null && given.GetResult(_force) is { Implicit: false })
                given.AddError($"{Misuse.NameOf(given)} takes either --from or --force: a trial never takes the store");
        });
        return restore;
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
        foreach (Option option in HttpOptions.Except(command.Options)) command.Add(option);
        return command;
    }

    /// <summary>Makes a command ask a node's HTTP port.</summary>
    /// <param name="name">For <see cref="ClusterRun.Verb"/>.</param>
    public Command OverHttp(Command command, string name, Func<ClusterRun, ParseResult, Task<int>> action)
    {
        command.Add(_http);
        command.SetAction(async (parsed, stop) =>
        {
            // A subcommand of "topic" inherits the common --timeout. If the user has given that option, it wins over our own.
            double seconds = parsed.GetValue(parsed.GetResult(common.Timeout) is { Implicit: false } ? common.Timeout : _timeout);
            string? lastWaitFlag = parsed.Tokens.Select(token => token.Value).LastOrDefault(word => word is WaitFlag or NoWaitFlag);
            bool waitsByDefault = name is not ("add" or "can-stop");
            using ClientSecurity? security = common.SecurityOf(parsed, terminal.Errors);
            try
            {
                using ClusterClient client = await ConnectAsync(parsed, security, stop);
                ClusterRun run = new(client, terminal.Text, terminal.Errors, stop)
                {
                    Verb = name,
                    Node = parsed.GetValue(_node) ?? parsed.GetValue(_newNode),
                    IsDry = parsed.GetValue(_dry),
                    Cancels = parsed.GetValue(_cancel) || parsed.GetValue(_cancelMoves),
                    IsJson = parsed.GetValue(common.Json),
                    Waits = lastWaitFlag is null ? waitsByDefault : lastWaitFlag == WaitFlag,
                    Timeout = seconds > 0 ? TimeSpan.FromSeconds(seconds) : null,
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

    private async Task<ClusterClient> ConnectAsync(ParseResult parsed, ClientSecurity? security, CancellationToken stop)
    {
        if ((parsed.GetValue(_http) ?? common.HttpOf(parsed)) is { } http) return new ClusterClient(http, security);
        if (common.BrokersOf(parsed) is null) return new ClusterClient(DefaultHttp, security);
        using SocketDialer dialer = common.DialerOf(parsed, TextWriter.Null); // SecurityOf has already printed the warnings.
        bool areBrokersFromEnvironment = parsed.GetValue(common.Brokers) is null && common.ProfileOf(parsed) is null;
        return areBrokersFromEnvironment
            ? await HttpFinder.OpenOrAsync(DefaultHttp, dialer, security, terminal.Errors, stop)
            : await HttpFinder.OpenAsync(dialer, security, stop);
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
