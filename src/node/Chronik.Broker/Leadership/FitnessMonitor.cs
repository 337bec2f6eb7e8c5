using Akka.Event;
using Chronik.Broker.Fitness;
using Chronik.Broker.Partitions;
using Chronik.Broker.Transport;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Storage;

namespace Chronik.Broker.Leadership;

/// <summary>Gathers the evidence for this node's <see cref="FitnessJudge"/>, and publishes the verdict. Thread-safe.</summary>
/// <remarks>
/// <code>
///   ping thread, each round ---- Judge ----->|         |-- FitnessTable --> pings, leaderships, gateway, status
///   own timer, thread pool ----- Inspect --->| monitor |-- looks at the data folder, probes a suspect disk
/// </code>
/// <see cref="Judge"/> only reads counters, so it works while the disk and all actors hang. All times are real, also if a test sets the
/// node's clock: a disk does not follow that clock.
/// </remarks>
internal sealed class FitnessMonitor : IDisposable
{
    private const double Median = 0.5;

    private readonly Lock _lock = new();
    private readonly NodeContext _node;
    private readonly PartitionLocator _locator;
    private readonly NodeStorage _storage;
    private readonly FitnessLimits _limits;
    private readonly ILoggingAdapter _logger;
    private readonly FitnessJudge _judge;
    private readonly ITimer _timer;
    private readonly List<FitnessReport> _peers = [];
    private ProgressWatch _wal;
    private ProgressWatch _tails;
    private ProgressWatch _inspections;
    private long[] _syncTimes; // Copies of the counts at the last inspection.
    private long[] _writeTimes;
    private long _judgedAt = TimeProvider.System.GetTimestamp();
    private long _inspectionsEnded;
    private bool _isLookingAtFolder;

    public FitnessMonitor(NodeContext node, PartitionLocator locator, FitnessLimits limits, ILoggingAdapter logger)
    {
        _node = node;
        _locator = locator;
        _storage = node.Storage;
        _limits = limits;
        _logger = logger;
        _judge = new FitnessJudge(limits, TimeProvider.System);
        _syncTimes = _storage.SyncTimes.Picture();
        _writeTimes = _storage.WriteTimes.Picture();
        _timer = TimeProvider.System.CreateTimer(_ => Inspect(), null, limits.InspectionInterval, limits.InspectionInterval);
        node.Peers.RoundBegins += Judge;
    }

    public void Dispose()
    {
        _node.Peers.RoundBegins -= Judge;
        _timer.Dispose();
    }

    private void Inspect()
    {
        MeasureDisk();
        if (!Interlocked.Exchange(ref _isLookingAtFolder, true)) // A file system that hangs keeps only one thread.
        {
            _storage.InspectFolder();
            Interlocked.Increment(ref _inspectionsEnded);
            Volatile.Write(ref _isLookingAtFolder, false);
        }

        Judge(); // A node without peers has no rounds of pings.
    }

    private void MeasureDisk()
    {
        lock (_lock)
        {
            // Writes without a sync, as for relaxed topics, must not hide slow syncs.
            TimeSpan? syncs = MedianSince(ref _syncTimes, _storage.SyncTimes);
            TimeSpan? writes = MedianSince(ref _writeTimes, _storage.WriteTimes);
            _node.Peers.ListReportsOfPeers(_peers);
            _judge.MeasureDisk(syncs > writes ? syncs : writes, _storage.Wal.RunningWrite, _peers);
            if (!_judge.NeedsProbe) return;
        }

        _storage.Wal.Probe();
    }

    private static TimeSpan? MedianSince(ref long[] previous, DurationCounts counts)
    {
        long[] before = previous;
        previous = counts.Picture();
        return DurationCounts.Percentile(before, previous, Median);
    }

    private void Judge()
    {
        lock (_lock)
        {
            FitnessReport before = _judge.Report;
            _node.Peers.ListReportsOfPeers(_peers);
            _judge.Judge(GatherEvidence(), _peers);
            _node.Fitness.Set(_node.Self, _judge.Report);
            if (_judge.Report.Reason != before.Reason) Log(_judge.Report);
        }
    }

    private FitnessEvidence GatherEvidence() => new()
    {
        StorageFailure = _storage.Failure?.Message,
        LongestWait = FindLongestWait(),
        Missing = FindMissingMajority(),
        FreeBytes = _storage.LastFreeBytes,
        ReserveBytes = _storage.ReserveBytes,
        WalShortage = _storage.Wal.Shortage,
        IsDemoted = _node.Metadata.Image.Brokers.GetValueOrDefault(_node.Self) is { IsDemoted: true },
    };

    private WorkWait FindLongestWait()
    {
        TimeSpan elapsed = TakeElapsedTime();
        _wal.Look(_storage.Wal.QueueBytes > 0 ? _storage.Wal.EndedRounds : null, elapsed);
        _tails.Look(_storage.Tails.RunningWrite, elapsed);
        _inspections.Look(Volatile.Read(ref _inspectionsEnded), elapsed);

        // One interval passes between inspections anyway. The second one is for the phase: a cause that all nodes share shows on all.
        WorkWait inspection = new(
            Volatile.Read(ref _isLookingAtFolder) ? "a look at the data folder" : "the thread pool",
            _inspections.Wait - (2 * _limits.InspectionInterval));
        return new WorkWait("a write to the disk", _wal.Wait).OrLonger(new WorkWait("a write to a segment", _tails.Wait))
            .OrLonger(_node.Steps.FindLongest(elapsed)).OrLonger(inspection);
    }

    /// <summary>The time since the last verdict, without a pause of the whole process: no work could advance then.</summary>
    private TimeSpan TakeElapsedTime()
    {
        long before = _judgedAt;
        _judgedAt = TimeProvider.System.GetTimestamp();
        TimeSpan elapsed = TimeProvider.System.GetElapsedTime(before, _judgedAt);
        TimeSpan longest = _node.Peers.HasPeers ? 2 * _node.Peers.Options.Liveness.PingInterval : _limits.InspectionInterval;
        return elapsed < longest ? elapsed : longest;
    }

    /// <summary>Null while a controller is known, or while the silent brokers are too few to do better than this one.</summary>
    private string? FindMissingMajority()
    {
        PeerHub peers = _node.Peers;
        if (_node.StandsAlone || _locator.LeaderOf(PartitionId.Metadata).IsSome) return null;
        MetadataImage image = _node.Metadata.Image;
        int brokers = 0;
        List<NodeId>? silent = null;
        foreach (BrokerImage broker in image.Brokers.Values)
        {
            if (broker.IsStandby) continue;
            brokers++;
            if (!peers.IsAlive(broker.Id) && !peers.HasEnded(broker.Id)) (silent ??= []).Add(broker.Id);
        }

        bool mayBeMajority = silent is not null && 2 * silent.Count >= brokers;
        return mayBeMajority ? PartitionHealth.Nodes([.. silent!.OrderBy(node => node.Value)]) : null;
    }

    private void Log(FitnessReport report)
    {
        if (report.IsFit) _logger.Warning("this node is fit again, and gets its leaderships back");
        else if (_node.StandsAlone) _logger.Warning("{0}; this node serves what it can", report.Problem);
        else _logger.Warning("{0}; this node steps aside where other nodes can lead", report.Problem);
    }
}
