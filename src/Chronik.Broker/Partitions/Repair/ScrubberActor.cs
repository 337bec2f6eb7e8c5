using Akka.Actor;
using Akka.Event;
using Chronik.Model;
using Chronik.Replication;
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
/// After a restart it starts from the beginning. It shares the thread of the snapshots, so that no request waits for its reads. The bytes
/// that it has read do not stay in the page cache, so the next pass reads the disk again.
/// </remarks>
internal sealed class ScrubberActor : UntypedActor, IWithTimers
{
    private const int ChunkBytes = 256 << 10;

    private readonly NodeContext _node;
    private readonly LocalPartitions _partitions;
    private readonly TokenBucket _rate;
    private readonly ILoggingAdapter _logger = Context.GetLogger();
    private readonly Queue<Partition> _unchecked = new();
    private Partition? _partition;
    private LogScan? _scan;
    private long _beganAt;

    public ScrubberActor(NodeContext node, LocalPartitions partitions)
    {
        _node = node;
        _partitions = partitions;
        _rate = new TokenBucket(node.Limits.ScrubRate, node.Time);
    }

    public ITimerScheduler Timers { get; set; } = null!;

    public static Props Props(NodeContext node, LocalPartitions partitions) =>
        Akka.Actor.Props.Create(() => new ScrubberActor(node, partitions)).WithDispatcher(SnapshotActor.Dispatcher);

    protected override void PreStart() => ContinueAfter(_node.Limits.ScrubInterval / 100); // A starting node has more urgent work.

    protected override void PostStop() => _scan?.Dispose();

    protected override void OnReceive(object message)
    {
        if (_partition is null && _unchecked.Count == 0) BeginPass();
        while (_partition is not null || _unchecked.TryDequeue(out _partition))
        {
            int bytes = CheckNextChunk(_partition);
            if (bytes > 0)
            {
                // The chunk may overdraw the token bucket. Taking 0 bytes then tells how long the next chunk must wait.
                _rate.TakeOrGetDelay(bytes);
                ContinueAfter(_rate.TakeOrGetDelay(0));
                return;
            }

            _scan?.Dispose();
            _scan = null;
            _partition = null;
        }

        TimeSpan rest = _node.Limits.ScrubInterval - _node.Time.GetElapsedTime(_beganAt);
        ContinueAfter(rest > TimeSpan.Zero ? rest : TimeSpan.Zero);
    }

    private void ContinueAfter(TimeSpan time)
    {
        if (time == TimeSpan.Zero) Self.Tell(Continue.Instance);
        else Timers.StartSingleTimer(Continue.Instance, Continue.Instance, time);
    }

    private void BeginPass()
    {
        _beganAt = _node.Time.GetTimestamp();
        foreach (Partition partition in _partitions.All)
            if (partition.Id != PartitionId.Metadata) _unchecked.Enqueue(partition); // Every start reads the metadata completely.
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
            _scan ??= view.Log.Scan();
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
