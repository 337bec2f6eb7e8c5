using System.Collections.Immutable;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Replication;
using Chronik.Simulation.Members;
using Chronik.Simulation.World;

namespace Chronik.Simulation;

/// <summary>The state of a replica that leads: its in-sync replicas, the reports to the controller, and leadership transfers.</summary>
internal sealed class ReplicaLeadership(ReplicaHost host)
{
    private const long TransferTimeoutMicros = 500_000; // Time limit of a transfer.

    private bool _claims; // True when the term must be recorded.
    private long _transfersUntil;

    /// <summary>The in-sync replicas; none when this replica does not lead.</summary>
    public ImmutableArray<NodeId> InSync { get; private set; } = [];

    /// <summary>The report that a move has ended; null before that.</summary>
    public CompleteReassignment? Completion { get; private set; }

    /// <summary>True when another voter is in contact and not stopping.</summary>
    public bool CanBeLedElsewhere => host.Core.Membership.Voters.Any(
        node => node != host.Node.Self && host.Node.Contacts.IsAlive(node) && !host.Node.Contacts.IsStopping(node));

    /// <summary>The coordinator, while this replica leads its log and has read it.</summary>
    public CoordinatorHost? Coordinator { get; private set; }

    public void Begin(ImmutableArray<NodeId> inSync)
    {
        (InSync, _claims, Completion) = (inSync, false, null);
        if (host.Sim.Trace.IsOn) host.Line("leads");
        if (host.Group.Topic is Topics.GroupLog or Topics.TransactionLog) host.Node.Plan(0, BeginCoordinating);
        if (host.Metadata is null) return;
        host.Node.Metadata.Changed();
        host.Node.Plan(0, host.Commands.DecideNext); // Writes the first records of a cluster.
    }

    public void Change(ImmutableArray<NodeId> inSync)
    {
        InSync = inSync;
        if (host.Sim.Trace.IsOn) host.Line($"in sync: {string.Join(' ', InSync)}");
    }

    public void End()
    {
        (InSync, Completion) = ([], null);
        host.Commands.End();
        Coordinator = null;
        if (host.Sim.Trace.IsOn && !host.HasEnded) host.Line("leads no longer");
    }

    /// <summary>The leader's term must be recorded.</summary>
    public void Claim() => _claims = true;

    /// <summary>The group has its target members.</summary>
    public void Complete(MembersReached reached) =>
        Completion = new CompleteReassignment(host.Id.Topic, host.Id.Partition, reached.Epoch, reached.Voters) { Move = reached.Move };

    /// <summary>The node goes down, or the replica leaves it.</summary>
    public void StopCoordinating() => Coordinator = null;

    /// <summary>The in-sync replicas, if the metadata must be told: they or the term have changed.</summary>
    public PartitionIsr? InSyncNews(MetadataImage image)
    {
        LeaderEpoch epoch = host.Core.Term.ToLeaderEpoch();
        if (image.Find(host.Id) is not { } said || epoch.Value < said.IsrEpoch.Value) return null;
        ImmutableArray<NodeId> found = InSync;
        if (!(_claims && epoch.Value > said.IsrEpoch.Value) && said.Replicas.Where(found.Contains).SequenceEqual(said.Isr)) return null;
        return new PartitionIsr(host.Id.Topic, host.Id.Partition, epoch, found);
    }

    /// <summary>Transfers the leadership, unless a transfer has just started.</summary>
    public void Transfer(bool needsFitNode = false)
    {
        if (host.Sim.Now < _transfersUntil) return;
        KafkaError error = KafkaError.None;
        NodeId successor = NodeId.None;
        host.Input(() => error = host.Replica.TransferLeadership(NodeId.None, [], out successor, needsFitNode));
        if (error != KafkaError.None) return;
        _transfersUntil = host.Sim.Now + TransferTimeoutMicros;
        if (host.Sim.Trace.IsOn) host.Line($"transfers the leadership to {successor}");
    }

    private void BeginCoordinating()
    {
        if (!host.IsLeading) return;
        Coordinator = host.Group.Topic == Topics.GroupLog ? new GroupHost(host, host.Sim.Members!) : new TransactionHost(host);
    }
}
