using System.CommandLine;
using System.CommandLine.Parsing;
using System.Globalization;

namespace Chronik.Cli;

/// <summary><c>chronik local ...</c>: runs a cluster of several processes on this machine, on the loopback interface.</summary>
/// <param name="output">Gets the results at once, because a command may wait for long between them.</param>
internal sealed class LocalCommand(TextWriter output)
{
    public const string Name = "local";

    private const string DefaultFolder = "data/cluster";
    private const int DefaultCount = 3;

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(200);

    private readonly Option<string> _folder = new("-d") { HelpName = "FOLDER" };
    private readonly Argument<string> _node = new("N");
    private readonly Option<bool> _follow = new("-f") { Arity = ArgumentArity.Zero };

    /// <summary>Runs a command line without its first word. Returns the exit code.</summary>
    public async Task<int> RunAsync(string[] args, TextWriter errors)
    {
        try
        {
            if (args is [LocalProcess.Verb, var log, var program, .. var arguments]) return LocalProcess.Become(log, program, arguments);
            await RunAsync(args);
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
        Verb("up", UpAsync, new Argument<string[]>("OPTIONS")),
        Verb("down", (cluster, _) => DownAsync(cluster)),
        Verb("status", (cluster, _) => StatusAsync(cluster)),
        NodeVerb("kill", node => node.Running.Kill()),
        NodeVerb("pause", node => node.Pause()),
        NodeVerb("resume", node => node.Resume()),
        Verb("restart", (cluster, parsed) => RestartAsync(NodeOf(cluster, parsed)), _node),
        Verb("logs", (cluster, parsed) => CopyLogAsync(NodeOf(cluster, parsed), parsed.GetValue(_follow)), _node, _follow),
    };

    private static string Help(string folder) => $"""
        usage: chronik local [-d FOLDER] COMMAND

          up [N] [-- OPTIONS]   start nodes 1 to N (3) and wait until they serve; OPTIONS go to every node, such as --set KEY=VALUE
          down                  stop every node; its data stays
          kill N                kill node N, like a crash
          pause N, resume N     suspend node N, and let it continue; not on Windows
          restart N             stop node N if it runs, and start it again
          status                show which nodes run, and their addresses
          logs N                print the log of node N; -f follows it

        FOLDER has the nodes' data, logs and process ids ({folder}). CHRONIK_CLUSTER sets another one. Delete it for a new cluster.
        New topics have three replicas, or fewer if there are fewer nodes.
        Ports count up from 19092 (Kafka), 19192 (between nodes) and 19292 (health), or from CHRONIK_KAFKA_PORT, CHRONIK_AKKA_PORT and
        CHRONIK_HTTP_PORT. CHRONIK names another executable for the nodes.
        """;

    private async Task RunAsync(string[] args)
    {
        ParseResult parsed = LiteralParser.Parse(Create(), args);
        string[] words = args is ["-d", _, .. var rest] ? rest : args;
        // Also among the options for the nodes: with --help, a node would end at once.
        if (words is [] or ["help"] || words.Any(word => word is "-h" or "--help"))
        {
            await output.WriteLineAsync(Help(FolderOf(parsed)));
            return;
        }

        // The parser ignores a first word in brackets, and all but the last -d.
        bool ignoresWords = parsed.Tokens.Any(token => token.Type == TokenType.Directive) || words[0] == "-d";
        if (parsed.Errors.Count > 0 || ignoresWords)
            throw new CommandException($"local {string.Join(' ', words)}: see chronik local --help", ExitCodes.Usage);
        // Ctrl-C ends the process at once.
        await parsed.InvokeAsync(new InvocationConfiguration { EnableDefaultExceptionHandler = false, ProcessTerminationTimeout = null });
    }

    private Command Verb(string name, Func<LocalCluster, ParseResult, Task> action, Argument? argument = null, Option? option = null)
    {
        Command command = new(name);
        if (argument is not null) command.Add(argument);
        if (option is not null) command.Add(option);
        command.SetAction((parsed, _) => action(new LocalCluster(FolderOf(parsed)), parsed));
        return command;
    }

    private Command NodeVerb(string name, Action<LocalNode> action) => Verb(name, (cluster, parsed) =>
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

    // The nodes check their options themselves: CHRONIK may name another version.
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
        cluster.Prepare(count, options);
        LocalNode[] nodes = [.. Enumerable.Range(1, count).Select(cluster.Node)];
        LocalNode[] started = [.. nodes.Where(node => node.Process is null)];
        foreach (LocalNode node in started) node.Start();
        foreach (LocalNode node in started) await AwaitAsync(node);
        await output.WriteLineAsync($"bootstrap: {string.Join(',', nodes.Select(node => node.Kafka))}");
    }

    private static async Task DownAsync(LocalCluster cluster)
    {
        foreach (LocalNode node in cluster.Nodes) await node.StopAsync();
    }

    private async Task StatusAsync(LocalCluster cluster)
    {
        foreach (LocalNode node in cluster.Nodes)
            await output.WriteLineAsync($"node {node.Id}: {node.Addresses}: {await node.StateAsync()}");
    }

    private async Task RestartAsync(LocalNode node)
    {
        await node.StopAsync();
        node.Start();
        await AwaitAsync(node);
    }

    private async Task AwaitAsync(LocalNode node)
    {
        await node.WaitAsync();
        await output.WriteLineAsync($"node {node.Id} serves: {node.Addresses}");
    }

    private async Task CopyLogAsync(LocalNode node, bool follows)
    {
        using FileStream log = new(node.Log, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete);
        using StreamReader reader = new(log);
        do
        {
            await output.WriteAsync(await reader.ReadToEndAsync());
            if (follows) await Task.Delay(Pause); // The loop ends with Ctrl-C.
        }
        while (follows);
    }
}
