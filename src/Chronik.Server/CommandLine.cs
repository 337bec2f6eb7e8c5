using System.Net.Sockets;
using Chronik.Cli;
using Chronik.Client;
using Chronik.Server.Configuration;
using Chronik.Server.Endpoints;
using Chronik.Server.Hosting;
using Chronik.Storage;

namespace Chronik.Server;

/// <summary>Turns the options of the broker into its configuration. Each is a short form of a key of reference.conf.</summary>
/// <remarks>The package Chronik.Akka does not contain Chronik.Cli, so no field or signature may name one of its types.</remarks>
internal static class CommandLine
{
    /// <summary>In --set env:NAME, a variable has the key and the value. Every user of a machine can read its command lines.</summary>
    private const string FromVariable = "env:";

    private static readonly Dictionary<string, string> Keys = new(StringComparer.Ordinal)
    {
        ["--data"] = "chronik.data",
        ["--advertise"] = "chronik.kafka.advertise",
        ["--http"] = "chronik.http",
        ["--registry"] = "chronik.registry",
        ["--node-id"] = "chronik.node-id",
        ["--rack"] = "chronik.rack",
        ["--datacenter"] = "chronik.datacenter",
        ["--bootstrap-expect"] = "chronik.cluster.bootstrap-expect",
    };

    private static readonly (string Variable, string Key)[] Variables =
    [
        ("CHRONIK_FOLLOWER_READ_POLICY", "chronik.follower-read.policy"),
        ("CHRONIK_FETCH_FROM_FOLLOWERS", "chronik.follower-read.enabled"),
        ("CHRONIK_FETCH_FOLLOWER_MAX_WAIT_MS", "chronik.follower-read.max-wait"),
        ("CHRONIK_READ_INDEX_TIMEOUT", "chronik.follower-read.read-index-timeout"),
        (ClientMetricsReader.EndpointVariable, ClientMetricsReader.EndpointKey),
        (ClientMetricsReader.MetricsEndpointVariable, ClientMetricsReader.EndpointKey),
    ];

    /// <summary>Reads the options of a broker. Returns null if the command line only asks for a text, such as --help.</summary>
    /// <exception cref="ChronikStartException">An option or a value is wrong.</exception>
    public static ChronikOptions? Parse(string[] args, out string text) => Parse(args, Environment.GetEnvironmentVariable, out text);

    public static ChronikOptions? Parse(string[] args, Func<string, string?> environment, out string text)
    {
        text = string.Empty;
        if (args.Contains("--help") || args.Contains("-h"))
        {
            text = ProgramHelp.Text;
            return null;
        }

        if (args.Contains("--version"))
        {
            string? version = typeof(CommandLine).Assembly.GetName().Version?.ToString(3);
            text = args.Contains("--json") ? $$"""{"version":"{{version}}"}""" : $"chronik {version}";
            return null;
        }

        // Loading the parser takes 20 ms, so it runs beside the reading of reference.conf.
        Task<ILookup<string, string>> parsing = Task.Run(() => ValuesOf([.. args.Where(arg => arg != BrokerCommand.Check)]));
        ConfigurationLayers layers = new(environment);
        ILookup<string, string> given = parsing.GetAwaiter().GetResult();
        foreach (string file in given["--config"]) layers.AddFile(file);
        AddEnvironment(layers, environment);
        AddOptions(layers, given);
        ChronikOptions options = new OptionsReader(layers).Read();
        if (!args.Contains(BrokerCommand.Check)) return options;
        text = Summary(options, given["--config"].Select(file => UserPath.Full(file)));
        if (layers.MissingFiles.Count > 0) text += $"; there is no {string.Join(", no ", layers.MissingFiles)}, which it includes";
        text = string.Join(Environment.NewLine, [text, .. options.Warnings.Select(line => $"warning: {line}")]);
        if (SuperUsers.WhyNoneEver(options, new HostParts()) is { } lockedOut)
            text += $"{Environment.NewLine}warning: the start would fail: {lockedOut}";
        try
        {
            if (File.Exists(options.AdminPasswordFile)) FirstAdmin.Credentials(options.AdminPasswordFile);
        }
        catch (IOException e)
        {
            text += $"{Environment.NewLine}warning: a new cluster would not start: {e.Message}";
        }

        NodeEndpoints endpoints = new(options);
        endpoints.RequireProtected();
        text = string.Join(Environment.NewLine, [text, .. endpoints.Table, .. endpoints.Warnings.Select(line => $"warning: {line}")]);
        return null;
    }

