using Chronik.Broker.Transport;
using Chronik.Cli;
using Chronik.Server.Configuration;
using Chronik.Server.Endpoints;

namespace Chronik.Server;

/// <summary><c>chronik topic</c>, <c>chronik cluster</c> and the other commands for running brokers, which are in Chronik.Cli.</summary>
/// <remarks>The package Chronik.Akka does not contain Chronik.Cli, so no field or signature may name one of its types.</remarks>
internal static class DailyCommands
{
    public static readonly string[] Names =
    [
        "topic", "produce", "consume", "group", "user", "acl", "quota", "token", "cluster", "partition", "transaction", "client-metrics",
        "client", "get", "schedule", "dead-letter", "schema", "import", "profile", "completion", LocalCommand.Name,
    ];

    public static bool Has(string word) => Names.Contains(word);

    /// <summary>Runs a command line. Returns the exit code.</summary>
    public static int Run(string[] args)
    {
        if (args[0] == LocalCommand.Name)
        {
            LocalCommand local = new(Console.Out, Console.Error, new ProfileStore(Environment.GetEnvironmentVariable))
            {
                NeedsSecret = NeedsSecret,
            };
            return local.RunAsync(args[1..]).GetAwaiter().GetResult();
        }

        using Terminal terminal = Terminal.OfProcess();
        return CommandTree.RunAsync(args, terminal).GetAwaiter().GetResult();
    }

    /// <summary>True if a node's options protect its Kafka listeners, and say nothing about its port for nodes.</summary>
    private static bool NeedsSecret(string[] options)
    {
        try
        {
            return CommandLine.Parse(options, out _) is { Cluster.TlsMode: PeerTlsMode.Off } node && new NodeEndpoints(node).IsKafkaSecured;
        }
        catch (ChronikStartException)
        {
            return false; // The node reports the mistake.
        }
    }
}
