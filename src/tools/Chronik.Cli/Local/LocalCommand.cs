using System.CommandLine;
using System.CommandLine.Help;
using System.CommandLine.Parsing;
using System.Globalization;

namespace Chronik.Cli;

/// <summary><c>chronik local ...</c>: runs a cluster of several processes on this machine, on the loopback interface.</summary>
/// <param name="output">Gets the results at once, because a command may wait for long between them.</param>
/// <param name="errors">Also gets notes for people, because scripts read the output.</param>
internal sealed class LocalCommand(TextWriter output, TextWriter errors, ProfileStore profiles)
{
    public const string Name = "local";

    private const string DefaultFolder = "data/cluster";
    private const int DefaultCount = 3;

    private readonly Option<string> _folder = new("-d") { Description = "The cluster's folder; before the command", HelpName = "FOLDER" };
    private readonly Argument<string> _node = new("N") { Description = "The number of a node" };
    private readonly Option<bool> _follow = new("-f") { Description = "Follow the log until Ctrl-C", Arity = ArgumentArity.Zero };

    /// <summary>Tells from a node's options whether the nodes need a shared secret.</summary>
    public Func<string[], bool> NeedsSecret { get; init; } = _ => false;

    /// <summary>Runs a command line without its first word. Returns the exit code.</summary>
    public async Task<int> RunAsync(string[] args)
    {
        try
        {
            await InvokeAsync(args);
            return ExitCodes.Done;
        }
        catch (CommandException e)
        {
            await errors.WriteLineAsync($"chronik: {e.Message}");
            return CommandException.ExitCodeOf(e);
        }
    }

    public Command Create() => new(Name)
    {
        _folder,
        Verb("up", "Starts nodes 1 to N, waits until they serve, and selects the profile local", UpAsync, new Argument<string[]>("OPTIONS")
        {
            Description = $"N ({DefaultCount}), then -- and options for every node, as in `up 3 -- --registry`. Later starts use them",
        }),
        Verb("down", "Stops every node, and selects the former profile again. The data stays.", (cluster, _) => DownAsync(cluster)),
        Verb("status", "Shows which nodes run, and their addresses", (cluster, _) => StatusAsync(cluster)),
        NodeVerb("kill", "Kills a node, like a crash", node => node.RunningProcess.Kill()),
        NodeVerb("pause", "Suspends a node; not on Windows", node => node.Pause()),
        NodeVerb("resume", "Lets a suspended node continue", node => node.Resume()),
        Verb("restart", "Stops a node if it runs, and starts it again", RestartAsync, _node),
        Verb("logs", "Prints a node's log", (cluster, parsed) => NodeOf(cluster, parsed).CopyLogAsync(output, parsed.GetValue(_follow)),
            _node, _follow),
    };

    private void ShowHelp(string folder, string? verb)
    {
        Command local = Create();
        local.Description = $"""
            Runs a cluster on this machine. New topics have three replicas, or fewer if there are fewer nodes.
            Its folder has the nodes' data, logs and process ids ({folder}). Delete it for a new cluster.
            Ports count up from 19092 (Kafka), 19192 (between nodes) and 19292 (console and health).
            CHRONIK_CLUSTER, CHRONIK_KAFKA_PORT, CHRONIK_AKKA_PORT and CHRONIK_HTTP_PORT change these; CHRONIK names another executable.
            `up --registry` adds a schema registry, at ports from 18081 (CHRONIK_REGISTRY_PORT).
            """;
        string[] path = local.Subcommands.Any(command => command.Name == verb) ? [Name, verb!] : [Name];
        Command root = new("chronik") { local, new HelpOption { Recursive = true } };
        LiteralParser.Parse(root, [.. path, "--help"]).Invoke(new InvocationConfiguration { Output = output });
    }

    private async Task InvokeAsync(string[] args)
    {
        ParseResult parsed = LiteralParser.Parse(Create(), args);
        string[] words = args is ["-d", _, .. var rest] ? rest : args;
        // Help is also shown if --help is among the options for the nodes, because a node would end at once with that option.
        if (words is [] or ["help", ..] || words.Any(word => word is "-h" or "--help" or "-?"))
        {
            ShowHelp(FolderOf(parsed), words.FirstOrDefault(word => word != "help"));
            return;
        }

        if (args is ["-d", "-d" or "-f" or ['-', '-', ..], ..]) throw CommandException.Usage(MisreadValues.NameAsValue("-d", args[1]));
        // The parser silently ignores a first word in square brackets, and all but the last -d. Such command lines are refused.
        bool ignoresWords = parsed.Tokens.Any(token => token.Type == TokenType.Directive) || words[0] == "-d";
        string? hint = Hints.ForCommand($"{Name} {words[0]}");
        if (parsed.Errors.Count > 0 || ignoresWords)
            throw new CommandException($"local {string.Join(' ', words)}: see chronik local --help{hint}", ExitCodes.Usage);
        // Ctrl-C ends the process at once.
        await parsed.InvokeAsync(new InvocationConfiguration { EnableDefaultExceptionHandler = false, ProcessTerminationTimeout = null });
    }