    /// <summary>Advice on a failed start, to add to the message; empty if the message is enough.</summary>
    public static string AdviceFor(ChronikStartException failure) => failure.InnerException switch
    {
        SocketException { SocketErrorCode: SocketError.AddressAlreadyInUse } =>
            ". Stop the program that listens there, or name another address with --kafka, --http, --registry or --akka.",
        StorageException { IsLocked: true } => ". Stop that process, or name another folder with --data.",
        var cause when IsDenied(cause) =>
            $". Start the broker as the owner of the files, or give them to this user"
            + (OperatingSystem.IsWindows() ? "." : $": sudo chown -R {UserName} PATH"),
        _ => string.Empty,
    };

    /// <summary>In a container, the user may have only a number.</summary>
    private static string UserName => Environment.UserName is { Length: > 0 } name ? name : "$(id -u)";

    private static bool IsDenied(Exception? cause) =>
        cause is UnauthorizedAccessException || (cause is not null && IsDenied(cause.InnerException));

    private static string Summary(ChronikOptions options, IEnumerable<string> files)
    {
        string cluster = options.Cluster is { } joined
            ? $", akka {joined.Listener.Text}, seeds [{string.Join(", ", joined.Seeds)}], bootstrap-expect {joined.BootstrapExpect}"
                + (joined.Discovery is { } discovery ? $", discovery {discovery.Name}" : string.Empty)
            : string.Empty;
        string registry = options.Registry is { } port ? $", registry {port.Text}" : string.Empty;
        return $"chronik: the configuration is valid: node {options.NodeId}, kafka {string.Join(',', options.Kafka.Select(l => l.Text))}, "
            + $"http {options.Http.Text}{registry}{cluster}, data {options.Storage.DataDirectory}, "
            + (files.Any() ? $"from {string.Join(" and ", files)}" : "from no file");
    }

    /// <summary>Environment variables override files; the command line overrides both.</summary>
    private static void AddEnvironment(ConfigurationLayers layers, Func<string, string?> environment)
    {
        foreach ((string? variable, string? key) in Variables)
        {
            if (environment(variable)?.Trim() is { Length: > 0 } value)
            {
                bool isMilliseconds = variable.EndsWith("_MS", StringComparison.Ordinal) && value.All(char.IsAsciiDigit);
                layers.AddOption(variable, key, isMilliseconds ? value + " ms" : value);
            }
        }
    }

    private static void AddOptions(ConfigurationLayers layers, ILookup<string, string> given)
    {
        foreach (string argument in given["--set"])
        {
            string pair = argument.StartsWith(FromVariable, StringComparison.Ordinal)
                ? layers.Variable(argument[FromVariable.Length..])
                    ?? throw new ChronikStartException($"--set {argument}: this environment variable is not set")
                : argument;
            int equals = pair.IndexOf('=', StringComparison.Ordinal);
            if (equals <= 0) throw new ChronikStartException($"--set {argument}: must be KEY=VALUE");
            layers.AddOption("--set", pair[..equals].Trim(), pair[(equals + 1)..].Trim());
        }

        foreach ((string option, string key) in Keys)
        {
            foreach (string value in given[option]) layers.AddOption(option, key, value);
        }

        if (given.Contains("--kafka")) layers.AddOption("--kafka", "chronik.kafka.listeners", given["--kafka"]);
        foreach (string address in given["--akka"])
        {
            int colon = address.LastIndexOf(':');
            if (colon <= 0) throw new ChronikStartException($"--akka {address}: must be HOST:PORT");
            layers.AddOption("--akka", ClusterSettings.HostKey, address[..colon]);
            layers.AddOption("--akka", ClusterSettings.PortKey, address[(colon + 1)..]);
        }

        if (given.Contains("--seed"))
            layers.AddOption("--seed", ClusterSettings.SeedsKey, given["--seed"].Select(ClusterSettings.AddressOf));
    }

    private static ILookup<string, string> ValuesOf(string[] args)
    {
        try
        {
            return BrokerCommand.Parse(args, [.. DailyCommands.Names, BrokerCommand.TakeOver]);
        }
        catch (ClientException e)
        {
            throw new ChronikStartException(e.Message) { IsUnknownCommand = e.IsMisuse };
        }
    }
}
