using Chronik.Broker.Liveness;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol.RecordBatches;
using Chronik.Replication;
using Chronik.Simulation.Checks;
using Chronik.Simulation.Members;
using Chronik.Simulation.Deliveries;
using Chronik.Simulation.Imports;
using Chronik.Simulation.Restarts;
using Chronik.Simulation.Services;
using Chronik.Simulation.Store;
using Chronik.Simulation.World;
using Chronik.Storage;

namespace Chronik.Simulation;

/// <summary>
/// A whole cluster on one thread in virtual time. All random numbers come from the seed, so the same seed gives the same run, event by
/// event.
/// </summary>
internal sealed class Simulation
{
    [ThreadStatic]
    private static BufferPool? _threadBuffers; // Runs on other threads have their own.

    private readonly List<BufferSlice> _kept = [];
    private int _topicIds;

    /// <param name="parameters">The run's properties.</param>
    /// <param name="plant">A planted fault, or null.</param>
    /// <param name="trace">Receives the events, or null.</param>
    /// <param name="former">The lost cluster that this one replaces, or null.</param>
    public Simulation(Parameters parameters, Plant? plant = null, TextWriter? trace = null, LostCluster? former = null)
    {
        Former = former;
        Parameters = parameters;
        JudgesFitness = parameters.JudgesFitness;
        Plant = plant ?? Plant.None;
        Trace = new Trace(trace);
        Random = new SimRandom(parameters.Seed ^ 0x5EED);
        Queue = new EventQueue();
        Network = new Network(Queue, parameters, Random.Fork());
        Time = new VirtualTime(Queue);
        Clocks = new WallClocks(this);
        StorageOptions = NodeSettings.StorageOf(parameters, Plant);
        Decisions = new DecisionContext
        {
            Self = new NodeId(0),
            Settings = NodeSettings.BrokerOf(parameters),
            NewTopicId = () => new TopicId(new Guid(++_topicIds, (short)(former?.Number ?? 1), 2, [0, 0, 0, 0, 0, 0, 0, 3])),
        };
        Topics = new Topics(this);
        Calls = new NodeCalls(this, RandomOf(0x64));
        Moves = new MoveTraffic(this, RandomOf(0x62));
        if (parameters.Store is not null) Store = new SimulatedStore(this, former?.Bucket ?? new Bucket(), former?.Plan);
        Processors? shared = parameters.Speed is { IsShared: true } speed ? new Processors(this, speed) : null;
        Nodes = [.. Enumerable.Range(0, parameters.Nodes).Select(id => new Node(this, id, Random.Fork(), shared))];
        foreach (Node node in Nodes)
        {
            node.Hosted.Add(Groups[0]);
            Topics.ForEach(node.Hosted.Add);
        }

        Clients = new Clients(this, Random.Fork());
        Faults = new Faults(this, Random.Fork());
        Placement = new PlacementChecker(this);
        Recovery = new RecoveryChecker(this);
        Leases = new LeaseChecker(this);
        if (parameters.HasStandby) Standby = new Standby(this, RandomOf(0x5B));
        if (parameters.Grows) Growth = new Growth(this, RandomOf(0x69));
        if (parameters.OperatorEvery > 0 || (parameters.HasSchedule && former is not null)) Operator = new Operator(this, RandomOf(0x65));
        if (parameters.HasUndo) Undo = new OperatorUndo(this, RandomOf(0x67));
        if (parameters.HasTransactions) Workloads.Add(Transactions = new TransactionClient(this, RandomOf(0x7A)));
        if (parameters.HasConsumer) Workloads.Add(Consumer = new OutputConsumer(this, RandomOf(0x68)));
        if (parameters.HasMembers) Workloads.Add(Members = new GroupClients(this, RandomOf(0x5E)));
        if (parameters.HasSchedule) Workloads.Add(new ScheduleClient(this, RandomOf(0x63)));
        if (parameters.HasShares) Workloads.Add(Shares = new ShareClient(this, RandomOf(0x5C)));
        if (parameters.HasSchemas) Workloads.Add(new SchemaClients(this, RandomOf(0x5F)));
        if (parameters.HasVersions) Workloads.Add(new VersionWriters(this, RandomOf(0x61)));
        if (parameters.HasKeys || parameters.HasVersions || Operator is not null) Workloads.Add(new KeyChecker(this, RandomOf(0x60)));
        if (parameters.Erases) Workloads.Add(new ErasureChecker(this, RandomOf(0x66)));
        if (parameters.HasAcls) Workloads.Add(Acls = new AclClient(this, RandomOf(0x5D)));
        if (parameters.HasImport) Workloads.Add(Importers = new Importers(this, RandomOf(0x6A)));

        SimRandom RandomOf(ulong part) => new(parameters.Seed ^ (part << 56));
    }

    public Parameters Parameters { get; }

    public Plant Plant { get; }

