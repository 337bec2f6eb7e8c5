using System.Globalization;
using Chronik.Broker;
using Chronik.Clients;
using Chronik.Model;
using Chronik.Security;
using Chronik.Server.Hosting;

namespace Chronik.Server.Api;

/// <summary>
/// Connects the API to the brokers as its caller. So each broker checks rights, counts quotas and writes its audit log as it does on a
/// Kafka port. This node is reached without a socket, other nodes through the connections between nodes.
/// </summary>
internal sealed class NodeDialer(ChronikHost host, ChronikNode node, Client caller) : IDialer
{
    public const string ClientId = "chronik-console";

    private const string Prefix = "node ";

    public IEnumerable<string> First => [$"{Prefix}{node.Id}"];

    public string AdviceForFirst => "The node may be stopping.";

    public string AdviceForNamed => "`chronik cluster status` shows which nodes are missing.";

    public string AddressOf(int id, string name, int port) => $"{Prefix}{id}";

    public Task<ClientConnection> OpenAsync(string address, TimeSpan patience, CancellationToken stop)
    {
        NodeId id = new(int.Parse(address.AsSpan(Prefix.Length), CultureInfo.InvariantCulture));
        if (id == node.Id)
        {
            (Stream requests, Stream answers) = InProcessConnection.Open(one => host.ServeAsync(one, caller), host.Ended, ClientId);
            return Task.FromResult(new ClientConnection(address, ClientId, requests, answers, patience, stop));
        }

        RelayStream relay = new(node, id, caller, patience);
        return Task.FromResult(new ClientConnection(address, ClientId, relay, relay, patience, stop));
    }
}
