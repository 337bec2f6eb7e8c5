using Chronik.Metadata;
using Chronik.Model;
using Chronik.Raft;
using Chronik.Simulation.Store;
using Xunit;

namespace Chronik.Simulation.Scenarios;

/// <summary>A cluster for one specific situation. Faults come only from the test, and all checks run.</summary>
internal sealed class Scenario : IDisposable
{
    /// <summary>The group of the first partition; 0 is the metadata group.</summary>
    public const int Partition = 1;

    private const long Bound = 30_000_000;

    public Scenario(Parameters parameters, Plant? plant = null, LostCluster? former = null)
    {
        Sim = new Simulation(parameters, plant, former: former);
        Sim.Start();
    }

    public Scenario(ulong seed, int nodes = 3)
        : this(Parameters.Calm(seed, nodes))
    {
    }

    public Simulation Sim { get; }

    public IReadOnlyList<Node> Nodes => Sim.Nodes;

    public static void Each(int seeds, Action<ulong> run)
    {
        for (ulong seed = 1; seed <= (ulong)seeds; seed++)
        {
            try
            {
                run(seed);
            }
            catch (Exception failure)
            {
                throw new SimulationFailure($"seed {seed}: {failure.Message}", failure);
            }
        }
    }

    /// <summary>Runs complete random seeds; all must pass.</summary>
    public static void Seeds(int seeds, Func<Parameters, Parameters> change)
    {
        for (ulong seed = 1; seed <= (ulong)seeds; seed++)
        {
            Outcome outcome = Runner.Run(change(RandomRun.Draw(seed)));
            Assert.True(outcome.Failure is null, outcome.Describe(seed));
        }
    }

    /// <summary>Runs seeds of a kind; all must pass.</summary>
    public static void Seeds(RunKind kind, int seeds, ulong first = 1)
    {
        for (ulong seed = first; seed < first + (ulong)seeds; seed++)
        {
            Outcome outcome = kind.Run(seed, null, null);
            Assert.True(outcome.Failure is null, outcome.Describe(seed));
        }
    }

    public void Dispose() => Sim.Close();

    public ReplicaHost Replica(int node, int group = Partition) => Nodes[node].Replicas[group]!;

    /// <summary>Waits for a leader that is not one of the given nodes.</summary>
    public ReplicaHost AwaitLeader(int group = Partition, params int[] without)
    {
        Until(() => Leader() is not null, "a leader");
        return Leader()!;

        ReplicaHost? Leader() => Sim.Leader(group) is { } found && !without.Contains(found.Node.Id) ? found : null;
    }

    /// <summary>Writes records one after the other, each acknowledged before the next.</summary>
    public void Produce(int batches, int group = Partition, int valueBytes = 100)
    {
        for (int i = 0; i < batches; i++)
        {
            long before = Sim.Groups[group].Check.Acknowledged;
            ClientAppend? sent = null;
            Until(
                () =>
                {
                    bool isOver = sent is null or { Error: not (null or KafkaError.None) };
                    if (isOver && Sim.Leader(group) is { } leader) leader.Node.Do(() => sent = leader.Produce(1, valueBytes));
                    return Sim.Groups[group].Check.Acknowledged > before;
                },
                "an acknowledgement");
        }
    }

    /// <summary>Makes a node the leader of a group.</summary>
    public void Lead(int node, int group = Partition)
    {
        while (AwaitLeader(group) is { } leader && leader.Node.Id != node)
        {
            leader.Node.Do(() => leader.TryControl(RaftInput.TransferTo(Id(node))));
            Sim.RunFor(1_000_000);
        }
    }

    /// <summary>The metadata on its leader.</summary>
    public MetadataImage Image() => AwaitLeader(0).Metadata!.Image;

    public PartitionImage Placement(int group = Partition)
    {
        Until(() => Image().Find(Sim.Groups[group].Id) is not null, "a partition");
        return Image().Find(Sim.Groups[group].Id)!;
    }

    /// <summary>Repeats a command to the controller until the metadata shows its result.</summary>
    public void Ask(MetadataCommand command, Func<MetadataImage, bool> isDone, long within = Bound)
    {
        long next = 0;
        Until(
            () =>
            {
                if (Sim.Leader(0) is not { } leader) return false;
                if (Sim.Now >= next)
                {
                    next = Sim.Now + 500_000;
                    leader.Node.Do(() => leader.Commands.Submit(command));
                }

                return isDone(leader.Metadata!.Image);
            },
            command.GetType().Name,
            within);
    }

    /// <summary>Stops a node after it has transferred its leaderships.</summary>
    public void Stop(int node)
    {
        bool hasStopped = false;
        Nodes[node].Stop.Begin(() =>
        {
            Nodes[node].Crash(CrashKind.Kill);
            hasStopped = true;
        });
        Until(() => hasStopped, "end");
    }

    /// <summary>Writes to a node, leader or not.</summary>
    public void ProduceAt(int node, int batches, int group = Partition) =>
        Nodes[node].Do(() =>
        {
            for (int i = 0; i < batches; i++) Replica(node, group).Produce(1, 100);
        });

    public void Until(Func<bool> condition, string what, long within = Bound) =>
        Assert.True(Sim.RunUntil(condition, within), $"no {what} within {within / 1e6} s of virtual time");

    public void Isolate(int node)
    {
        for (int other = 0; other < Nodes.Count; other++)
        {
            if (other == node) continue;
            Sim.Network.Cut(node, other);
            Sim.Network.Cut(other, node);
        }
    }

    /// <summary>Ends all faults, then runs the final checks.</summary>
    public void Finish()
    {
        Sim.Heal();
        Sim.Recovery.RequireProgress("at the end");
        Sim.Recovery.Finish();
    }

    public int Other(params int[] not) => Nodes.First(node => !not.Contains(node.Id)).Id;

    public NodeId Id(int node) => Nodes[node].Self;
}