    /// <inheritdoc cref="Parameters.JudgesFitness"/>
    public bool JudgesFitness { get; set; }

    /// <summary>The lost cluster that this one restores, or null.</summary>
    public LostCluster? Former { get; }

    /// <summary>The cluster that has replaced this one while it was running, or null.</summary>
    public LostCluster? Successor { get; private set; }

    public string ClusterId => Former?.ClusterId ?? "simulated";

    /// <summary>The standby, or null.</summary>
    public Standby? Standby { get; }

    /// <summary>Null if all nodes are there from the start.</summary>
    public Growth? Growth { get; }

    /// <summary>Null without an object store.</summary>
    public SimulatedStore? Store { get; }

    public Trace Trace { get; }

    public SimRandom Random { get; }

    public EventQueue Queue { get; }

    public Network Network { get; }

    public TimeProvider Time { get; }

    public StorageOptions StorageOptions { get; }

    public DecisionContext Decisions { get; }

    public WallClocks Clocks { get; }

    public Topics Topics { get; }

    /// <summary>By their index, with the deleted ones. The first is the metadata group.</summary>
    public List<Group> Groups => Topics.All;

    public IReadOnlyList<Node> Nodes { get; }

    public Clients Clients { get; }

    public Faults Faults { get; }

    public PlacementChecker Placement { get; }

    public RecoveryChecker Recovery { get; }

    public LeaseChecker Leases { get; }

    /// <summary>The transactional producer, or null.</summary>
    public TransactionClient? Transactions { get; }

    /// <summary>The consumer with outputs, or null.</summary>
    public OutputConsumer? Consumer { get; }

    /// <summary>The share group, or null.</summary>
    public ShareClient? Shares { get; }

    /// <summary>The members of a consumer group, a share group and a streams group, or null.</summary>
    public GroupClients? Members { get; }

    /// <summary>Those who change ACLs, users and quotas, or null.</summary>
    public AclClient? Acls { get; }

    /// <summary>Null if no topic is imported.</summary>
    public Importers? Importers { get; }

    public List<IWorkload> Workloads { get; } = [];

    /// <summary>Null if the topics never change.</summary>
    public Operator? Operator { get; }

    /// <summary>Null if no topic is restored within this cluster.</summary>
    public OperatorUndo? Undo { get; }

    public NodeCalls Calls { get; }

    public MoveTraffic Moves { get; }

    /// <summary>The features that have had an effect.</summary>
    public HashSet<Feature> Used { get; } = [];

    public RecordBatchBuilder Builder { get; } = new();

    public BufferPool Buffers { get; } = _threadBuffers ??= new BufferPool(256 << 20);

    public long Now => Queue.Now;

    /// <summary>After this silence, a peer counts as lost.</summary>
    public LivenessOptions Liveness => field ??= Parameters.Liveness();

    public long SilenceMicros => (long)Liveness.SilenceTimeout.TotalMicroseconds;

    /// <summary>The interval at which leaders check the ISR.</summary>
    public long TicksPerLook =>
        Math.Max(1, Parameters.InSyncMicros / InSyncReplicas.ChecksPerLag / Parameters.TickMicros);

    public long Transfers { get; set; }

    /// <summary>The number of next snapshot chunks that arrive with a flipped bit.</summary>
    public int ChunksToFlip { get; set; }

    public long Events { get; private set; }

    public long Acknowledged => Groups.Sum(group => group.Check.Acknowledged);

    public void Start()
    {
        foreach (Node node in Nodes) node.Start();
    }

    /// <summary>A complete run: clients and faults, then no faults, then the final checks.</summary>
    public void Run()
    {
        if (Trace.IsOn) Trace.Line(0, Parameters.ToString());
        Start();
        Clients.Begin();
        Faults.Begin();
        foreach (IWorkload workload in Workloads) workload.Begin();
        Operator?.Begin();
        Standby?.Begin();
        Growth?.Begin();
        Store?.Backup.Begin();
        Undo?.Begin();
        if (Parameters.Store is { LosesAllAtOnce: true } store)
        {
            RunUntilLoss(store);
            return;
        }

        RunFor(Parameters.Duration);
        Faults.Stop();
        if (Parameters.HasLastingIllness) new LivenessChecker(this, new SimRandom(Parameters.Seed ^ 0x111)).Run();

        // The checks follow either a restore or a take-over. So the standby of a restored cluster only follows.
        if (Former is null && Standby?.TryTakeOver() == false) return;
        StopClients();
        Heal();
        Operator?.Repair();
        Growth?.Finish();
        Store?.IsCalm = true;
        Store?.AwayUntil = 0;
        Undo?.Stop();
        if (Store is not null && Standby is { IsAlone: true }) OperatorRestore.FollowTakeOver(this);
        if (Store is { Check.IsWhole: true }) Store.AwayUntil = long.MaxValue; // Clients do not notice when the store is away.
        Importers?.Finish();
        Recovery.RequireProgress("after all faults have stopped");
        Store?.AwayUntil = 0;
        Recovery.RestartOnFullDisks(); // Checks the state on the disks alone.
        Recovery.RequireProgress("after a crash of all nodes");
        Recovery.Finish();
        Growth?.RestartInTurn();
        Store?.Check.Finish();
    }

