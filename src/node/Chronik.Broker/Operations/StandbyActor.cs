using System.Diagnostics.Metrics;
using Akka.Actor;
using Akka.Event;
using Chronik.Broker.Controller;
using Chronik.Broker.Partitions;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Storage;

namespace Chronik.Broker.Operations;

/// <summary>
/// /user/chronik/standby: while this node is a standby, records how complete its replicas are. So the node still knows that when the
/// leaders are lost.
/// </summary>
/// <remarks>
/// <code>
///   own timer -- Check -> standby -- DescribeEndOffsets --> rpc of every other node, which answers
///                                 |-- StandbyCopy --> the node's context, its data directory, its metrics
/// </code>
/// </remarks>
internal sealed class StandbyActor : ReceiveActor, IWithTimers
{
    public const string Name = "standby";

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(2);

    private readonly NodeContext _node;
    private readonly LocalPartitions _partitions;
    private readonly CommandRouter _router;
    private readonly ILoggingAdapter _logger = Context.GetLogger();
    private readonly Meter _meter;
    private bool _wasStandby = true; // True at first, to delete what an earlier process stored.
    private StandbyProgress? _progress;
    private bool _isAsking;

    public StandbyActor(NodeContext node, LocalPartitions partitions, CommandRouter router)
    {
        _node = node;
        _partitions = partitions;
        _router = router;
        _meter = node.Storage.Meters.Create(PartitionMeters.MeterName);
        _meter.CreateObservableGauge(
            "chronik.standby.lag.time", () => Measured(node.StandbyLag?.TotalSeconds), "s",
            "On a standby: seconds since everything that was committed was here. Only while that is known.");
        _meter.CreateObservableGauge(
            "chronik.standby.lag", () => Measured(node.Standby?.MissingRecords), "{record}",
            "On a standby: records that it lacked when leaders last said how far they are.");
        Receive<Check>(_ => RunChecks());
        Receive<Answers>(Take);
    }

    public ITimerScheduler Timers { get; set; } = null!;

    protected override void PreStart() => Timers.StartPeriodicTimer(nameof(Check), Check.Instance, Interval);

    protected override void PostStop() => _meter.Dispose();

    private static IEnumerable<Measurement<T>> Measured<T>(T? value)
        where T : struct => value is { } known ? [new Measurement<T>(known)] : [];

    private void RunChecks()
    {
        // After a start without leaders the metadata may not be known, so ask the data directory.
        if (!_node.Storage.Identity.IsStandby)
        {
            if (_wasStandby) Save(null);
            _wasStandby = false;
            _progress = null;
            return;
        }

        _wasStandby = true;
        if (_isAsking) return;
        _isAsking = true;
        DateTimeOffset askedAt = _node.Time.GetUtcNow();
        IEnumerable<Task<object?>> asked = _node.Metadata.Image.Brokers.Keys.Where(node => node != _node.Self)
            .Select(node => _router.AskNodeAsync(node, DescribeEndOffsets.Instance, Interval));
        Task.WhenAll(asked).PipeTo(Self, success: answers => new Answers(askedAt, answers), failure: _ => new Answers(askedAt, []));
    }

    private void Take(Answers answers)
    {
        _isAsking = false;
        if (!_wasStandby) return;
        Dictionary<PartitionId, KafkaOffset> ends = [];
        foreach (TopicEndOffsets topic in answers.Given.OfType<LeaderEndOffsets>().SelectMany(led => led.Topics))
        {
            for (int i = 0; i < topic.Partitions.Count; i++)
            {
                // Of two nodes that claim to lead, the replaced one has the lower end.
                PartitionId partitionId = new(topic.Topic, topic.Partitions[i]);
                ends[partitionId] = new KafkaOffset(Math.Max(topic.Ends[i], ends.GetValueOrDefault(partitionId).Value));
            }
        }

        _progress ??= new StandbyProgress(_node.Storage.Owner.Copy);
        Save(_progress.Compare([.. LocalEnds()], ends, answers.AskedAt));
    }

    /// <summary>All partitions of the cluster, with or without a replica here.</summary>
    private IEnumerable<(PartitionId Group, KafkaOffset End)> LocalEnds()
    {
        yield return (PartitionId.Metadata, EndOf(PartitionId.Metadata));
        foreach (TopicImage topic in _node.Metadata.Image.Topics.Values)
        {
            for (int i = 0; i < topic.Partitions.Length; i++)
            {
                PartitionId partitionId = new(topic.Id, i);
                yield return (partitionId, EndOf(partitionId));
            }
        }
    }

    private KafkaOffset EndOf(PartitionId partitionId) =>
        _partitions.Find(partitionId)?.PublishedView is { IsRecovering: false, Failure: null } view
            ? view.HighWatermark
            : KafkaOffset.Unknown;

    private void Save(StandbyCopy? progress)
    {
        if (progress == _node.Standby && progress is not null) return;
        _node.Standby = progress;
        try
        {
            _node.Storage.Owner.Copy = progress;
        }
        catch (StorageException e)
        {
            _logger.Warning("the progress of this standby's copy cannot be saved: {0}", e.Message);
        }
    }

    private sealed record Answers(DateTimeOffset AskedAt, IReadOnlyList<object?> Given);

    private sealed class Check
    {
        public static readonly Check Instance = new();
    }
}
