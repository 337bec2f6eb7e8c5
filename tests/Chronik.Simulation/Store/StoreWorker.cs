using Chronik.Broker.Backup;
using Chronik.Broker.Coordinators;
using Chronik.Broker.ObjectStore;
using Chronik.Broker.Partitions;
using Chronik.Model;
using Chronik.Replication;
using Chronik.Simulation.Services;

namespace Chronik.Simulation.Store;

/// <summary>Runs a node's production scheduler for the object store as events of the node, and its jobs on threads.</summary>
internal sealed class StoreWorker : IReplicaCalls, IJobThreads
{
    private const long CheckMicros = 20_000;
    private const long MailboxMicros = 1_000;
    private const int JoinedBytes = 64 << 10;

    private readonly Simulation _sim;
    private readonly Node _node;
    private readonly SimRandom _random;
    private readonly PointCalls _points;
    private readonly List<NodeThread> _threads = [];
    private readonly Stack<Action<Action<CancellationToken>>> _idle = []; // Each gives work to a thread that waits for some.
    private BackupScheduler? _scheduler;
    private long _plannedRuns; // Only the last planned run of the scheduler happens.

    public StoreWorker(Simulation sim, Node node, SimRandom random)
    {
        _sim = sim;
        _node = node;
        _random = random;
        _points = new PointCalls(sim, node, random);
        Options = OptionsOf(sim, random);
        PlanRun(node.Storage!.Identity.IsTakingOver ? 0 : sim.Parameters.Store!.CheckMicros);
    }

    public ObjectStoreOptions Options { get; }

    /// <summary>For an operator's command. Only the simulation's own threads may use the store, so its requests do not overlap.</summary>
    public ObjectStoreOptions CommandOptions => Options with { Store = new NodeStore(_sim, _random) { Tries = 5 }, Transfers = 1 };

    /// <summary>Null until the scheduler has started.</summary>
    public ObjectStoreStatus? Status { get; private set; }

    /// <summary>True if the node showed no pending bytes when it last looked for work.</summary>
    public bool HasNothingPending { get; private set; }

    public void Stop()
    {
        foreach (NodeThread thread in _threads) thread.Stop();
        Status?.Dispose();
    }

    /// <summary>Runs blocking production code on a thread of this node.</summary>
    public void Start(Action<CancellationToken> work)
    {
        if (_idle.TryPop(out Action<Action<CancellationToken>>? give)) give(work);
        else _threads.Add(new NodeThread(_node, () => Serve(work)));
    }

    void IJobThreads.Wake() => PlanRun(0);

    void IReplicaCalls.Pause(TimeSpan pause, CancellationToken cancellation) => NodeThread.Current.Pause((long)pause.TotalMicroseconds);

    bool IReplicaCalls.ChangeRemoteLog(Partition partition, RemoteLogChange change, CancellationToken cancellation) =>
        Ask(partition, replica => replica.ChangeRemoteLog(change));

    KafkaOffset? IReplicaCalls.RestoreBatches(Partition partition, BufferSlice batches, CancellationToken cancellation)
    {
        try
        {
            return Ask(partition, replica => replica.RestoreBatches(batches));
        }
        finally
        {
            if (batches.Buffer is not null) batches.Release();
        }
    }

    bool IReplicaCalls.Await(Partition partition, Func<PartitionView, bool> condition, TimeSpan timeout, CancellationToken cancellation)
    {
        long end = _sim.Now + (long)timeout.TotalMicroseconds;
        if (!condition(partition.PublishedView)) NodeThread.Current.Await(Look);
        return condition(partition.PublishedView);

        void Look(Action goOn) => _node.Plan(CheckMicros, () =>
        {
            if (condition(partition.PublishedView) || _sim.Now >= end) goOn();
            else Look(goOn);
        });
    }

    IReadOnlyList<CopyDescribed> IReplicaCalls.DescribeCopies(DescribeCopies request, CancellationToken cancellation)
    {
        NodeThread.Current.Pause(_random.Between(0, MailboxMicros));
        IEnumerable<Node> answering = _sim.Nodes.Where(node => node.Store is not null && _random.Chance(0.9));
        IEnumerable<CopyDescribed> copies = answering.SelectMany(node => node.Services!.Backups.Answer(request).Copies);
        bool lies = _sim.Plant.Shell switch
        {
            ShellFault.EndBackupEarly => request is { Hurries: true } and ({ Flushes: true } or { Topics.Count: > 1 }),
            ShellFault.PositionBeforeCopy => request is { Flushes: false, Hurries: true, Topics.Count: 1 },
            ShellFault.PublishBeforeCopy => request is { Flushes: false, Topics.Count: > 1 },
            _ => false,
        };
        return [.. copies.Select(copy => lies ? copy with { CopiedTo = copy.End } : copy), .. DescribeEmpty(request)];
    }

