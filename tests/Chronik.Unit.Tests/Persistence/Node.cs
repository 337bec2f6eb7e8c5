using Akka.Actor;
using Akka.Configuration;
using Chronik.Model;
using Chronik.Storage;
using Chronik.Storage.Testing;

namespace Chronik.Persistence.Tests;

/// <summary>An actor system with storage in memory, which can be stopped in several ways and restarted.</summary>
internal sealed class Node : IAsyncDisposable
{
    public const string Plugins = """
        akka.loglevel = OFF
        akka.persistence.journal.plugin = "chronik.journal"
        akka.persistence.snapshot-store.plugin = "chronik.snapshot-store"

        # What holds where chronik.journal and chronik.snapshot-store say nothing: far too short for a disk that stands still.
        akka.persistence.journal-plugin-fallback { circuit-breaker.call-timeout = 200 ms, recovery-event-timeout = 200 ms }
        akka.persistence.snapshot-store-plugin-fallback.circuit-breaker.call-timeout = 200 ms
        """;

    private readonly Func<IDisk, IDisk> _wrap;
    private readonly StorageOptions _options;
    private MemoryDisk _disk;

    public Node(int seed = 0, Func<IDisk, IDisk>? wrap = null, StorageOptions? options = null)
    {
        _disk = new MemoryDisk(seed);
        _wrap = wrap ?? (disk => disk);
        _options = options ?? Options;
        (Storage, System) = Start();
    }

    public static StorageOptions Options { get; } =
        new() { DataDirectory = "/data", WalFileBytes = 1 << 20, WalFillAheadBytes = 0, ReserveBytes = 0 };

    /// <summary>Delays or fails operations of the disk.</summary>
    public Func<long, DiskOperation, string, Exception?>? Fault
    {
        set => _disk.Fault = value;
    }

    public BufferPool Pool { get; } = new();

    public NodeStorage Storage { get; private set; }

    public ActorSystem System { get; private set; }

    public EventLogs Events => ChronikPersistence.Of(System).Events;

    /// <summary>Stops in order, and restarts.</summary>
    public async Task RestartAsync()
    {
        await StopAsync();
        (Storage, System) = Start();
    }

    /// <summary>Loses power, and restarts with the synced writes.</summary>
    public async Task CrashAsync()
    {
        MemoryDisk after = _disk.Crash();
        await StopAsync();
        _disk = after;
        (Storage, System) = Start();
    }

    public async ValueTask DisposeAsync() => await StopAsync();

    private (NodeStorage Storage, ActorSystem System) Start()
    {
        NodeStorage storage = NodeStorage.Open(_options, new NodeId(1), "test", _wrap(_disk), Pool, TimeProvider.System);
        Config config = ConfigurationFactory.ParseString(Plugins)
            .WithFallback(ConfigurationFactory.ParseString(TestEventSerializer.Config));
        ActorSystem system = ActorSystem.Create("test", config);
        ChronikPersistence.Install(system, storage, Pool);
        return (storage, system);
    }

    private async Task StopAsync()
    {
        await System.Terminate().WaitAsync(Eventually.Timeout);
        Storage.Dispose();
    }
}
