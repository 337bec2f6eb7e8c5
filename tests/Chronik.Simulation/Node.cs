using System.Globalization;
using Chronik.Model;
using Chronik.Raft;
using Chronik.Replication;
using Chronik.Simulation.Checks;
using Chronik.Simulation.Services;
using Chronik.Simulation.Store;
using Chronik.Storage;

namespace Chronik.Simulation;

internal enum CrashKind
{
    /// <summary>The process ends. All writes survive, synced or not.</summary>
    Kill,

    /// <summary>The machine loses power. Any write that was not synced may be lost.</summary>
    PowerLoss,
}

/// <summary>
/// A machine: a disk with the production storage, the replicas, and a clock that may run wrong. All work of its single thread comes through
/// <see cref="Handle"/>.
/// </summary>
internal sealed class Node
{
    public const string DataDirectory = "/data";

    private readonly Simulation _sim;
    private readonly SimRandom _random;
    private readonly double _slowness; // Of its clock.
    private readonly long _tickMicros;
    private readonly List<Event> _deferred = [];
    private readonly Membership?[] _lastMembers; // The members of each group that this node knew before it went down.
    private int _reads;

    public Node(Simulation sim, int id, SimRandom random, Processors? shared)
    {
        _sim = sim;
        _random = random;
        Id = id;
        if (sim.Parameters.Speed is { } speed) Processors = shared ?? new Processors(sim, speed);
        Disk = new NodeDisk(sim, this, random);
        Fitness = new NodeFitness(sim, this);
        _slowness = 1 + ((random.Unit() - 0.5) * 2 * sim.Parameters.Skew);
        _tickMicros = (long)(sim.Parameters.TickMicros * _slowness);
        Replicas = new ReplicaHost?[sim.Topics.GroupsMax];
        Writes = new NodeWrites(sim, this, random);
        _lastMembers = new Membership?[sim.Topics.GroupsMax];
        Hosted = new HostedReplicas(sim, this);
        Metadata = new NodeMetadata(sim, this);
        Contacts = new NodeContacts(sim, this, random);
        Stop = new PlannedStop(sim, this);
    }

    public int Id { get; }

    public NodeId Self => new(Id);

    public NodeDisk Disk { get; }

    public NodeFitness Fitness { get; }

    /// <summary>Writes on their way to the disk.</summary>
    public NodeWrites Writes { get; }

    public HostedReplicas Hosted { get; }

    public NodeMetadata Metadata { get; }

    public NodeContacts Contacts { get; }

    /// <summary>The election timeout as a multiple of the usual one. Set it only while the node is down.</summary>
    public int TimeoutFactor { get; set; } = 1;

    public PlannedStop Stop { get; }

    /// <summary>The time by this node's clock, in microseconds.</summary>
    public long Now => (long)(_sim.Now / _slowness);

    /// <summary>Null when work takes no time.</summary>
    public Processors? Processors { get; }

    public NodeStorage? Storage { get; private set; }

    /// <summary>Shared by the node's replicas.</summary>
    public ReplicaServices? Context { get; private set; }

    public MemoryAccount OffsetMemory { get; } = new(NodeSettings.ClientMemory);

    public MemoryAccount TransactionMemory { get; } = new(NodeSettings.ClientMemory);

    /// <summary>Null while the node is down.</summary>
    public NodeServices? Services { get; private set; }

    /// <summary>By the index of their group.</summary>
    public ReplicaHost?[] Replicas { get; }

    /// <summary>Copies records to the object store; null without a store, and while the node is down.</summary>
    public StoreWorker? Store { get; private set; }

    public bool IsUp => Storage is not null;

    /// <summary>The size of the entries that the last start has found. Only known with direct writes.</summary>
    public long RecoveredBytes { get; private set; }

    public bool IsPaused { get; private set; }

    /// <summary>Rises with each start. Events of an earlier incarnation are void.</summary>
    public int Incarnation { get; private set; }

