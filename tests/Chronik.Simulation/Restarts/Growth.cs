using System.Collections.Immutable;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Replication;
using Chronik.Simulation.World;

namespace Chronik.Simulation.Restarts;

/// <summary>
/// A cluster that begins with one node. The others are added at any time, and the production rules give them votes and replicas.
/// </summary>
internal sealed class Growth(Simulation sim, SimRandom random)
{
    private const long CheckMicros = 300_000;

    private int _added = 1;
    private bool _isFinished;

    public bool IsAdded(Node node) => node.Id < _added;

    public void Begin()
    {
        for (int i = 1; i < sim.Nodes.Count; i++) sim.After(random.Between(0, sim.Parameters.Duration), AddNode);
        Control();
    }

    /// <summary>The first topics have no chosen factor, so they must grow without a command.</summary>
    public void Finish()
    {
        while (_added < sim.Nodes.Count) AddNode();
        Await(
            "the topics do not get their replicas",
            image => image.Topics.Values.Where(topic => HasReplicas(topic.Name)).All(IsSafe) && HasAllMembers(image),
            _ => null);
        _isFinished = true;
    }

    /// <summary>Comes after the workloads' checks, because it deletes their topics that exist only in the metadata.</summary>
    public void RestartInTurn()
    {
        Await("topics without replicas are not deleted", image => image.Topics.Keys.All(HasReplicas), DeleteTopicsWithoutReplicas);
        new RollingRestart(sim, random).Run();
        sim.Recovery.RequireProgress("after a rolling restart");
        sim.Recovery.CompareReplicas();
        sim.Used.Add(Feature.Growth);
    }

    private static bool IsSafe(TopicImage topic) =>
        topic.Partitions.All(partition => partition is { IsMoving: false, Replicas.Length: ReplicationFactors.Safe });

    private bool HasAllMembers(MetadataImage image) =>
        image.Brokers.Count == sim.Nodes.Count && sim.Leader(0)!.View is { AreReplicasSettled: true, Replicas.Count: 3 }
        && sim.Leader(0)!.Core.Membership.Learners.Length == sim.Nodes.Count - 3;

    private bool HasReplicas(string topic) => sim.Topics.Of(topic).Count > 0;

    private DeleteTopics DeleteTopicsWithoutReplicas(MetadataImage image) =>
        new([.. image.Topics.Keys.Where(name => !HasReplicas(name)).Order(StringComparer.Ordinal).Select(TopicReference.ByName)]);

    private void AddNode()
    {
        if (_added < sim.Nodes.Count) sim.Nodes[_added++].Start();
    }

    /// <summary>The checks of the controller's actor and of the balancer's.</summary>
    private void Control()
    {
        if (_isFinished) return;
        sim.After(CheckMicros, Control);
        if (sim.Leader(0) is not { IsHanging: false, Node.IsPaused: false } controller) return;
        controller.Node.Do(() =>
        {
            MetadataImage image = controller.Metadata!.Image;
            ImmutableArray<NodeId> voters =
                MetadataVoters.Choose(image, [.. controller.View.Replicas], formedOf: 1, controller.Node.Contacts.IsAlive);
            TargetMembers members = new(voters, [.. sim.Nodes.Where(IsAdded).Select(node => node.Self).Except(voters)]);
            controller.Input(() => controller.Replica.SetTargetMembers(members));
            if (controller.Commands.IsIdle) controller.Commands.Balance();
        });
    }

    /// <summary>Repeats a command until the controller's metadata are as wanted, and no other command waits.</summary>
    private void Await(string failure, Func<MetadataImage, bool> isDone, Func<MetadataImage, MetadataCommand?> command)
    {
        for (long end = sim.Now + sim.Parameters.ProgressWithin; sim.Now < end; sim.RunFor(CheckMicros))
        {
            if (sim.Leader(0) is not { Commands.IsIdle: true, Metadata.Image: var image } controller) continue;
            if (isDone(image)) return;
            if (command(image) is { } next) controller.Node.Do(() => controller.Commands.Submit(next));
        }

        throw new SimulationFailure(failure);
    }
}
