using System.Collections.Immutable;
using Chronik.Model;
using Chronik.Raft;
using Chronik.Replication;
using Chronik.Simulation.World;

namespace Chronik.Simulation.Checks;

/// <summary>
/// Heals a majority of the nodes, and keeps the others ill. Every partition, transaction, group and queue that has a majority on the
/// healthy nodes must then go on. Healing all nodes first would hide a leader that is alive and useless. TigerBeetle calls this its
/// liveness mode.
/// </summary>
internal sealed class LivenessChecker(Simulation sim, SimRandom random)
{
    private const long LookMicros = 200_000;
    private const long RestMicros = 3_000_000; // Long enough for idle groups to fall asleep.

    private readonly List<Illness> _illnesses = [];

    public void Run()
    {
        if (sim.Former is not null || sim.Parameters.VotingNodes < 3) return; // A restore refuses clients until it has ended.
        sim.JudgesFitness = true;
        sim.Clients.Stop();
        Node[] ill = ChooseMinority();
        sim.Network.RestoreAll();
        (sim.Network.Loss, sim.Network.Duplication) = (0, 0);
        foreach (Node node in sim.Nodes.Except(ill)) sim.Heal(node);
        if (random.Chance(0.5)) sim.RunFor(RestMicros);
        foreach (Node node in ill) _illnesses.Add(new Illness(sim, node, random.Pick(Enum.GetValues<IllnessKind>()), random.Fork()));
        if (sim.Trace.IsOn) sim.Trace.Line(sim.Now, $"from now on, {string.Join(", ", _illnesses)}");
        Pass(LookMicros);

        RequirePartitions();

        // An operator's settings may stop a workload on purpose.
        ProgressGoal[] goals = sim.Operator is null ? [.. sim.Workloads.Select(one => one.WatchProgress()).OfType<ProgressGoal>()] : [];

        // A move that was under way may still take a group's majority away.
        foreach (ProgressGoal goal in goals)
            Require(() => !goal.Needs.All(GoesOn) || goal.IsReached(), () => $"it never happens that {goal.Work}");
        sim.Heal();
    }

    /// <summary>The first node usually leads something.</summary>
    private Node[] ChooseMinority()
    {
        Node? leader = sim.Leader(random.Pick(sim.Topics.Living).Index)?.Node;
        IEnumerable<Node> nodes = random.Shuffled(sim.Nodes.Count).Select(id => sim.Nodes[id]).OrderBy(node => node != leader);
        return [.. nodes.Take((int)random.Between(1, (sim.Parameters.VotingNodes - 1) / 2))];
    }

    private void RequirePartitions()
    {
        Dictionary<Group, long> waiting = sim.Topics.Living.Where(GoesOn).ToDictionary(group => group, group => group.Check.Acknowledged);
        if (waiting.Count > 0) sim.Used.Add(Feature.LastingIllness);
        Require(HaveAllGoneOn, DescribeFirst);

        bool HaveAllGoneOn()
        {
            foreach ((Group group, long before) in waiting)
            {
                if (!GoesOn(group) || (group.Check.Acknowledged > before && IsWellLed(group))) waiting.Remove(group);
                else if (sim.Leader(group.Index) is { IsHanging: false, Node.IsPaused: false }) sim.Clients.Probe(group.Index);
            }

            return waiting.Count == 0;
        }

        string DescribeFirst()
        {
            Group group = waiting.Keys.First();
            return $"group {group.Check.Name} takes no write at a healthy leader "
                + $"({sim.Leader(group.Index)?.LastRefusal} {sim.Recovery.Describe(group.Index)})";
        }
    }

    private void Require(Func<bool> isDone, Func<string> failure)
    {
        for (long end = sim.Now + sim.Parameters.ProgressWithin; !isDone(); Pass(LookMicros))
            if (sim.Now > end) throw new SimulationFailure($"while {string.Join(", ", _illnesses)}, {failure()}");
    }

    private void Pass(long micros)
    {
        foreach (Illness illness in _illnesses) illness.Apply();
        sim.RunFor(micros);
    }

    private bool IsWellLed(Group group) => sim.Leader(group.Index) is { } leader
        && !_illnesses.Exists(illness => illness.Node == leader.Node && illness.Kind != IllnessKind.BrokenLinks);

    /// <summary>True if the healthy nodes are enough for a write, in each membership that any node knows.</summary>
    private bool GoesOn(Group group)
    {
        ReplicaHost[] replicas = [.. sim.Nodes.Select(node => node.Replicas[group.Index]).OfType<ReplicaHost>()];
        if (group.IsDeleted || replicas.Length == 0 || group.FirstConfig.ImportSource is not null) return false;
        int minInSync = replicas.Max(replica => replica.View.Config.MinInsyncReplicas);
        Membership[] known =
            [.. sim.Nodes.Select(node => node.MembersOf(group.Index)).OfType<Membership>().Where(one => !one.Voters.IsEmpty)];
        if (!group.IsMetadata && !known.All(members => CanGetSettings(group, members))) return false;
        return known.Length > 0 && known.All(members => AreEnough(members.Voters) && (!members.IsJoint || AreEnough(members.Outgoing)));

        bool AreEnough(ImmutableArray<NodeId> voters) => voters.Count(voter => IsHealthy(sim.Nodes[voter.Value], group))
            >= Math.Clamp(minInSync, (voters.Length / 2) + 1, voters.Length);
    }

    /// <summary>A restarted node needs a controller for that. One healthy voter that has the settings must be enough.</summary>
    private bool CanGetSettings(Group group, Membership members) => GoesOn(sim.Groups[0]) || sim.Nodes.Any(node =>
        members.Voters.Contains(node.Self) && IsHealthy(node, group)
        && !ReferenceEquals(node.Replicas[group.Index]!.View.Config, GroupContext.UntilConfigured));

    private bool IsHealthy(Node node, Group group) => !_illnesses.Exists(illness => illness.Node == node)
        && node.Replicas[group.Index] is not null && !node.Hosted.IsRecovering(group.Index) && !node.Disk.IsSuspect;
}