    private Command Verb(
        string name, string description, Func<LocalCluster, ParseResult, Task> action, Argument? argument = null, Option? option = null)
    {
        Command command = new(name, description);
        if (argument is not null) command.Add(argument);
        if (option is not null) command.Add(option);
        command.SetAction((parsed, _) => action(new LocalCluster(FolderOf(parsed)), parsed));
        return command;
    }

    private Command NodeVerb(string name, string description, Action<LocalNode> action) => Verb(name, description, (cluster, parsed) =>
    {
        action(NodeOf(cluster, parsed));
        return Task.CompletedTask;
    }, _node);

    private string FolderOf(ParseResult parsed)
    {
        if (parsed.GetResult(_folder) is { Tokens: [var given, ..] }) return given.Value;
        return Environment.GetEnvironmentVariable("CHRONIK_CLUSTER") is { Length: > 0 } variable ? variable : DefaultFolder;
    }

    private LocalNode NodeOf(LocalCluster cluster, ParseResult parsed)
    {
        string number = parsed.GetRequiredValue(_node);
        if (NumberOf(number) is { } id && cluster.Node(id) is { Exists: true } node) return node;
        throw new CommandException($"there is no node {number} in {cluster.Folder}");
    }

    private static int? NumberOf(string word) =>
        int.TryParse(word, NumberStyles.None, CultureInfo.InvariantCulture, out int number) ? number : null;

    // Takes the words after "up" as [N] [--] [OPTIONS]. Only the nodes check the options, because the environment variable CHRONIK may name
    // the executable of another version.
    private async Task UpAsync(LocalCluster cluster, ParseResult parsed)
    {
        string[] options = [.. parsed.Tokens.SkipWhile(token => token.Type != TokenType.Command).Skip(1).Select(token => token.Value)];
        int count = DefaultCount;
        if (options.Length > 0 && NumberOf(options[0]) is > 0 and int given)
        {
            count = given;
            options = options[1..];
        }

        if (options is ["--", ..]) options = options[1..];
        LocalNode[] nodes = [.. Enumerable.Range(1, count).Select(cluster.Node)];
        await new LocalStart(cluster, output, errors).UpAsync(nodes, options, NeedsSecret);
        string brokers = string.Join(',', nodes.Select(node => node.Kafka));
        await output.WriteLineAsync($"bootstrap: {brokers}");
        string[] registries = [.. nodes.Select(cluster.RegistryOf).OfType<string>()];
        if (registries.Length > 0) await output.WriteLineAsync($"registry: {string.Join(',', registries)}");
        await errors.WriteLineAsync($"Console: http://{nodes[0].Http}/");
        ChangeProfile(profile => profile.Select(cluster.Folder, brokers, nodes[0].Http));
    }

    private async Task DownAsync(LocalCluster cluster)
    {
        foreach (LocalNode node in cluster.Nodes) await node.StopAsync();
        ChangeProfile(profile => profile.Release(cluster.Folder));
    }

    private void ChangeProfile(Func<LocalProfile, string?> change)
    {
        try
        {
            if (change(new LocalProfile(profiles, LocalProfile.IsListening)) is { } note) errors.WriteLine(note);
        }
        catch (CommandException e)
        {
            // The cluster works without a profile, as for a user who cannot write to a home folder.
            errors.WriteLine($"chronik: warning: the selected profile stays as it is: {e.Message}");
        }
    }

    private async Task StatusAsync(LocalCluster cluster)
    {
        foreach (LocalNode node in cluster.Nodes)
            await output.WriteLineAsync($"node {node.Id}: {node.Addresses}: {await node.StateAsync()}");
    }

    private async Task RestartAsync(LocalCluster cluster, ParseResult parsed)
    {
        LocalNode node = NodeOf(cluster, parsed);
        if (!cluster.Exists) throw new CommandException($"{cluster.Folder} has no cluster yet; `chronik local up` starts one");
        await node.StopAsync();
        await new LocalStart(cluster, output, errors).StartAsync(node);
    }
}
