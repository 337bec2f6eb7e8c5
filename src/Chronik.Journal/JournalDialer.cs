using Chronik.Client;
using Chronik.Hosting;

namespace Chronik.Journal;

/// <summary>Says that a client has recovered from a failure by taking its metadata from the broker at this address.</summary>
internal sealed class Failover(string address)
{
    public string Address => address;
}

/// <summary>Tells all clients of a journal about a failover, so that only the first one waits for a lost leader. Thread-safe.</summary>
/// <param name="findCluster">A plugin may be created before its actor system has a cluster.</param>
internal sealed class JournalDialer(Func<IActorCluster> findCluster) : IDialer
{
    public Failover? LastFailover { get; set; }

    public ClientHealth Health => Cluster.Health;

    public bool IsStopping => Cluster.IsStopping;

    /// <summary>The bootstrap addresses, beginning with the broker of the last failover.</summary>
    public IEnumerable<string> First => LastFailover is { } last ? Cluster.Dialer.First.Prepend(last.Address) : Cluster.Dialer.First;

    public string AdviceForFirst => Cluster.Dialer.AdviceForFirst;

    public string AdviceForNamed => Cluster.Dialer.AdviceForNamed;

    private IActorCluster Cluster => field ??= findCluster();

    public string AddressOf(int id, string host, int port) => Cluster.Dialer.AddressOf(id, host, port);

    public Task<ClientConnection> OpenAsync(string address, TimeSpan timeout, CancellationToken stop) =>
        Cluster.Dialer.OpenAsync(address, timeout, stop);
}
