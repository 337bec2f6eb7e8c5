using System.Diagnostics;
using System.Diagnostics.Metrics;
using Chronik.Model;
using Chronik.Replication;

namespace Chronik.Broker.Partitions;

/// <summary>
/// The metrics of all partitions on a node, under the meter <see cref="MeterName"/>. No series belongs to a single partition, so their
/// number does not grow with the partitions. Sums over all replicas are computed when a scrape asks for them.
/// </summary>
internal sealed class PartitionMeters : IReplicaMeters, IDisposable
{
    public const string MeterName = "Chronik.Partitions";

    /// <summary>The reasons that have a series from the start; others get one when they first occur.</summary>
    private static readonly KafkaError[] Refusals =
    [
        KafkaError.NotLeaderOrFollower, KafkaError.NotEnoughReplicas, KafkaError.KafkaStorageError, KafkaError.OutOfOrderSequenceNumber,
        KafkaError.InvalidProducerEpoch,
    ];

    private static readonly TimeSpan TotalsAge = TimeSpan.FromMilliseconds(200); // One scrape reads all totals.

    /// <summary>Upper bounds in milliseconds, from a cached write to an election.</summary>
    private static readonly IReadOnlyList<double> CommitBounds =
        [0.1, 0.25, 0.5, 1, 2.5, 5, 10, 25, 50, 100, 250, 500, 1000, 2500, 5000, 10000];

    private readonly LocalPartitions _partitions;
    private readonly CounterSeries _proposals;
    private readonly CounterSeries _appendsSent;
    private readonly CounterSeries _appendsReceived;
    private readonly CounterSeries _recoveries;
    private readonly CounterSeries _damageFound;
    private readonly Histogram<double> _commitLatency;
    private readonly Meter _meter;
    private readonly CounterSeries _batchesCommitted;
    private readonly CounterSeries _bytesCommitted;
    private readonly CounterSeries _recordsCommitted;
    private readonly CounterSeries _duplicates;
    private readonly CounterFamily _refused;
    private readonly Histogram<double> _replicationTime;
    private readonly Histogram<double> _readIndexTime;
    private readonly CounterSeries _readRounds;
    private readonly CounterSeries _readTimeouts;
    private readonly DeliveryMeters _deliveries;
    private long _producers;
    private long _elections;
    private Totals _totals = new();

