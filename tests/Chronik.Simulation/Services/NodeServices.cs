using Akka.Event;
using Chronik.Broker.Backup;
using Chronik.Broker.Liveness;
using Chronik.Broker.Partitions;
using Chronik.Broker.Restarts;
using Chronik.Broker.Schedules;
using Chronik.Broker.Schemas;
using Chronik.Broker.Transport;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Replication;
using Chronik.Storage;

namespace Chronik.Simulation.Services;

/// <summary>The production services of a node's process, besides its replicas.</summary>
internal sealed class NodeServices : IDisposable
{
    public NodeServices(Simulation sim, Node node, NodeStorage storage)
    {
        // These services use neither the ticker, nor the partitions' meters, nor the hub.
        Clock = new ClusterClock(new NodeTime(sim, node)) { IsAlone = () => sim.Parameters.Nodes == 1 || sim.Standby?.IsAlone == true };
        TimeProvider time = sim.Plant.Shell == ShellFault.TrustOwnClock ? Clock.Machine : Clock;
        PartitionLimits limits = NodeSettings.LimitsOf(sim.Parameters);
        Context = new NodeContext(node.Self, storage, sim.Buffers, time, null!, limits, null!, null!) { Settings = sim.Decisions.Settings };
        Context.FindNeededByLetters = (_, _, _, answer) => answer(new([])); // Each letter is handled at once.
        Tasks = new NodeTasks(node);
        LeaderCalls leaders = new(node.Self, id => sim.Calls.LeaderOf(node, id), (to, request) => sim.Calls.AskAsync(node, to, request));
        Moves = new DeliveryRouter(Context, Partitions, leaders);
        Schedules = new ScheduleIds(
            new IdSearch(Partitions, leaders), Moves, time, () => Task.FromResult<MetadataImage?>(Context.Metadata.Image));
        SchemaLog = new SchemaLog(Context, Partitions, leaders) { PageBytes = 2_000 };
        RestartSetup restarts = new(Context, Partitions, node.Contacts, Announced, (to, request) => sim.Calls.AskAsync(node, to, request));
        Sync = new SyncCheck(restarts);
        CatchUp = new CatchUpProbe(Sync, time);
        StopCheck = new StopCheck(restarts, Sync);

        // A node forgets the announcements of a leader that it has lost.
        IReadOnlyList<NodeId>? Announced(PartitionId id) =>
            sim.Leader(sim.IndexOf(id)) is { } leader && node.Contacts.IsAlive(leader.Node.Self) ? leader.View.Isr : null;
    }

    public ClusterClock Clock { get; }

    public NodeContext Context { get; }

    public LocalPartitions Partitions { get; } = new();

    public PartitionBackups Backups => field ??= new(Context, Partitions);

    public NodeTasks Tasks { get; }

    public DeliveryRouter Moves { get; }

    public ScheduleIds Schedules { get; }

    public SchemaLog SchemaLog { get; }

    public SyncCheck Sync { get; }

    public CatchUpProbe CatchUp { get; }

    public StopCheck StopCheck { get; }

    /// <summary>Its topic exists from the start of the run.</summary>
    public NodeSchemas Schemas => field ??= new NodeSchemas(
        new SchemaFollower(Context, SchemaLog, () => Task.FromResult<MetadataImage?>(null), NoLogger.Instance),
        SchemaLog, createTopic: () => Task.CompletedTask, Context.Time, memory: 64 << 20);

    public void Dispose()
    {
        Context.Snapshots.Dispose();
        Context.Compaction.Dispose();
    }
}