    public void StopClients(IWorkload? but = null)
    {
        Clients.Stop();
        foreach (IWorkload workload in Workloads.Where(workload => workload != but)) workload.Stop();
    }

    public void RunFor(long micros)
    {
        long end = Now + micros;
        while (Queue.NextAt <= end) Step();
        Queue.PassTo(end);
    }

    /// <summary>Runs until a condition is true; false when the virtual time is over.</summary>
    public bool RunUntil(Func<bool> condition, long within)
    {
        long end = Now + within;
        while (!condition())
        {
            if (Queue.NextAt > end) return false;
            Step();
        }

        return true;
    }

    /// <summary>Ends all cuts, and starts every node.</summary>
    public void Heal()
    {
        Network.RestoreAll();
        Network.Loss = 0;
        Network.Duplication = 0;
        foreach (Node node in Nodes) Heal(node);
    }

    /// <summary>Ends a node's own faults, and starts it.</summary>
    public void Heal(Node node)
    {
        node.Resume();
        node.Do(() => Array.ForEach(node.Replicas, replica => replica?.Resume()));
        node.Metadata.Lag(0);
        Clocks.Set(node, errorMicros: 0);
        node.Disk.Spare();
        node.Writes.DelayMicros = 0;
        node.Writes.Hangs = false;
        node.Fitness.IsDemoted = false;
        node.Disk.Space.Free();
        if (node.IsUp && node.Disk.IsSuspect) node.Crash(CrashKind.Kill); // A restart checks its files again.
        node.Start();
        if (node.Disk.IsSuspect) node.Do(node.Scrub);
        node.Start(); // The disk may have to be replaced first.
    }

    /// <summary>The group's latest leader that any node knows; null without one.</summary>
    public ReplicaHost? Leader(int group)
    {
        ReplicaHost? leader = null;
        foreach (Node node in Nodes)
        {
            if (node.Replicas[group] is { IsLeading: true } replica && (leader is null || replica.Core.Term > leader.Core.Term))
                leader = replica;
        }

        return leader;
    }

    /// <summary>True for a standby that has not taken over.</summary>
    public bool IsStandby(Node node) => Standby is { IsAlone: false } standby && standby.Node == node;

    /// <summary>Restarts a stopped node after a while.</summary>
    public void RestartLater(Node node) => RestartLater(node, Random.Between(50_000, Parameters.DownMax));

    public void RestartLater(Node node, long delay) =>
        Queue.Plan(Now + delay, new Event(EventKind.Action, -1, 0, (Action)(() => node.Start())));

    public void After(long delay, Action action) => Queue.Plan(Now + delay, new Event(EventKind.Action, -1, 0, action));

    public int IndexOf(PartitionId id) => Topics.Find(id)!.Index;

    /// <summary>A buffer that lives until the run ends, so that references need not be counted.</summary>
    public BufferSlice Rent(ReadOnlySpan<byte> bytes)
    {
        BufferSlice slice = Buffers.Copy(bytes);
        _kept.Add(slice);
        return slice;
    }

    /// <summary>Retains a buffer until the run ends, because messages may arrive at any time, and more than once.</summary>
    public void Hold(in BufferSlice slice)
    {
        slice.Retain();
        _kept.Add(slice);
    }

    /// <summary>Releases all memory.</summary>
    public void Close()
    {
        foreach (Node node in Nodes)
        {
            if (node.IsUp) node.Crash(CrashKind.Kill);
        }

        foreach (BufferSlice slice in _kept) slice.Release();
        _kept.Clear();
    }

    /// <summary>All disks are lost at any moment, and often between two steps of the backup.</summary>
    private void RunUntilLoss(StoreParameters store)
    {
        RunFor(Random.Between(Former is null ? Parameters.Duration / 2 : 0, Parameters.Duration));
        long changes = Store!.Bucket.Changes;
        if (Random.Chance(0.5)) RunUntil(() => Store.Bucket.Changes > changes, within: 2_000_000);
        if (!store.GoesOn) return;
        Successor = LostCluster.Of(this);
        RunFor(Random.Between(0, 5_000_000));
    }

    private void Step()
    {
        Event next = Queue.Take();
        Events++;
        Trace.Note(Queue.Now, ((long)next.Kind << 32) | (uint)next.Node);
        if (next.Kind == EventKind.Action) ((Action)next.What!)();
        else if (next.Kind is EventKind.Disk or EventKind.Tick) Nodes[next.Node].Handle(next); // They need no processor.
        else Nodes[next.Node].Take(next);
    }
}
