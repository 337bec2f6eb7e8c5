using Chronik.Metadata;
using Chronik.Simulation.Services;

namespace Chronik.Simulation.Restarts;

/// <summary>
/// Restarts each node, often while another one has a fault. Whenever the cluster says that a node may stop, its partitions must take writes
/// without it, although the fault lasts. Without a fault, the cluster must say so soon, unless a topic is at risk.
/// </summary>
internal sealed class RollingRestart(Simulation sim, SimRandom random)
{
    private const long RetryMicros = 200_000;
    private const long AnswerMicros = 10_000_000;

    public void Run()
    {
        foreach (int id in random.Shuffled(sim.Nodes.Count))
        {
            Node node = sim.Nodes[id];
            AwaitPermission(node);
            Disturb([.. random.Shuffled(sim.Nodes.Count).Where(other => other != id).Select(other => sim.Nodes[other])]);
            StopIfAllowed(node, asked: Anyone());
            long[] ends = [.. sim.Groups.Select(group => sim.Leader(group.Index)?.View.HighWatermark.Value ?? 0)];
            bool wasDown = !node.IsUp;
            sim.Heal();
            if (wasDown) AwaitCatchUp(node, ends);
        }
    }

    /// <summary>Returns the cluster's answer.</summary>
    public StopAnswer? StopIfAllowed(Node node, Node asked)
    {
        StopAnswer? answer = Ask(asked, node);
        if (answer is { Ok: true }) Stop(node);
        return answer;
    }

    private void AwaitPermission(Node node)
    {
        StopAnswer? answer = null;
        for (long end = sim.Now + sim.Parameters.ProgressWithin; sim.Now < end; sim.RunFor(RetryMicros))
        {
            answer = Ask(Anyone(), node);
            bool isSettled = answer is { Ok: true } || (answer is { Obstacles.Count: > 0 } && answer.Obstacles.All(IsAtRisk));
            if (isSettled) return;
        }

        throw new SimulationFailure($"without any fault, {answer?.Message}: {string.Join("; ", answer?.Obstacles ?? [])}");

        bool IsAtRisk(StopObstacle obstacle) => obstacle.Cure is not null && sim.Parameters.MinInsyncReplicas >= ReplicationFactors.Safe;
    }

    private void Disturb(Node[] others)
    {
        switch (random.Next(5))
        {
            case 0:
                others[0].Crash(CrashKind.Kill);
                break;
            case 1:
                FallBehind(others[0]);
                break;
            case 2:
                sim.Network.Cut(others[0].Id, others[1].Id);
                if (random.Chance(0.5)) sim.Network.Cut(others[1].Id, others[0].Id);
                sim.RunUntil(() => others[0].Contacts.HasLost(others[1].Id) || others[1].Contacts.HasLost(others[0].Id), AnswerMicros);
                break;
            case 3 when sim.Faults.MayDamage(others[0]):
                others[0].Wipe("another disk was put in");
                others[0].Contacts.SendEnds(); // No process restarts without the end of its connections.
                others[0].Start();
                sim.Clients.Probe(0); // In production its registration wakes the metadata. Here it finds no controller before that.
                break;
        }
    }

    /// <summary>The node answers, and its replicas still count as in sync, but one of them lacks a record.</summary>
    private void FallBehind(Node node)
    {
        List<ReplicaHost> followers = [.. node.Replicas.Skip(1).OfType<ReplicaHost>().Where(replica => !replica.IsLeading)];
        if (followers.Count == 0 || sim.Parameters.MinInsyncReplicas >= ReplicationFactors.Safe) return;
        ReplicaHost follower = random.Pick(followers);

        // The permission says nothing about the replicas of the node that may stop. One of them may still be filled after a lost disk.
        if (sim.Nodes.Any(other => other.Replicas[follower.Group.Index] is { Core.IsRecovering: true })) return;
        follower.Hang();
        RequireWrite(follower.Group, "while a follower hangs");
    }

    private void Stop(Node node)
    {
        List<Group> groups = [.. sim.Topics.Living.Where(group => node.MembersOf(group.Index)?.IsVoter(node.Self) == true)];
        node.Stop.Begin(() => node.Crash(CrashKind.Kill));
        if (random.Chance(0.3)) node.Crash(CrashKind.Kill);
        sim.RunUntil(() => !node.IsUp, AnswerMicros);
        foreach (Group group in groups) RequireWrite(group, $"after the cluster has said that node {node.Id} may stop");
    }

    /// <summary>The high watermark moves only if a majority has the record. The metadata's commands work the same way.</summary>
    private void RequireWrite(Group group, string when)
    {
        long? before = null;
        for (long end = sim.Now + sim.Parameters.ProgressWithin; sim.Now < end; sim.RunFor(RetryMicros))
        {
            if (sim.Leader(group.Index) is not { IsHanging: false } leader) continue;
            before ??= leader.View.LogEndOffset.Value;
            if (leader.View.HighWatermark.Value > before) return;
            sim.Clients.Probe(group.Index);
        }

        throw new SimulationFailure($"group {group.Check.Name} takes no write {when}: {sim.Leader(group.Index)?.LastRefusal}");
    }

    /// <param name="ends">The high watermark of each group before the node's start.</param>
    private void AwaitCatchUp(Node node, long[] ends)
    {
        string? whyNot = "it does not answer";
        for (long end = sim.Now + sim.Parameters.ProgressWithin; whyNot is not null; sim.RunFor(whyNot is null ? 0 : RetryMicros))
        {
            if (sim.Now > end) throw new SimulationFailure($"node {node.Id} does not catch up: {whyNot}");
            if (node.Services!.Context.Metadata.IsLoaded) whyNot = Call(node, services => services.CatchUp.WhyNotAsync(), whyNot);
        }

        foreach (ReplicaHost replica in node.Replicas.OfType<ReplicaHost>())
        {
            if (replica.View.HighWatermark.Value >= ends[replica.Index]) continue;
            throw new SimulationFailure($"node {node.Id} says that it has caught up, but lacks records of {replica.Check.Name}");
        }
    }

    private Node Anyone() => random.Pick([.. sim.Nodes.Where(node => node.IsUp)]);

    private StopAnswer? Ask(Node asked, Node stopping) =>
        Call(asked, services => services.StopCheck.RunAsync(stopping.Self), withoutAnswer: null);

    private T Call<T>(Node node, Func<NodeServices, Task<T>> call, T withoutAnswer)
    {
        Task<T>? answer = null;
        NodeServices services = node.Services!;
        services.Tasks.Run(() => answer = call(services));
        return sim.RunUntil(() => answer is { IsCompleted: true }, AnswerMicros) ? answer!.Result : withoutAnswer;
    }
}
