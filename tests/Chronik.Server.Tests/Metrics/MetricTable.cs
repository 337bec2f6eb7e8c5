namespace Chronik.Server.Tests.Metrics;

/// <summary>
/// The labels of the metrics, and the tests that change those which <see cref="MetricsTests"/> does not. A metric that is not in this table
/// has no labels, and changes there.
/// </summary>
internal static class MetricTable
{
    private static readonly Dictionary<string, string[]> LabelsOf = new()
    {
        ["chronik.gateway.requests"] = ["api"],
        ["chronik.gateway.latency"] = ["api"],
        ["chronik.gateway.errors"] = ["reason"],
        ["chronik.gateway.throttled"] = ["reason"],
        ["chronik.gateway.partition.results"] = ["api", "error"],
        ["chronik.gateway.forwarded"] = ["api"],
        ["chronik.follower.reads"] = ["policy"],
        ["chronik.client.byte.rate"] = ["type", "user", "client_id"],
        ["chronik.client.request.time"] = ["type", "user", "client_id"],
        ["chronik.client.throttle.time"] = ["type", "user", "client_id"],
        ["chronik.certificate.expiry.days"] = ["file"],
        ["chronik.node.unfit"] = ["node_id", "reason"],
        ["chronik.memory.used"] = ["account"],
        ["chronik.memory.limit"] = ["account"],
        ["chronik.partition.refused.batches"] = ["error"],
        ["chronik.peer.sent.frames"] = ["lane"],
        ["chronik.peer.sent.bytes"] = ["lane"],
        ["chronik.snapshot.transfers"] = ["direction", "outcome"],
        ["chronik.snapshot.bytes"] = ["direction"],
        ["chronik.snapshot.duration"] = ["direction"],
        ["chronik.snapshot.running"] = ["direction"],
        ["chronik.snapshot.remaining.bytes"] = ["direction"],
        ["chronik.raft.leader.count"] = ["node_id"],
        ["chronik.raft.append.entries"] = ["direction"],
        ["chronik.remote.requests"] = ["operation"],
        ["chronik.remote.errors"] = ["operation"],
        ["chronik.remote.point.age"] = ["held_by"],
    };

    /// <summary>The file of the test that changes the metric, and the checked text in it.</summary>
    private static readonly Dictionary<string, (string File, string What)> MovedBy = new()
    {
        ["chronik.readindex.latency"] = ("tests/Chronik.Broker.Tests/Partitions/PartitionMetersTests.cs", "chronik.readindex."),
        ["chronik.readindex.rounds"] = ("tests/Chronik.Broker.Tests/Partitions/PartitionMetersTests.cs", "chronik.readindex."),
        ["chronik.readindex.timeouts"] = ("tests/Chronik.Broker.Tests/Partitions/PartitionMetersTests.cs", "chronik.readindex."),
        ["chronik.wal.referenced"] = ("tests/Chronik.EndToEnd.Tests/Standalone/KillTests.cs", "chronik_wal_referenced_bytes_total"),
        ["chronik.wal.bound"] = ("tests/Chronik.Server.Tests/Hosting/WalBoundTests.cs", "chronik_wal_bound_bytes"),
        ["chronik.transactions.oldest.age"] = ("tests/Chronik.Server.Tests/Api/LagCauseTests.cs", "chronik_transactions_oldest_age"),
        ["chronik.wal.throttle.time"] = ("tests/Chronik.Unit.Tests/Storage/WalThrottleTests.cs", "chronik.wal.throttle.time"),
        ["chronik.partition.damage.found"] =
            ("tests/Chronik.Server.Tests/Cluster/LostSectorTests.cs", "chronik_partition_damage_found_total"),
        ["chronik.partition.damaged"] = ("tests/Chronik.Server.Tests/Cluster/LostSectorTests.cs", "chronik_partition_damaged"),
        ["chronik.import.abandoned.partitions"] =
            ("tests/Chronik.Server.Tests/Problems/ImportProblemTests.cs", "chronik_import_abandoned_partitions"),
        ["chronik.partition.recovering"] = ("tests/Chronik.Broker.Tests/Cluster/IsrTests.cs", "chronik.partition.recovering"),
        ["chronik.client.byte.rate"] = ("tests/Chronik.Gateway.Tests/Access/QuotaTests.cs", "\"chronik.client.byte.rate\""),
        ["chronik.client.request.time"] = ("tests/Chronik.Gateway.Tests/Access/QuotaTests.cs", "\"chronik.client.request.time\""),
        ["chronik.client.throttle.time"] = ("tests/Chronik.Gateway.Tests/Access/QuotaTests.cs", "\"chronik.client.throttle.time\""),
        ["chronik.certificate.expiry.days"] = ("tests/Chronik.Server.Tests/Tls/TlsTests.cs", "chronik_certificate_expiry_days{"),
        ["chronik.clock.offset"] = ("tests/Chronik.Server.Tests/Cluster/WrongClockTests.cs", "chronik_clock_offset_seconds"),
        ["chronik.key.indexes.blocked"] = ("tests/Chronik.EndToEnd.Tests/Standalone/TwoTeamsTests.cs", "chronik_key_indexes_blocked"),
        ["chronik.storage.aside"] = ("tests/Chronik.Server.Tests/Cluster/OldFolderTests.cs", "chronik_storage_aside_bytes"),
        ["chronik.cluster.partitions.offline"] =
            ("tests/Chronik.Server.Tests/Metrics/OfflinePartitionsTests.cs", "chronik_cluster_partitions_offline"),
        ["chronik.node.unfit"] = ("tests/Chronik.Server.Tests/Cluster/UnfitNodeTests.cs", "chronik_node_unfit"),
        ["chronik.disk.slow"] = ("tests/Chronik.Server.Tests/Cluster/SlowDiskTests.cs", "chronik_disk_slow"),
        ["chronik.standby.lag"] = ("tests/Chronik.Server.Tests/Cluster/StandbyTests.cs", "chronik_standby_lag{"),
        ["chronik.standby.lag.time"] = ("tests/Chronik.Server.Tests/Cluster/StandbyTests.cs", "chronik_standby_lag_time_seconds{"),
        ["chronik.peer.refused.frames"] = ("tests/Chronik.Broker.Tests/Cluster/PeerHubTests.cs", "Meters.RefusedFrames > "),
        ["chronik.peer.dropped.messages"] = ("tests/Chronik.Broker.Tests/Cluster/PeerHubTests.cs", "dropped + 1, _one.Meters."),
    };

    /// <summary>The same for a complete meter.</summary>
    private static readonly Dictionary<string, (string File, string What)> MeterMovedBy = new()
    {
        ["Chronik.Compaction"] = ("tests/Chronik.Broker.Tests/Cluster/CompactionTests.cs", "\"chronik.compaction."),
        ["Chronik.ObjectStore"] = ("tests/Chronik.Broker.Tests/Backup/ObjectStoreTests.cs", "\"chronik.remote."),
        ["Chronik.Snapshots"] = ("tests/Chronik.Unit.Tests/Replication/SnapshotTransfersTests.cs", "seen[\"chronik.snapshot."),
    };

    public static IReadOnlyList<string> Labels(string instrument) => LabelsOf.GetValueOrDefault(instrument) ?? [];

    public static (string File, string What)? Elsewhere(KnownMetric metric) =>
        MovedBy.TryGetValue(metric.Instrument, out (string File, string What) elsewhere)
        || MeterMovedBy.TryGetValue(metric.Meter, out elsewhere)
            ? elsewhere
            : null;

    public static IEnumerable<string> Named => LabelsOf.Keys.Union(MovedBy.Keys);
}
