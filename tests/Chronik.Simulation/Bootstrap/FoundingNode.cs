using Akka.Actor;
using Chronik.Broker.Bootstrap;
using Chronik.Broker.Partitions;
using Chronik.Broker.Transport;
using Chronik.Model;
using Chronik.Replication;
using Chronik.Storage;
using Chronik.Storage.Testing;

namespace Chronik.Simulation.Bootstrap;

/// <summary>A node that searches for its cluster: the production rules on a disk in memory, without actors.</summary>
internal sealed class FoundingNode(FoundingRun run, int id) : IBootstrapEffects
{
    private const string Directory = "/data";
    private const long GreetMicros = 250_000;

    private NodeStorage? _storage;
    private PeerHub? _hub;
    private NodeContext? _context;
    private NodeBootstrap? _bootstrap;
    private MemoryDisk _disk = new(run.Random.Next(int.MaxValue));
    private long _failAt; // Disk operations that are left until power fails.
    private bool _isPowerLost;

    public int Id => id;

    public Address Address { get; } = FoundingRun.AddressOf(id);

    public bool IsUp => _storage is not null;

    /// <summary>True if the next start has the settings of a single broker.</summary>
    public bool IsAlone { get; set; }

    public int Life { get; private set; }

    /// <summary>Why the node cannot be in the cluster that it met, or null.</summary>
    public string? Refusal { get; private set; }

    /// <summary>The latest content of its folder.</summary>
    public NodeIdentity? Identity { get; private set; }

    public void Start()
    {
        if (IsUp) return;
        Life++;
        (_isPowerLost, Refusal) = (false, null);
        _disk.Fault = OnOperation;
        StorageOptions options = new()
        {
            DataDirectory = Directory,
            WalFileBytes = 64 << 10,
            AwaitsCluster = true,
            OwnThreads = false,
            BallastBytes = 0,
            ReserveBytes = 0,
        };
        try
        {
            _storage = NodeStorage.Open(options, new NodeId(id), null, _disk, run.Buffers, run.Time);
            // Its partitions would follow now, but it has none.
            if (_storage.Identity.IsTakingOver) _storage.Owner.EndTakeOver();
            _hub = new PeerHub(new NodeId(id), _storage.Identity.DirectoryId, run.Time, run.Buffers, new PeerOptions());
            _context = new NodeContext(new NodeId(id), _storage, run.Buffers, run.Time, null!, new PartitionLimits(), null!, _hub);
            _bootstrap = new NodeBootstrap(Setup(_context), this);
            Do(_bootstrap.Start);
            Greet(Life);
        }
        catch (Exception) when (_isPowerLost)
        {
            Crash();
            run.StartLater(this);
        }
    }

    public void Crash()
    {
        _bootstrap = null;
        _hub?.Dispose();
        _context?.Snapshots.Dispose();
        _context?.Compaction.Dispose();
        _disk.Fault = null;
        _disk = _disk.Crash();
        _storage?.Dispose();
        (_storage, _hub, _context) = (null, null, null);
        _failAt = 0;
    }

    public void Wipe()
    {
        Crash();
        _disk = new MemoryDisk(run.Random.Next(int.MaxValue));
        Identity = null;
    }

    /// <summary>Makes power fail at one of the next writes.</summary>
    public void Tear() => _failAt = run.Random.Between(1, 6);

    /// <summary>An operator makes this node continue alone, because the others seem lost. Repeated until it succeeds.</summary>
    public void TakeOver()
    {
        _failAt = 0;
        _storage!.Owner.StandBy(true);
        Crash();
        while (Identity!.Predecessor is null)
        {
            (_failAt, _isPowerLost) = (run.Random.Between(1, 8), false);
            _disk.Fault = OnOperation;
            try
            {
                using StandbyDirectory standby = StandbyDirectory.Open(_disk, Directory, new NodeId(id));
                if (!standby.Identity.IsTakingOver) standby.TakeOver();
                Identity = standby.Identity;
            }
            catch (IOException)
            {
                _disk = _disk.Crash();
            }
        }

        Crash();
        run.Check.Verify(Identity);
    }

    public void Receive(object message, FoundingNode? from) => Do(() =>
    {
        if (_bootstrap!.Receive(message) is { } answer && from is not null) Tell(from.Address, answer);
    });

    public void Tell(Address address, object message)
    {
        if (!_isPowerLost) run.Send(this, address, message);
    }

    void IBootstrapEffects.Begin()
    {
        // The metadata's replica would start here.
    }

    void IBootstrapEffects.Connect(Address address, NodeInfo facts)
    {
    }

    void IBootstrapEffects.Disconnect(Address address, NodeId node)
    {
    }

    void IBootstrapEffects.Info(string line) => run.Log(this, line);

    void IBootstrapEffects.Warn(string line) => run.Log(this, line);

    private void Greet(int life)
    {
        if (life != Life || !IsUp) return;
        run.After(GreetMicros, () => Greet(life));
        Do(_bootstrap!.GreetAll);
    }

    private void Do(Action action)
    {
        if (!IsUp || Refusal is not null) return;
        action();
        if (_isPowerLost)
        {
            Crash();
            run.StartLater(this);
            return;
        }

        Verify();
        if (Refusal is null) return;
        run.Log(this, $"goes: {Refusal}");
        run.StartLater(this); // A supervisor restarts the process.
    }

    private void Verify()
    {
        NodeIdentity identity = _storage!.Identity;
        if (ReferenceEquals(identity, Identity)) return;
        run.Check.Verify(Identity = identity);
        run.Disturb(this);
    }

    private ClusterBootstrapSetup Setup(NodeContext context) => new(
        context, Address, new Guid(id, (short)Life, 7, new byte[8]), IsAlone ? 1 : run.Parameters.Expect, (_, _) => ActorRefs.Nobody,
        new PeerRegistry(), _ => { }, HasMembership: false, reason => Refusal = reason)
    {
        Seeds = IsAlone ? [Address] : run.Seeds,
        Discovers = run.Seeds.Count == 0,
        SilenceTimeout = TimeSpan.FromMicroseconds(run.Parameters.SilenceTimeoutMicros),
        IsLed = () => run.IsLed(_storage!.Identity),
        NewClusterId = run.NewClusterId,
    };

    private IOException? OnOperation(long number, DiskOperation operation, string path)
    {
        if (!_isPowerLost && (_failAt == 0 || --_failAt > 0)) return null;
        _isPowerLost = true;
        return new IOException("power is lost");
    }
}