    public PartitionMeters(NodeMeters node, NodeId self, LocalPartitions partitions)
    {
        _meter = node.Create(MeterName);
        _partitions = partitions;
        _deliveries = new DeliveryMeters(_meter);
        _batchesCommitted = CounterFamily.Single(
            _meter, "chronik.partition.appended.batches", "{batch}", "Record batches committed in partitions that this node leads.");
        _bytesCommitted = CounterFamily.Single(
            _meter, "chronik.partition.appended.bytes", "By", "Bytes of record batches committed in partitions that this node leads.");
        _recordsCommitted = CounterFamily.Single(
            _meter, "chronik.partition.appended.records", "{record}", "Records committed in partitions that this node leads.");
        _duplicates = CounterFamily.Single(
            _meter, "chronik.partition.duplicates", "{batch}",
            "Batches that an idempotent producer sent again and that were already in the log.");
        _refused = new CounterFamily(
            _meter, "chronik.partition.refused.batches", "{batch}", "Record batches that this node refused, by error code.", "error");
        foreach (KafkaError error in Refusals) _refused.Of(error.ToString());
        _readIndexTime = _meter.CreateDurationHistogram(
            "chronik.readindex.latency", "Seconds until the leader confirmed a linearizable read.");
        _readRounds = CounterFamily.Single(
            _meter, "chronik.readindex.rounds", "{round}",
            "ReadIndex rounds started for linearizable reads. One round serves all that wait.");
        _readTimeouts = CounterFamily.Single(
            _meter, "chronik.readindex.timeouts", "{read}",
            "Linearizable reads that were not confirmed in time and returned no records.");
        _commitLatency = _meter.CreateHistogram(
            "chronik.raft.commit.latency.ms", "{ms}", "Milliseconds from the leader's append of a client's batch to its commit.",
            tags: null, new InstrumentAdvice<double> { HistogramBucketBoundaries = CommitBounds });
        _replicationTime = _meter.CreateDurationHistogram(
            "chronik.partition.replication.lag", "Seconds from the leader's append of a batch until a follower has it on disk.");
        _proposals = CounterFamily.Single(
            _meter, "chronik.raft.proposals", "{entry}", "Raft entries proposed in partitions that this node leads.");
        CounterFamily appendEntries = new(
            _meter, "chronik.raft.append.entries", "{message}", "Raft AppendEntries messages sent to followers and received from leaders.",
            "direction");
        _appendsSent = appendEntries.Of("sent");
        _appendsReceived = appendEntries.Of("received");
        _recoveries = CounterFamily.Single(
            _meter, "chronik.partition.recoveries", "{partition}",
            "Replicas that lost their data and started to be restored from other nodes.");
        _damageFound = CounterFamily.Single(
            _meter, "chronik.partition.damage.found", "{partition}", "Replicas in which this node has found damaged or unreadable bytes.");
        _meter.CreateObservableGauge(
            "chronik.partition.damaged", () => partitions.All.Count(partition => partition.Statistics.IsDamaged), "{partition}",
            "Replicas on this node that have damaged or unreadable bytes, and wait for their repair.");
        ObserveRaft(self);
        _meter.CreateObservableGauge(
            "chronik.partition.log.end", () => Sums().LogEnd, "{record}",
            "Log end offsets of all replicas on this node, added up.");
        _meter.CreateObservableGauge(
            "chronik.partition.failed", () => partitions.FailedCount, "{partition}",
            "Replicas on this node that stopped after an error and serve nothing.");
        _meter.CreateObservableGauge(
            "chronik.under.replicated.partitions", () => Led(partitions).Count(view => view.Isr.Count < view.Replicas.Count), "{partition}",
            "Partitions that this node leads and that have replicas out of sync.");
        _meter.CreateObservableGauge(
            "chronik.under.min.isr.partitions", () => Led(partitions).Count(IsUnderMin), "{partition}",
            "Partitions that this node leads with fewer in-sync replicas than min.insync.replicas: writes with acks=all are refused.");
        _meter.CreateObservableGauge(
            "chronik.partition.recovering", () => partitions.All.Count(partition => partition.View.IsRecovering), "{partition}",
            "Replicas on this node that lost their data and are being restored. They do not vote and are not in sync.");
        _meter.CreateObservableGauge(
            "chronik.import.abandoned.partitions", () => AbandonedCopies.Among(partitions.All, Stopwatch.GetTimestamp()).Count(),
            "{partition}", "Partitions of unfinished copies that this node leads, and that no importer has followed for a minute.");
        _meter.CreateObservableGauge(
            "chronik.partition.producers", () => Volatile.Read(ref _producers), "{producer}",
            "Idempotent producers whose sequence numbers this node remembers.");
    }

    public (long Bytes, long Records) CommittedSoFar => (_bytesCommitted.Value, _recordsCommitted.Value);

    public long Elections => Volatile.Read(ref _elections);

    /// <summary>The time from the append of clients' batches to their commit.</summary>
    public DurationCounts CommitTimes { get; } = new();

    public void Dispose() => _meter.Dispose();

    public void Committed(long bytes, long records)
    {
        _batchesCommitted.Add();
        _bytesCommitted.Add(bytes);
        _recordsCommitted.Add(records);
    }

    public void CommittedAfter(TimeSpan time)
    {
        CommitTimes.Add(time);
        _commitLatency.Record(time.TotalMilliseconds);
    }

    public void ReplicatedAfter(TimeSpan time) => _replicationTime.Record(time.TotalSeconds);

    public void ReadRound() => _readRounds.Add();

    public void ReadConfirmedAfter(TimeSpan time) => _readIndexTime.Record(time.TotalSeconds);

