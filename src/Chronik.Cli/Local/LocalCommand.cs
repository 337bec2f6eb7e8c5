using System.Globalization;
using Chronik.Server.Configuration;

namespace Chronik.Server.Local;

/// <summary><c>chronik local ...</c>: runs a cluster of several processes on this machine, on the loopback interface.</summary>
internal sealed class LocalCommand
{
    public const string Name = "local";

    private const string DefaultFolder = "data/cluster";

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(200);

    private readonly LocalCluster _cluster;
    private readonly TextWriter _output;

    private LocalCommand(LocalCluster cluster, TextWriter output)
    {
        _cluster = cluster;
        _output = output;
    }

    /// <summary>Runs a command line without its first word. Returns the exit code.</summary>
    /// <exception cref="ChronikStartException">The command is wrong, or has failed.</exception>
    public static async Task<int> RunAsync(string[] args, TextWriter output)
    {
        if (args is [LocalProcess.Verb, var log, var program, .. var itsArguments]) return LocalProcess.Become(log, program, itsArguments);
        string folder = Environment.GetEnvironmentVariable("CHRONIK_CLUSTER") is { Length: > 0 } told ? told : DefaultFolder;
        if (args is ["-d", var given, .. var rest]) (folder, args) = (given, rest);
        if (args is [] or ["-h" or "--help" or "help"])
        {
            await output.WriteLineAsync(Help(folder)).ConfigureAwait(false);
            return 0;
        }

        await new LocalCommand(new LocalCluster(folder), output).RunAsync(args[0], args[1..]).ConfigureAwait(false);
        return 0;
    }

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

    private async Task RunAsync(string command, string[] args)
    {
        switch (command, args)
        {
            case ("up", _):
                await UpAsync(args).ConfigureAwait(false);
                break;
            case ("down", []):
                foreach (LocalNode node in _cluster.Nodes) await node.StopAsync().ConfigureAwait(false);
                break;
            case ("status", []):
                foreach (LocalNode node in _cluster.Nodes)
                {
                    string state = await node.StateAsync().ConfigureAwait(false);
                    await SayAsync($"node {node.Id}: {node.Addresses}: {state}").ConfigureAwait(false);
                }

                break;
            case ("kill", [var number]):
                Find(number).Running.Kill();
                break;
            case ("pause", [var number]):
                Find(number).Pause();
                break;
            case ("resume", [var number]):
                Find(number).Resume();
                break;
            case ("restart", [var number]):
                LocalNode again = Find(number);
                await again.StopAsync().ConfigureAwait(false);
                again.Start();
                await AwaitAsync(again).ConfigureAwait(false);
                break;
            case ("logs", [var number]):
                await CopyLogAsync(Find(number), follows: false).ConfigureAwait(false);
                break;
            case ("logs", [var number, "-f"]):
                await CopyLogAsync(Find(number), follows: true).ConfigureAwait(false);
                break;
            default:
                string line = string.Join(' ', [command, .. args]);
                throw new ChronikStartException($"local {line}: see chronik local --help") { IsUnknownCommand = true };
        }
    }

    private async Task UpAsync(string[] args)
    {
        int count = 3;
        if (args is [var number, ..] && int.TryParse(number, NumberStyles.None, CultureInfo.InvariantCulture, out int told) && told > 0)
            (count, args) = (told, args[1..]);
        if (args is ["--", ..]) args = args[1..];
        _cluster.Prepare(count, args);
        LocalNode[] nodes = [.. Enumerable.Range(1, count).Select(_cluster.Node)];
        LocalNode[] started = [.. nodes.Where(node => node.Process is null)];
        foreach (LocalNode node in started) node.Start();
        foreach (LocalNode node in started) await AwaitAsync(node).ConfigureAwait(false);
        await SayAsync($"bootstrap: {string.Join(',', nodes.Select(node => node.Kafka))}").ConfigureAwait(false);
    }

    private async Task AwaitAsync(LocalNode node)
    {
        await node.WaitAsync().ConfigureAwait(false);
        await SayAsync($"node {node.Id} serves: {node.Addresses}").ConfigureAwait(false);
    }

    private async Task CopyLogAsync(LocalNode node, bool follows)
    {
        using FileStream log = new(node.Log, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete);
        using StreamReader reader = new(log);
        do
        {
            await _output.WriteAsync(await reader.ReadToEndAsync().ConfigureAwait(false)).ConfigureAwait(false);
            if (follows) await Task.Delay(Pause).ConfigureAwait(false); // The loop ends with Ctrl-C.
        }
        while (follows);
    }

    private LocalNode Find(string number) =>
        int.TryParse(number, NumberStyles.None, CultureInfo.InvariantCulture, out int id) && _cluster.Node(id) is { Exists: true } node
            ? node
            : throw new ChronikStartException($"there is no node {number} in {_cluster.Folder}");

    private Task SayAsync(string line) => _output.WriteLineAsync(line);
}
