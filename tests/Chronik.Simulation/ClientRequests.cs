namespace Chronik.Simulation;

/// <summary>How a simulated client reaches a replica, and when.</summary>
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

    /// <summary>Runs an action at random times until it is stopped; never if the mean interval is 0.</summary>
    public static void Repeat(this Simulation sim, SimRandom random, long mean, Func<bool> isStopped, Action action)
    {
        if (mean > 0) sim.After(random.Exponential(mean), Again);

        void Again()
        {
            if (isStopped()) return;
            sim.After(random.Exponential(mean), Again);
            action();
        }
    }

    /// <summary>Repeats a request each second until it has succeeded. A stall fails the run.</summary>
    public static void Retry(this Simulation sim, Action request, Func<bool> isDone, string what)
    {
        for (long end = sim.Now + sim.Parameters.ProgressWithin; !isDone(); sim.RunUntil(isDone, 1_000_000))
        {
            if (sim.Now > end) throw new SimulationFailure($"{what} does not succeed after all faults have stopped");
            request();
        }
    }
}
