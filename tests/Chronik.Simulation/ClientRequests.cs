using Chronik.Replication;

namespace Chronik.Simulation;

/// <summary>How a simulated client reaches a replica.</summary>
internal static class ClientRequests
{
    /// <summary>Reaches a node that leads, or still believes so, after a delay.</summary>
    public static void AtLeader(this Simulation sim, int group, SimRandom random, Action<ReplicaHost> request) =>
        sim.After(random.Logarithmic(100, 50_000), () =>
        {
            ReplicaHost[] leaders = [.. sim.Nodes.Select(node => node.Replicas[group]).OfType<ReplicaHost>().Where(one => one.IsLeading)];
            if (leaders.Length == 0 || random.Pick(leaders) is not { IsHanging: false } leader) return;
            leader.Node.Do(() =>
            {
                if (!leader.HasEnded) request(leader);
            });
        });

    /// <summary>Goes on once a read at this replica is linearizable.</summary>
    public static void Confirm(this ReplicaHost host, Action confirmed)
    {
        if (!host.HasEnded) host.Reads.Add(new Confirmation(confirmed));
    }

    private sealed class Confirmation(Action confirmed) : IReadSink
    {
        public void Confirmed(bool isCurrent)
        {
            if (isCurrent) confirmed();
        }
    }
}
