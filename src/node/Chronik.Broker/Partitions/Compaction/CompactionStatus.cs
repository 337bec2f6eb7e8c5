using System.Diagnostics.Metrics;
using Chronik.Model;
using Chronik.Storage;

namespace Chronik.Broker.Partitions;

/// <summary>The progress of a node's compaction and its metrics, under the meter "Chronik.Compaction". Thread-safe.</summary>
internal sealed class CompactionStatus : IDisposable
{
    private readonly Meter _meter;
    private readonly TimeProvider _time;
    private readonly CounterSeries _bytesRead;
    private readonly CounterSeries _bytesRemoved;
    private readonly CounterSeries _recordsRemoved;
    private readonly Histogram<double> _duration;
    private volatile CompactionReport _report = new(0, 0, null, null, null);

    public CompactionStatus(NodeMeters node, TimeProvider time)
    {
        _time = time;
        _meter = node.Create("Chronik.Compaction");
        _bytesRead = CounterFamily.Single(_meter, "chronik.compaction.read.bytes", "By", "Bytes of logs that compaction has read.");
        _bytesRemoved = CounterFamily.Single(
            _meter, "chronik.compaction.removed.bytes", "By", "Bytes by which compaction has made logs smaller.");
        _recordsRemoved = CounterFamily.Single(
            _meter, "chronik.compaction.removed.records", "{record}", "Records that compaction has removed.");
        _duration = _meter.CreateHistogram<double>(
            "chronik.compaction.duration", "s", "Seconds that it took to compact one replica's log.",
            tags: null, new InstrumentAdvice<double> { HistogramBucketBoundaries = [0.1, 1, 10, 60, 600, 3_600] });
        _meter.CreateObservableGauge(
            "chronik.compaction.dirty.bytes", () => _report.DirtyBytes, "By",
            "Bytes in closed segments of compacted topics on this node that came since the last compaction.");
        _meter.CreateObservableGauge(
            "chronik.compaction.running", () => _report.Running is null ? 0 : 1, "{partition}", "Logs that are being compacted.");
        _meter.CreateObservableGauge(
            "chronik.compaction.last.end", () => _report.LastEnd?.ToUnixTimeSeconds() ?? 0, "s",
            "When a log was last compacted, in seconds since 1970; 0: not since the start.");
        _meter.CreateObservableGauge(
            "chronik.erasure.overdue", () => OverdueErasures, "{partition}",
            "Replicas on this node whose files or objects may still have erased records, although key.erase.ms has passed.");
    }

    /// <summary>The replicas of topics with key.erase.ms.</summary>
    public Partition[] Erasing { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); } = [];

    /// <summary>The partitions whose files in the folder "set-aside" may have erased records.</summary>
    public PartitionId[] OverdueAside { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); } = [];

    /// <summary>Counted at each call, because a long pass may keep the compactor's thread busy.</summary>
    public int OverdueErasures => Erasing
        .Where(partition => partition.Erasure.IsOverdue(_time, partition.PublishedView))
        .Select(partition => partition.Id)
        .Union(OverdueAside)
        .Count();

    public CompactionReport Report => _report;

    public void Dispose() => _meter.Dispose();

    public void SetDirtyLogs(long dirtyBytes, int logs) => _report = _report with { DirtyBytes = dirtyBytes, DirtyLogs = logs };

    public void OnPassStarted(TopicPartition partition) => _report = _report with { Running = partition };

    public void OnPassEnded() => _report = _report with { Running = null };

    public void OnPassEnded(CleaningPass pass, TopicPartition partition, TimeSpan time)
    {
        _bytesRead.Add(pass.BytesRead);
        _bytesRemoved.Add(Math.Max(0, pass.BytesBefore - pass.BytesAfter));
        _recordsRemoved.Add(pass.RecordsRemoved);
        _duration.Record(time.TotalSeconds);
        _report = _report with { Last = partition, LastEnd = _time.GetUtcNow() };
    }
}

/// <summary>The state of a node's compaction.</summary>
/// <param name="DirtyBytes">Bytes that were written since their logs were last compacted.</param>
/// <param name="DirtyLogs">Logs that have such bytes.</param>
internal sealed record CompactionReport(
    long DirtyBytes, int DirtyLogs, TopicPartition? Running, TopicPartition? Last, DateTimeOffset? LastEnd);
