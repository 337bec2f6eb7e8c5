using System.Diagnostics.Metrics;
using Chronik.Metadata;
using Chronik.Model;

namespace Chronik.Broker.ObjectStore;

/// <summary>The metrics of a node's object store, under the meter "Chronik.ObjectStore". Thread-safe.</summary>
internal sealed class ObjectStoreStatus : IDisposable
{
    private readonly Meter _meter;
    private readonly CounterFamily _requests;
    private readonly CounterFamily _errors;
    private readonly CounterSeries _uploaded;
    private readonly CounterSeries _restored;
    private readonly CounterSeries _read;
    private long _cachedBytes;
    private volatile string? _problem;
    private int _isOwner = 1;

    public ObjectStoreStatus(NodeMeters node)
    {
        _meter = node.Create("Chronik.ObjectStore");
        _requests = new CounterFamily(
            _meter, "chronik.remote.requests", "{request}", "Requests to the object store, by what they do.", "operation");
        _errors = new CounterFamily(
            _meter, "chronik.remote.errors", "{request}", "Requests to the object store that failed, by what they should do.", "operation");
        _uploaded = CounterFamily.Single(_meter, "chronik.remote.uploaded.bytes", "By", "Bytes copied to the object store.");
        _restored = CounterFamily.Single(_meter, "chronik.remote.restored.bytes", "By", "Bytes taken back from the object store.");
        _read = CounterFamily.Single(_meter, "chronik.remote.read.bytes", "By", "Bytes read from the object store for clients.");
        foreach (string operation in (string[])["create", "read", "list", "delete"])
        {
            _requests.Of(operation);
            _errors.Of(operation);
        }

        _meter.CreateObservableGauge(
            "chronik.remote.cached.bytes", () => Volatile.Read(ref _cachedBytes), "By",
            "Memory that holds what was read last from the object store for clients.");
        _meter.CreateObservableGauge(
            "chronik.remote.pending.bytes", () => MeasureLag().Bytes, "By",
            "Bytes that partitions led by this node have, and the object store should have and has not: lost if all disks are.");
        _meter.CreateObservableGauge(
            "chronik.remote.pending.age", () => MeasureLag().Age.TotalSeconds, "s",
            "For how long the oldest of these bytes has waited. For records that a leader has inherited, it counts from then.");
        _meter.CreateObservableGauge(
            "chronik.remote.unknown.partitions", () => MeasureLag().UnknownPartitions, "{partition}",
            "Partitions led by this node that it has not compared with the object store yet. Each counts as at least 1 pending byte.");
        _meter.CreateObservableGauge(
            "chronik.remote.owned", () => Volatile.Read(ref _isOwner), "{node}",
            "Whether the object store belongs to this cluster; 0: another one has it, and nothing is copied.");
        _meter.CreateObservableGauge(
            "chronik.remote.lost.objects", () => MeasureLag().LostObjects, "{object}",
            "Objects of partitions led by this node that are known to be damaged, or are missing and cannot be copied again.");
        _meter.CreateObservableGauge(
            "chronik.remote.uncopied.topics", () => CountUncopied(), "{topic}",
            "Topics whose copying to the object store is paused by remote.log.copy.disable=true.");
        _meter.CreateObservableGauge(
            "chronik.remote.point.age", MeasurePointAge, "s",
            "Age of the newest restore point while a partition holds the next one back; otherwise 0.");
        _meter.CreateObservableGauge(
            "chronik.remote.point.pause", () => Points().Pause.TotalSeconds, "s",
            "For how long commits of transactions had to wait for the newest restore point, at most.");
    }

    public Func<int> CountUncopied { get; set; } = () => 0;

    /// <summary>Compares the logs with what the store has confirmed, at each call.</summary>
    public Func<BackupLag> MeasureLag { get; set; } = () => default;

    public Func<PointReport> Points { get; set; } = () => PointReport.None;

    /// <summary>What operators should know about the store.</summary>
    public IReadOnlyList<string> Warnings { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); } = [];

    /// <summary>False while the store is known to belong to another cluster.</summary>
    public bool IsOwner => Volatile.Read(ref _isOwner) == 1;

    /// <summary>Why nothing is copied; null while the store works.</summary>
    public string? Problem { get => _problem; set => _problem = value; }

    public BackupStatus Describe(string store)
    {
        BackupLag lag = MeasureLag();
        PointReport points = Points();
        return new BackupStatus(store, lag.Age.TotalSeconds, lag.Bytes, lag.LostObjects, Problem)
        {
            HasUnknownAge = lag.HasUnknownAge,
            KnownPartitions = lag.KnownPartitions,
            UnknownPartitions = lag.UnknownPartitions,
            AllPartitions = lag.AllPartitions,
            Warnings = Warnings,
            RestorableTo = points.Time,
            HeldBackBy = points.Obstacle?.ToString(),
        };
    }

    public void Dispose() => _meter.Dispose();

    public void Requested(string operation) => _requests.Of(operation).Add();

    public void Failed(string operation) => _errors.Of(operation).Add();

    public void Uploaded(long bytes) => _uploaded.Add(bytes);

    public void Restored(long bytes) => _restored.Add(bytes);

    public void ReadForClients(long bytes) => _read.Add(bytes);

    public void SetCachedBytes(long bytes) => Volatile.Write(ref _cachedBytes, bytes);

    public void SetIsOwner(bool isOwner) => Volatile.Write(ref _isOwner, isOwner ? 1 : 0);

    private Measurement<double> MeasurePointAge()
    {
        PointReport points = Points();
        TimeSpan age = points.Obstacle is null ? TimeSpan.Zero : points.Age;
        return new(age.TotalSeconds, new KeyValuePair<string, object?>("held_by", points.Obstacle?.Partition ?? ""));
    }
}