    IReadOnlyList<PointAnswer> IReplicaCalls.AskForPoint(
        PointRequest request, IReadOnlyCollection<NodeId>? nodes, CancellationToken cancellation) => _points.Ask(request, nodes);

    void IReplicaCalls.ReportDamage(Partition partition, string reason) => _node.Plan(
        _random.Between(0, MailboxMicros), () => _node.Replicas[_sim.IndexOf(partition.Id)]?.Suspect(reason));

    /// <summary>Answers for the partitions that exist only in the metadata.</summary>
    private IEnumerable<CopyDescribed> DescribeEmpty(DescribeCopies request) =>
        from id in _sim.Topics.WithoutReplicas(_node.Services!.Context.Metadata.Image)
        where request.Topics.Contains(id.Topic.Value)
        select new CopyDescribed(id.Topic.Value, id.Partition, 0, 0, 0, 0, 0, IsWhole: true, 0) { StoredStart = 0, PositionsAge = 0 };

    private T Ask<T>(Partition partition, Func<Replica, T> request)
    {
        T answer = default!;
        bool isAnswered = false;
        NodeThread.Current.Await(goOn => _node.Plan(_random.Between(0, MailboxMicros), () =>
        {
            if (_node.Replicas[_sim.IndexOf(partition.Id)] is { HasEnded: false } replica)
            {
                replica.Input(() => answer = request(replica.Replica));
                isAnswered = !replica.HasEnded;
            }

            _node.Plan(0, goOn);
        }));
        return isAnswered ? answer : throw new TimeoutException($"{partition.Name} does not answer");
    }

    private static ObjectStoreOptions OptionsOf(Simulation sim, SimRandom random)
    {
        StoreParameters p = sim.Parameters.Store!;
        return new(new NodeStore(sim, random))
        {
            UploadInterval = TimeSpan.FromMicroseconds(p.UploadMicros),
            KeepDeleted = TimeSpan.FromMicroseconds(sim.Plant.Shell == ShellFault.DeleteEarly ? 0 : p.KeepMicros),
            HeartbeatInterval = TimeSpan.FromMicroseconds(p.SignMicros),
            MaxPointDelay = TimeSpan.FromMicroseconds(p.PointDelayMicros),
            PlantedFault = sim.Plant.Store,
            RangeBytes = p.RangeBytes,
            JoinedParts = p.JoinedParts,
            JoinedBytes = Math.Max(p.RangeBytes, JoinedBytes),
            RequestsOfJob = 1, // More would start threads of their own.
            Transfers = sim.Standby is { IsAlone: true } ? 1 : p.Transfers, // The plan of a take-over would start threads of its own.
            TransferBytes = p.TransferBytes,
            PauseAfterFailure = TimeSpan.FromMicroseconds(p.CheckMicros),
            CheckInterval = TimeSpan.FromMicroseconds(p.CheckMicros),
        };
    }

    /// <summary>A thread stays for further work, because starting one costs real time.</summary>
    private void Serve(Action<CancellationToken> work)
    {
        NodeThread thread = NodeThread.Current;
        while (true)
        {
            work(thread.Stopped);
            thread.Await(goOn => _idle.Push(next =>
            {
                work = next;
                _node.Plan(0, goOn);
            }));
        }
    }

    private void PlanRun(long delay)
    {
        long run = ++_plannedRuns;
        _node.Plan(delay, () =>
        {
            if (run == _plannedRuns) Run();
        });
    }

    private void Run()
    {
        _scheduler ??= CreateScheduler();
        PlanRun((long)Math.Ceiling(_scheduler.Run().TotalMicroseconds) + 1);
        HasNothingPending = Status!.MeasureLag().Bytes == 0;
        if (!HasNothingPending) return;
        _sim.Store!.Check.ShowsNothingPending(_node);
        _sim.Store.Backup.CheckStatus(_node);
    }

    private void TellCoordinator(PartitionId id, HoldRequest request)
    {
        if (_sim.Plant.Shell == ShellFault.SkipHold) request.Hold.IsQuiet = true;
        else (_node.Replicas[_sim.IndexOf(id)]?.Leadership.Coordinator as TransactionHost)?.Tell(request);
    }

    private BackupScheduler CreateScheduler()
    {
        NodeServices services = _node.Services!;
        Status = new ObjectStoreStatus(services.Context.Storage.Meters) { MeasureLag = services.Backups.MeasureLag };
        services.Backups.Points.TellCoordinator = TellCoordinator;
        BackupContext context = new(services.Backups, this, Options, Status, new StoreLog(_sim, _node));
        return new BackupScheduler(context, this, new Random(_random.Next(int.MaxValue)));
    }
}
