using Akka.Actor;
using Akka.Event;
using Akka.Pattern;
using Chronik.Model;
using Chronik.Storage;

namespace Chronik.Broker.Partitions;

/// <summary>
/// Reads all segments of this node slowly, once a day. So it finds damaged bytes while other replicas still have them intact, and not only
/// after one of those has failed.
/// </summary>
/// <remarks>
/// <code>
///   own timer - Continue >| scrubber |-- ReportDamage -> the replica whose log is damaged
/// </code>
/// It saves how far it has come, and continues there after a restart. It shares the thread of the snapshots, so that no request waits for
/// its reads. The bytes that it has read do not stay in the page cache, so the next pass reads the disk again.
/// </remarks>
internal sealed class ScrubberActor : UntypedActor, IWithTimers
{
    private const int ChunkBytes = 256 << 10;
    private const int SavesInInterval = 1_000;

    private readonly NodeContext _node;
    private readonly LocalPartitions _partitions;
    private readonly RateLimit _rate;
    private readonly ILoggingAdapter _logger = Context.GetLogger();
    private readonly Queue<Partition> _unchecked = new();
    private Partition? _partition;
    private LogScan? _scan;
    private ScrubProgress? _resumed; // Where the node's last run has stopped; only during that pass.
    private long _beganMs;
    private long _savedAt;

    public ScrubberActor(NodeContext node, LocalPartitions partitions)
    {
        _node = node;
        _partitions = partitions;
        _rate = new RateLimit(node.Limits.ScrubRate, node.Time);
    }

    public ITimerScheduler Timers { get; set; } = null!;

    public static Props Props(NodeContext node, LocalPartitions partitions) =>
        Akka.Actor.Props.Create(() => new ScrubberActor(node, partitions)).WithDispatcher(SnapshotActor.Dispatcher);

    /// <summary>A parent that starts the scrubber again after a failure. <see cref="PartitionsActor"/> would stop it for good.</summary>
    public static Props Supervised(NodeContext node, LocalPartitions partitions) => BackoffSupervisor.Props(Backoff.OnStop(
        Props(node, partitions), "scan", TimeSpan.FromSeconds(1), TimeSpan.FromMinutes(1), randomFactor: 0, maxNrOfRetries: -1));

    /// <summary>The time until the next pass. The clock may have been set back.</summary>
    private TimeSpan Rest
    {
        get
        {
            TimeSpan age = TimeSpan.FromMilliseconds(Math.Abs(_node.Replicas.NowMs - _beganMs));
            return age < _node.Limits.ScrubInterval ? _node.Limits.ScrubInterval - age : TimeSpan.Zero;
        }
    }

    protected override void PreStart()
    {
        ScrubProgress? saved = _node.Storage.Scrub.Read();
        _beganMs = saved?.BeganMs ?? 0;
        _resumed = saved is { Partition: not null } ? saved : null;
        TimeSpan least = _node.Limits.ScrubInterval / 100; // A starting node has more urgent work.
        ContinueAfter(_resumed is null && Rest > least ? Rest : least);
    }

    protected override void PostStop() => _scan?.Dispose();

    protected override void OnReceive(object message)
    {
        if (_partition is null && _unchecked.Count == 0) BeginPass();
        while (_partition is not null || _unchecked.TryDequeue(out _partition))
        {
            int bytes = CheckNextChunk(_partition);
            if (bytes > 0)
            {
                if (_node.Time.GetElapsedTime(_savedAt) >= _node.Limits.ScrubInterval / SavesInInterval) Save();
                // The chunk may overdraw the token bucket. Taking 0 bytes then tells how long the next chunk must wait.
                _rate.TakeOrGetDelay(bytes);
                ContinueAfter(_rate.TakeOrGetDelay(0));
                return;
            }

            _scan?.Dispose();
            _scan = null;
            _partition = null;
        }

        _resumed = null;
        Save();
        ContinueAfter(Rest);
    }

    private static (Guid Topic, int Number) OrderOf(PartitionId id) => (id.Topic.Value, id.Partition);

    private void Save()
    {
        _savedAt = _node.Time.GetTimestamp();
        _node.Storage.Scrub.Write(new ScrubProgress(_beganMs, _partition?.Id, _scan?.Next ?? KafkaOffset.Zero));
    }

    private void ContinueAfter(TimeSpan time)
    {
        if (time == TimeSpan.Zero) Self.Tell(Continue.Instance);
        else Timers.StartSingleTimer(Continue.Instance, Continue.Instance, time);
    }

    private void BeginPass()
    {
        // Every start reads the metadata completely.
        IEnumerable<Partition> logs = _partitions.All.Where(partition => partition.Id != PartitionId.Metadata);
        if (_resumed?.Partition is { } first) logs = logs.Where(partition => OrderOf(partition.Id).CompareTo(OrderOf(first)) >= 0);
        else _beganMs = _node.Replicas.NowMs;
        foreach (Partition partition in logs.OrderBy(partition => OrderOf(partition.Id))) _unchecked.Enqueue(partition);
    }

    /// <summary>
    /// Reads a chunk and returns its size; 0 at the end of the log, and when the next chunk is damaged or cannot be read.
    /// </summary>
    private int CheckNextChunk(Partition partition)
    {
        // A replica that is being filled checks its data as it arrives.
        if (partition.PublishedView is not { Failure: null, IsRecovering: false } view) return 0;
        try
        {
            _scan ??= view.Log.ScanFrom(_resumed?.Partition == partition.Id ? _resumed.Offset : KafkaOffset.Zero);
            return _scan.CheckNext(ChunkBytes);
        }
        catch (StorageException damage) when (damage.IsDamage)
        {
            partition.ReportDamage(damage.Message);
        }
        catch (Exception failure)
        {
            _logger.Warning(failure, "{0} could not be checked for damage: {1}", partition.Name, failure.Message);
        }

        return 0;
    }

    private sealed class Continue
    {
        public static readonly Continue Instance = new();
    }
}