    public void ReadTimedOut() => _readTimeouts.Add();

    public void Delivered(bool areLetters, int records) => _deliveries.Delivered(areLetters, records);

    public void DeliveredLate(TimeSpan time) => _deliveries.DeliveredLate(time);

    public bool HasBlockedSenders => _deliveries.HasBlocked;

    public void BacklogChanged(DeliveryBacklog before, DeliveryBacklog after) => _deliveries.BacklogChanged(before, after);

    public void Duplicate() => _duplicates.Add();

    public void Refused(KafkaError error) => _refused.Of(error.ToString()).Add();

    public void ProducersChanged(int by)
    {
        if (by != 0) Interlocked.Add(ref _producers, by);
    }

    public void ElectionStarted() => Interlocked.Increment(ref _elections);

    public void Proposed(int entries) => _proposals.Add(entries);

    public void SentAppend() => _appendsSent.Add();

    public void ReceivedAppend() => _appendsReceived.Add();

    public void RecoveryStarted() => _recoveries.Add();

    public void DamageFound() => _damageFound.Add();

    private void ObserveRaft(NodeId self)
    {
        // These names are part of the public metrics. Exporters add the suffix "_total" to counters but not to gauges, and they ignore a
        // unit in braces.
        KeyValuePair<string, object?> node = new("node_id", self.ToString());
        _meter.CreateObservableGauge(
            "chronik.raft.leader.count", () => new Measurement<long>(Sums().Leaders, node), "{partition}",
            "Partitions that this node leads.");
        _meter.CreateObservableGauge(
            "chronik.raft.election.count", () => Elections, "{election}",
            "Elections that replicas on this node started since the node started. Only grows.");
        _meter.CreateObservableGauge(
            "chronik.raft.follower.lag.max", () => Sums().LagMax, "{record}",
            "Records that the slowest follower lacks, over all partitions that this node leads.");
        _meter.CreateObservableGauge(
            "chronik.raft.term", () => Sums().Term, "{term}", "Highest Raft term of all partitions with a replica on this node.");
        _meter.CreateObservableGauge(
            "chronik.raft.commit.index", () => Sums().Commit, "{entry}",
            "Raft commit indexes of all replicas on this node, added up.");
        _meter.CreateObservableGauge(
            "chronik.raft.applied.index", () => Sums().Applied, "{entry}", "Raft applied indexes of all replicas on this node, added up.");
    }

    private static IEnumerable<PartitionView> Led(LocalPartitions partitions) =>
        partitions.All.Select(partition => partition.PublishedView).Where(view => view is { IsLeader: true, Failure: null });

    private static bool IsUnderMin(PartitionView view) => view.Isr.Count < Math.Min(view.Config.MinInsyncReplicas, view.Replicas.Count);

    /// <summary>Returns the totals, computed again when they are older than <see cref="TotalsAge"/>.</summary>
    private Totals Sums()
    {
        Totals known = Volatile.Read(ref _totals);
        if (known.At != 0 && TimeProvider.System.GetElapsedTime(known.At) < TotalsAge) return known;
        Totals totals = new() { At = TimeProvider.System.GetTimestamp() };
        foreach (Partition partition in _partitions.All)
        {
            ReplicaStatistics replica = partition.Statistics;
            if (partition.View.IsLeader) totals.Leaders++;
            totals.Term = Math.Max(totals.Term, replica.Term.Value);
            totals.Commit += replica.Commit.Value;
            totals.Applied += replica.Applied.Value;
            totals.LogEnd += partition.PublishedView.LogEndOffset.Value;
            totals.LagMax = Math.Max(totals.LagMax, replica.LagMax);
        }

        Volatile.Write(ref _totals, totals);
        return totals;
    }

    private sealed class Totals
    {
        public long At { get; init; }

        public long Leaders { get; set; }

        public long Term { get; set; }

        public long Commit { get; set; }

        public long Applied { get; set; }

        public long LogEnd { get; set; }

        public long LagMax { get; set; }
    }
}