    /// <summary>Opens the data directory, and starts every replica.</summary>
    public void Start()
    {
        if (IsUp || (_sim.Standby is { IsAlone: true } standby && standby.Node != this)) return;
        if (_sim.Growth?.IsAdded(this) == false) return;
        Incarnation++;
        Disk.Start();
        Fitness.Start();
        try
        {
            Storage = Open();
            if (_sim.Parameters.DirectBytes > 0 && !Disk.IsSuspect) RecoveredBytes = ReferenceChecker.ReadAll(Storage);
            if (Storage.Identity.IsTakingOver)
            {
                Standby.KeepFilled(Storage);
                Storage.Dispose();
                Storage = Open();
                Standby.Finish(_sim, Storage);
                Storage.Dispose();
                Storage = Open();
                if (_sim.Store is null) Storage.Owner.EndTakeOver();
            }

            if (_sim.Standby is { IsAlone: false } other && other.Node == this) Storage.Owner.StandBy(true);
            Storage.CheckpointWanted += WantCheckpoint;
            if (_sim.Parameters.TimeoutFactorMax > 1) TimeoutFactor = (int)_random.Between(1, _sim.Parameters.TimeoutFactorMax);
            Services = new NodeServices(_sim, this, Storage);
            Context = NodeSettings.ContextOf(_sim, this, Services.Context);
            if (_sim.Store is not null) Store = new StoreWorker(_sim, this, _random.Fork());
            if (Storage.Identity.IsTakingOver) Plan(0, Storage.Owner.EndTakeOver); // The store's worker must see the take-over.
            Contacts.Start();
            Metadata.Start();
            Hosted.Start();
            _sim.Trace.Note(Id, Incarnation);
            if (_sim.Trace.IsOn) Log($"started, incarnation {Incarnation}");
            PlanTick(_random.Between(0, _tickMicros));
        }
        catch (Exception failure)
        {
            Fail(failure);
        }
    }

    /// <summary>Processes an event when a processor is free.</summary>
    public void Take(in Event what)
    {
        if (Processors is null)
        {
            Handle(what);
            return;
        }

        Event work = what;
        if (what.Kind == EventKind.Message) Take(() => Processors.Add(work)); // First the message is read from its connection.
        else Processors.Add(work);
    }

    /// <summary>Queues a part of the current work that another actor would do.</summary>
    public void Take(Action part, bool isReplicas = false)
    {
        if (Processors is null) part();
        else Processors.Add(new Event(EventKind.OnNode, Id, Incarnation, part), isReplicas);
    }

    /// <summary>Processes an event, or keeps it until the node is no longer paused.</summary>
    public void Handle(in Event what)
    {
        if (IsPaused && what.Kind != EventKind.Disk)
        {
            if (IsUp) _deferred.Add(what);
            return;
        }

        if (!IsUp) return;
        if (what.Kind != EventKind.Message && what.Incarnation != Incarnation) return;
        try
        {
            ReadLeaders();
            switch (what.Kind)
            {
                case EventKind.Tick:
                    Tick();
                    break;
                case EventKind.Disk:
                    Writes.Run();
                    break;
                case EventKind.Message:
                    Contacts.Receive((Envelope)what.What!);
                    break;
                default:
                    ((Action)what.What!)();
                    break;
            }

            Disk.Require();
        }
        catch (Exception failure)
        {
            Fail(failure);
        }
    }

    /// <summary>Runs an action on the node's thread, unless the node is down. On a paused node, the action waits.</summary>
    public void Do(Action action)
    {
        if (IsPaused) _deferred.Add(new Event(EventKind.OnNode, Id, Incarnation, action));
        if (!IsUp || IsPaused) return;
        try
        {
            action();
            Disk.Require();
        }
        catch (Exception failure)
        {
            Fail(failure);
        }
    }

    /// <summary>The group's latest members that this node knows, or knew before it went down; null when unknown.</summary>
    public Membership? MembersOf(int group) => Replicas[group]?.Core.Membership ?? _lastMembers[group];

    /// <summary>Stops the node. Its memory is lost; the kind decides which writes survive.</summary>
    public void Crash(CrashKind kind)
    {
        if (_sim.Trace.IsOn && IsUp) Log($"down: {kind}");
        if (IsUp && _sim.Plant.Shell == ShellFault.ForgetRecovering) Hosted.ForgetRecovering();
        Incarnation++;
        Disk.Crash(kind);
        for (int group = 0; group < Replicas.Length; group++) _lastMembers[group] = MembersOf(group);
        foreach (ReplicaHost? replica in Replicas) replica?.End(); // Releases their buffers, without an effect on others.
        Array.Clear(Replicas);
        Store?.Stop();
        Store = null;
        Services?.Dispose();
        Services = null;
        Context = null;
        Storage?.Dispose(); // Releases its memory; the disk accepts nothing now.
        Storage = null;
        IsPaused = false;
        _deferred.Clear();
        Writes.Clear();
        Disk.Reset();
        Stop.End();
        if (_sim.Parameters.NoticesDeath && kind == CrashKind.Kill) Contacts.SendEnds();
    }

