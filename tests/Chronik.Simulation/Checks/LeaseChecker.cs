namespace Chronik.Simulation.Checks;

/// <summary>Checks that no lease outlasts the next election, and that a sleeping leader which reaches a majority has one.</summary>
internal sealed class LeaseChecker(Simulation sim)
{
    private const long LongestWithout = 2_000_000;

    private readonly long[] _voidUntil = new long[sim.Parameters.Nodes];
    private readonly long[,] _fineAt = new long[sim.Parameters.Nodes, sim.Topics.GroupsMax];

    /// <summary>
    /// Another node believes that this node's process has ended. Leases promise nothing then (docs/reference/guarantees.md).
    /// </summary>
    public void Void(Node node) => _voidUntil[node.Id] = sim.Now + (2 * node.TimeoutFactor * sim.Parameters.LeaseMicros);

    public bool IsVoid(Node node) => sim.Now < _voidUntil[node.Id];

    public void Elected(ReplicaHost leader)
    {
        foreach (Node node in sim.Nodes)
        {
            if (node.Replicas[leader.Index] is not { IsLeading: true } former || former.Core.Term >= leader.Core.Term) continue;
            if (IsVoid(node) || !former.Replica.Lease.IsValid) continue;
            throw new SimulationFailure(
                $"group {leader.Check.Name}: node {leader.Node.Id} is elected in term {leader.Core.Term}, "
                + $"while node {node.Id} has a lease in term {former.Core.Term}");
        }
    }

    /// <summary>Asks like a client whose requests do not reach the replica without a lease, such as those for a coordinator.</summary>
    public void Ask(ReplicaHost host)
    {
        ref long fineAt = ref _fineAt[host.Node.Id, host.Index];
        bool isRefused = host is { IsLeading: true, IsHanging: false, Core.IsAsleep: true, IsShownAsLeader: false };
        if (!isRefused || host.Group.IsDeleted || !ReachesMajority(host) || AwaitsSilentVoter(host)) fineAt = sim.Now;
        if (sim.Now - fineAt < LongestWithout) return;
        throw new SimulationFailure(
            $"group {host.Check.Name}: node {host.Node.Id} leads and reaches a majority, but has slept without a lease "
            + $"for {LongestWithout / 1_000_000} s");
    }

    /// <summary>A node did not ask for a while, because it stood still.</summary>
    public void Excuse(Node node)
    {
        for (int group = 0; group < sim.Groups.Count; group++) _fineAt[node.Id, group] = sim.Now;
    }

    /// <summary>Late pings wake no leader. After a pause, the failure detector waits for them for up to 10 election timeouts.</summary>
    private static bool AwaitsSilentVoter(ReplicaHost host) => host.Core.Membership.Voters.Any(
        voter => host.Core.HasAgreedToSleep(voter) && host.Node.Contacts.IsAlive(voter) && !host.Node.Contacts.Answers(voter));

    private bool ReachesMajority(ReplicaHost host)
    {
        int leader = host.Node.Id;
        int reached = host.Core.Membership.Voters.Count(voter => sim.Nodes[voter.Value] is { IsUp: true, IsPaused: false }
            && !sim.Network.IsCut(leader, voter.Value) && !sim.Network.IsCut(voter.Value, leader));
        return reached > host.Core.Membership.Voters.Length / 2;
    }
}
