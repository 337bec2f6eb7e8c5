using System.CommandLine;
using Chronik.Client;

namespace Chronik.Cli;

/// <summary>Says which cluster a command uses if it was given two, and refuses a destructive command that would have to guess.</summary>
/// <param name="security">The command's login and TLS; null for neither.</param>
internal sealed class ClusterChoice(ParseResult parsed, CommonOptions common, Terminal terminal, ClientSecurity? security)
{
    private string? TypedBrokers => common.Use.Read(parsed, common.Brokers);

    private string SourceOfBrokers => TypedBrokers is not null
        ? "-b"
        : common.ProfileOf(parsed)?.ToString() ?? (common.BrokersOf(parsed) is null ? "the default" : CommonOptions.BrokersVariable);

    public static bool ShareAnAddress(string brokers, string others) => Normalize(brokers).Intersect(Normalize(others)).Any();

    /// <param name="http">The value of --http; null without one.</param>
    /// <exception cref="CommandException">The command is destructive, and its file may name another cluster.</exception>
    public async Task CheckAsync(string? http, TimeSpan timeout, CancellationToken stop)
    {
        string brokers = common.BrokersOrDefaultOf(parsed);
        string used = http is null ? $"{brokers} ({SourceOfBrokers})" : $"{http} (--http)";
        foreach (string other in Overruled(http)) terminal.Warn($"using {used}, not {other}");
        if (parsed.GetValue(common.Config) is not { } file || security?.BootstrapServers is not { } servers) return;
        if (http is null && ShareAnAddress(brokers, servers)) return;
        string ofFile = $"{servers} (bootstrap.servers of {file})";
        if ((http ?? TypedBrokers) is not null || !Destructive.Is(parsed))
            terminal.Warn($"using {used}, not {ofFile}");
        else if (await FindIdAsync(servers, timeout, stop) is not { } id || id != await FindIdAsync(brokers, timeout, stop))
            throw Refusal(used, ofFile, "Name one with -b");
    }

    /// <summary>Refuses a destructive command whose HTTP port belongs to another cluster than its brokers.</summary>
    public async Task RequireSameAsync(ClusterClient client, TimeSpan timeout, CancellationToken stop)
    {
        if (!Destructive.Is(parsed)) return;
        string brokers = common.BrokersOrDefaultOf(parsed);
        if (await FindIdAsync(brokers, timeout, stop) is { } id && id != (await client.StatusAsync(stop)).ClusterId)
            throw Refusal(client.Address, $"{brokers} ({SourceOfBrokers})", "Name one with either --http or -b");
    }

    // Does not parse the addresses, because a file may have a placeholder for them.
    private static IEnumerable<string> Normalize(string brokers) => BrokerSocket.Split(brokers.ToUpperInvariant())
        .Select(address => address.Split("://")[^1].Replace("LOCALHOST", "127.0.0.1", StringComparison.Ordinal))
        .Select(address => address.Contains(':') ? address : $"{address}:{BrokerSocket.DefaultPort}");

    private static CommandException Refusal(string one, string other, string advice) =>
        CommandException.Usage($"nothing is changed: {one} and {other} may be different clusters. {advice}");

    /// <summary>An option that loses against another, or a variable against another. Overriding a default is not worth a word.</summary>
    private IEnumerable<string> Overruled(string? http)
    {
        string? typed = TypedBrokers;
        if (http is not null && typed is not null) yield return $"{typed} (-b)";
        if (common.ProfileOf(parsed) is { } profile)
        {
            bool differs = http is null ? typed is not null && !ShareAnAddress(typed, profile.Brokers) : http != profile.Http;
            if (differs) yield return $"the address of {profile}";
        }
        else if ((http ?? typed) is null && terminal.Variables(CommonOptions.ProfileVariable) is { Length: > 0 } name)
        {
            yield return $"profile {name} ({CommonOptions.ProfileVariable})";
        }
    }

    /// <summary>The id of a cluster; null if its brokers do not tell it.</summary>
    private async Task<string?> FindIdAsync(string brokers, TimeSpan timeout, CancellationToken stop)
    {
        try
        {
            // Disposing the dialer would release the keys that the command still needs.
            using KafkaCluster cluster = new(new SocketDialer(brokers, security), timeout, stop);
            return BrokerSocket.AreAddresses(brokers) ? (await cluster.MetadataAsync([])).ClusterId : null;
        }
        catch (Exception e) when (e is ClientException or ConnectionLostException)
        {
            return null;
        }
    }
}