    /// <summary>Replaces the disk with an empty one. The node may have forgotten its promises.</summary>
    public void Wipe(string why)
    {
        if (_sim.Trace.IsOn) Log($"wiped: {why}");
        if (IsUp) Crash(CrashKind.Kill);
        Disk.Replace();
        Array.Clear(_lastMembers);
        Metadata.ForgetLevel();
        Hosted.LoseAll();
    }

    public void Pause()
    {
        if (!IsUp || IsPaused) return;
        IsPaused = true;
        if (_sim.Trace.IsOn) Log("paused");
    }

    /// <param name="losesMessages">True if its connections were replaced meanwhile.</param>
    public void Resume(bool losesMessages = false)
    {
        if (!IsPaused) return;
        IsPaused = false;
        if (_sim.Trace.IsOn) Log("resumed");
        if (losesMessages) _deferred.RemoveAll(waiting => waiting.Kind == EventKind.Message);
        _sim.Leases.Excuse(this);
        foreach (Event waiting in _deferred) _sim.Queue.Plan(_sim.Now, waiting);
        _deferred.Clear();
        Writes.Plan();
        if (_random.Chance(0.5)) Do(Contacts.Tick); // Pings have a thread of their own, which may run before any message is read.
    }

    /// <summary>Reads every log to find damage.</summary>
    public void Scrub()
    {
        foreach (ReplicaHost? replica in Replicas) replica?.ReadEverything();
    }

    /// <summary>Plans an action on this node; void if the node goes down before.</summary>
    public void Plan(long delay, Action action) =>
        _sim.Queue.Plan(_sim.Now + delay, new Event(EventKind.OnNode, Id, Incarnation, action));

    public void Log(string what) => _sim.Trace.Line(_sim.Now, Id.ToString(CultureInfo.InvariantCulture), "-", "", what);

    private NodeStorage Open()
    {
        string? clusterId = _sim.Standby is { IsAlone: true } ? null : _sim.ClusterId; // After a take-over the cluster has a new id.
        return NodeStorage.Open(_sim.StorageOptions, Self, clusterId, Disk.Current, _sim.Buffers, _sim.Time);
    }

    private void PlanTick(long delay) => _sim.Queue.Plan(_sim.Now + delay, new Event(EventKind.Tick, Id, Incarnation, null));

    private void Tick()
    {
        PlanTick(TimeoutFactor * _tickMicros);
        Take(Contacts.Tick);
        foreach (ReplicaHost? replica in Replicas) replica?.Tick();
        foreach (ReplicaHost? replica in Replicas)
            if (replica is not null && Processors is null) _sim.Leases.Ask(replica); // Overloaded nodes may lack their leases.
        Take(Metadata.Report);
    }

    /// <summary>Reads from replicas that show themselves as leaders, before the node learns anything new.</summary>
    private void ReadLeaders()
    {
        if (Replicas[_reads++ % _sim.Groups.Count] is { } replica) replica.ReadAsLeader();
    }

    private void WantCheckpoint(PartitionId id)
    {
        int group = _sim.IndexOf(id);
        Plan(0, () => Replicas[group]?.StartCheckpoint());
    }

    /// <summary>Reacts to a failure that a node must expect. Any other failure is a bug that the run has found.</summary>
    private void Fail(Exception failure)
    {
        if (failure is SimulationFailure) throw failure;
        if (Disk.IsPowerLost)
        {
            Crash(CrashKind.PowerLoss);
        }
        else if (Storage?.Failure is not null)
        {
            // The disk's content is unknown, so the process restarts.
            Crash(_random.Chance(0.5) ? CrashKind.Kill : CrashKind.PowerLoss);
        }
        else if (Disk.IsSuspect && failure is StorageException)
        {
            Wipe(failure.Message);
        }
        else
        {
            throw new SimulationFailure($"node {Id}: {failure.GetType().Name}: {failure.Message}", failure);
        }

        _sim.RestartLater(this);
    }
}
