using Akka.Event;
using Chronik.Broker.ObjectStore;
using Chronik.Broker.Partitions;
using Chronik.Broker.Remote;
using Chronik.Model;
using Chronik.Replication;
using Chronik.Simulation.Services;

namespace Chronik.Simulation.Store;

/// <summary>Runs a node's production rounds with the object store, on their own thread.</summary>
internal sealed class StoreWorker : IReplicaCalls
{
    private const long CheckMicros = 20_000;
    private const long MailboxMicros = 1_000;

    private readonly Simulation _sim;
    private readonly Node _node;
    private readonly SimRandom _random;
    private readonly NodeThread _thread;

    public StoreWorker(Simulation sim, Node node, SimRandom random)
    {
        _sim = sim;
        _node = node;
        _random = random;
        _thread = new NodeThread(node, Run);
    }

    /// <summary>True if the node showed no pending bytes when it last looked for work.</summary>
    public bool HasNothingPending { get; private set; }

    public void Stop() => _thread.Stop();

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
        if (!condition(partition.Published)) _thread.Await(Look);
        return condition(partition.Published);

        void Look(Action goOn) => _node.Plan(CheckMicros, () =>
        {
            if (condition(partition.Published) || _sim.Now >= end) goOn();
            else Look(goOn);
        });
    }

    IReadOnlyList<CopyDescribed> IReplicaCalls.DescribeCopies(DescribeCopies request, CancellationToken cancellation)
    {
        _thread.Pause(_random.Between(0, MailboxMicros));
        IEnumerable<Node> answering = _sim.Nodes.Where(node => node.Store is not null && _random.Chance(0.9));
        IEnumerable<CopyDescribed> copies = answering.SelectMany(node => node.Services!.Copies.Answer(request).Copies);
        return [.. copies.Select(copy => _sim.Plant.Shell == ShellFault.PositionBeforeCopy ? copy with { CopiedTo = copy.End } : copy)];
    }

    void IReplicaCalls.ReportDamage(Partition partition, string reason) => _node.Plan(
        _random.Between(0, MailboxMicros), () => _node.Replicas[_sim.IndexOf(partition.Id)]?.Suspect(reason));

    private T Ask<T>(Partition partition, Func<Replica, T> request)
    {
        T answer = default!;
        bool isAnswered = false;
        _thread.Await(goOn => _node.Plan(_random.Between(0, MailboxMicros), () =>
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

    /// <summary>Skips rounds without work, so that the thread need not wake.</summary>
    private void AwaitWork(BackupScheduler rounds, ObjectStoreStatus status, TimeSpan pause)
    {
        _thread.Await(goOn => Look(pause, goOn));

        void Look(TimeSpan delay, Action goOn) => _node.Plan((long)delay.TotalMicroseconds, () =>
        {
            bool isIdle = rounds.IsIdle;
            HasNothingPending = _node.Services!.Context.Level >= FeatureLevel.Recoverable && status.Describe("").PendingBytes == 0;
            if (HasNothingPending) _sim.Store!.Check.ShowsNothingPending(_node);
            if (isIdle) Look(TimeSpan.FromMicroseconds(_sim.Parameters.Store!.CheckMicros), goOn);
            else goOn();
        });
    }

    private void Run()
    {
        StoreParameters p = _sim.Parameters.Store!;
        NodeServices services = _node.Services!;
        ObjectStoreOptions options = new(new NodeStore(_sim, _thread, _random))
        {
            UploadInterval = TimeSpan.FromMicroseconds(p.UploadMicros),
            KeepDeleted = TimeSpan.FromMicroseconds(_sim.Plant.Shell == ShellFault.DeleteEarly ? 0 : p.KeepMicros),
            HeartbeatInterval = TimeSpan.FromMicroseconds(p.SignMicros),
            PlantedFault = _sim.Plant.Store,
            RangeBytes = p.RangeBytes,
            PauseAfterFailure = TimeSpan.FromMicroseconds(p.CheckMicros),
            CheckInterval = TimeSpan.FromMicroseconds(p.CheckMicros),
        };

        ObjectStoreStatus status = new(services.Context.Storage.Meters);
        using BackupScheduler rounds = new(
            services.Context, services.Partitions, services.Copies, options, this, NoLogger.Instance,
            new Random(_random.Next(int.MaxValue)), status);
        for (TimeSpan pause = options.CheckInterval; ; pause = rounds.Run(_thread.Stopped)) AwaitWork(rounds, status, pause);
    }
}
