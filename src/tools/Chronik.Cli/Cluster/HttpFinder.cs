using Chronik.Admin;
using Chronik.Client;

namespace Chronik.Cli;

/// <summary>Finds the HTTP port of a cluster that is named by its brokers.</summary>
internal static class HttpFinder
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(15);

    /// <summary>Connects to the HTTP port of the first broker that answers.</summary>
    /// <exception cref="ClientException">The broker is not Chronik's, or its HTTP port cannot be used.</exception>
    /// <exception cref="ConnectionLostException">No broker answers.</exception>
    public static async Task<ClusterClient> OpenAsync(IDialer dialer, ClientSecurity? security, CancellationToken stop)
    {
        using KafkaCluster cluster = new(dialer, Timeout, stop);
        ClientConnection broker = await cluster.AnyBrokerAsync();
        if (!await ClusterLevel.IsChronikAsync(broker))
            throw new CommandException($"this command needs Chronik, but {broker.Address} is another kind of Kafka broker");
        Uri listener = await HttpPortQuestion.AskAsync(broker)
            ?? throw new CommandException($"{broker.Address} does not tell its HTTP port; name it with --http HOST:PORT");
        string? id = (await cluster.MetadataAsync([])).ClusterId;
        string address = AddressOf(listener, broker);
        ClusterClient client = new(address, security);
        try
        {
            // Behind a proxy or in a container, this port of the host may belong to another cluster.
            if ((await client.StatusAsync(stop)).ClusterId == id) return client;
            throw new CommandException($"{address} belongs to another cluster than {broker.Address}; name the right one with --http");
        }
        catch (ClientException e)
        {
            client.Dispose();
            if (e is not NodeSilentException) throw;
            throw new CommandException(
                $"{e.Message}. The broker at {broker.Address} has chronik.http = {listener.Authority}. "
                + "Run the command where that is reachable, or name another address with --http.");
        }
    }

    /// <summary>The host is the one that the user has named, never one from an answer: the request carries the password.</summary>
    public static string AddressOf(Uri listener, ClientConnection broker) =>
        $"{listener.Scheme}://{HostOf(broker.Address)}:{listener.Port}";

    // Addresses in Kafka's settings begin with a protocol.
    private static string HostOf(string broker) => Uri.TryCreate($"kafka://{broker.Split("://")[^1]}", UriKind.Absolute, out Uri? uri)
        ? uri.Host
        : throw new CommandException($"{broker}: write a broker as HOST:PORT, and an IPv6 address in [ ]", ExitCodes.Usage);
}
