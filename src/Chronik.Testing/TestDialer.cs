using Chronik.Client;
using Chronik.Server.Hosting;

namespace Chronik.Testing;

/// <summary>Connects to the nodes of a test within the process, which needs no TLS, no login and no permission.</summary>
internal sealed class TestDialer(IReadOnlyList<TestNode> nodes) : IDialer
{
    public const string ClientId = "test";

    /// <exception cref="InvalidOperationException">No node runs. This ends the retries of a call that outlives its test.</exception>
    public IEnumerable<string> First => nodes.Any(node => node.IsRunning)
        ? nodes.Select(node => NameOf(node.Id))
        : throw new InvalidOperationException("No node runs: all are lost, or were disposed of.");

    public string AdviceForFirst => $"{nameof(ChronikCluster.BringBackAsync)} starts a lost node.";

    public string AdviceForNamed => AdviceForFirst;

    public string AddressOf(int id, string host, int port) => NameOf(id);

    public Task<ClientConnection> OpenAsync(string address, TimeSpan timeout, CancellationToken stop)
    {
        if (nodes.Single(node => NameOf(node.Id) == address).RunningHost is not { } host)
            throw new ConnectionLostException(null, $"{address} does not run");
        (Stream requests, Stream answers) = InProcessConnection.Open(host.ServeAsync, host.Ended, ClientId);
        return Task.FromResult(new ClientConnection(address, ClientId, requests, answers, timeout, stop));
    }

    private static string NameOf(int id) => $"node {id}";
}
