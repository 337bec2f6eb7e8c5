using System.Globalization;
using Chronik.Client;
using Chronik.Model;

namespace Chronik.WebConsole;

/// <summary>
/// Connects the API to the brokers as its caller. So each broker checks permissions, counts quotas and writes its audit log as it does on a
/// Kafka port. This node is reached without a socket, other nodes through the connections between nodes.
/// </summary>
internal sealed class ConsoleConnector(ConsoleHost host, Security.Client caller) : IDialer
{
    public const string ClientId = "chronik-console";

    private const string Prefix = "node ";

    public IEnumerable<string> First => [$"{Prefix}{host.Node.Id}"];

    public string AdviceForFirst => "The node may be stopping.";

    public string AdviceForNamed => "`chronik cluster status` shows which nodes are missing.";

    public string AddressOf(int id, string name, int port) => $"{Prefix}{id}";

    public Task<ClientConnection> OpenAsync(string address, TimeSpan timeout, CancellationToken stop)
    {
        NodeId id = new(int.Parse(address.AsSpan(Prefix.Length), CultureInfo.InvariantCulture));
        if (id == host.Node.Id)
        {
            (Stream requests, Stream answers) = host.Connect(caller);
            return Task.FromResult(new ClientConnection(address, ClientId, requests, answers, timeout, stop));
        }

        TunnelStream tunnel = new(host.Node, id, caller, timeout);
        return Task.FromResult(new ClientConnection(address, ClientId, tunnel, tunnel, timeout, stop));
    }
}
