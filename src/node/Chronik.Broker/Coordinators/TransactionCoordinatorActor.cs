using Akka.Actor;
using Akka.Event;
using Chronik.Broker.Partitions;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.RecordBatches;
using Chronik.Transactions;

namespace Chronik.Broker.Coordinators;

/// <summary>Connects the core of a transaction coordinator with its log, its clock and its clients.</summary>
/// <remarks>
/// <code>
///   gateway - TransactionRequest -->|             |-- batches ---> replica of the partition, through CoordinatorLog
///   itself -- Wake ---------------->| coordinator |-- response message --> the sender
///   markers - MarkersAnswered ----->|             |-- MarkerRequest -----> the leaders of a transaction's partitions
///   backup -- HoldRequest --------->|             |
/// </code>
/// A hold stops the commits for a moment, so that a restore point can record where all partitions end. <c>cutBytes</c> is the size at
/// which the log is checked for outdated records. <c>Log.RunOrDefer</c> delays an input while the log accepts no writes.
/// </remarks>
internal sealed class TransactionCoordinatorActor : CoordinatorActor
{
    private static readonly TimeSpan AllocationRetryDelay = TimeSpan.FromMilliseconds(100);

    private readonly TransactionCalls _calls;
    private readonly TransactionCoordinator _core;
    private bool _isAllocating;

    public TransactionCoordinatorActor(
        NodeContext node, Partition partition, TransactionLimits limits, TransactionCalls calls, long cutBytes)
        : base(node, partition, cutBytes)
    {
        _calls = calls;
        _core = new TransactionCoordinator(limits, () => NowMs);
    }

    public override Coordinator Core => _core;

    public static Props Props(
        NodeContext node, Partition partition, TransactionLimits limits, TransactionCalls calls,
        long cutBytes = CoordinatorLog.CutBytes) =>
        Akka.Actor.Props.Create(() => new TransactionCoordinatorActor(node, partition, limits, calls, cutBytes));

    protected override void PreStart()
    {
        base.PreStart();
        Logger.Debug("{0}: {1} transactional ids from {2} bytes of log", Partition.Name, _core.Count, Log.Bytes);
    }

    protected override void PostStop()
    {
        _core.Stop();
        base.PostStop();
    }

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case MarkersAnswered answered:
                Log.RunOrDefer(() => OnMarkersAnswered(answered));
                break;
            case HoldRequest hold:
                Log.RunOrDefer(() => Step(() => hold.ApplyTo(_core, Log.Epoch)));
                break;
            case ProducerIdsGiven given:
                _isAllocating = false;
                Log.RunOrDefer(() => Step(() => _core.AddProducerIds(given.First, given.Count)));
                break;
            case Allocate:
                _calls.AllocateProducerIds().PipeTo(
                    Self, success: ids => ids is var (first, count) ? new ProducerIdsGiven(first, count) : AllocateLater.Instance,
                    failure: _ => AllocateLater.Instance);
                break;
            case AllocateLater:
                Timers.StartSingleTimer(nameof(Allocate), Allocate.Instance, AllocationRetryDelay);
                break;
            default:
                base.OnReceive(message);
                break;
        }
    }

    public override void Load(in RecordBatchView batch)
    {
        foreach (RecordView record in batch.Records())
            _core.Load(record.Key.ToArray(), record.IsValueNull ? null : record.Value.ToArray(), record.Offset);
    }

    protected override void Serve(PendingRequest pending)
    {
        TransactionRequest request = (TransactionRequest)pending.Request;
        Step(() => _core.Ask(pending, request.Request, request.Version, request.Withdrawn));
    }

    private void OnMarkersAnswered(MarkersAnswered answered)
    {
        TransactionMarker marker = answered.Marker;
        for (int i = 0; i < answered.Errors.Count; i++)
        {
            TopicPartition partition = marker.Partitions[i];
            KafkaError error = answered.Errors[i];
            Step(() => _core.Marked(marker.TransactionalId, marker.Decision, partition, error));
        }
    }

    protected override void CarryOut()
    {
        base.CarryOut();
        foreach (TransactionMarker marker in _core.Effects.Markers)
            _calls.WriteMarkers(marker, Log.Epoch).PipeTo(Self, success: errors => new MarkersAnswered(marker, errors));
        if (_core.Effects.NeedsProducerIds && !_isAllocating)
        {
            _isAllocating = true;
            Self.Tell(Allocate.Instance, ActorRefs.NoSender);
        }
    }

    private sealed record MarkersAnswered(TransactionMarker Marker, IReadOnlyList<KafkaError> Errors) : IDeadLetterSuppression;

    private sealed record ProducerIdsGiven(long First, int Count) : IDeadLetterSuppression;

    private sealed class Allocate : IDeadLetterSuppression
    {
        public static readonly Allocate Instance = new();
    }

    private sealed class AllocateLater : IDeadLetterSuppression
    {
        public static readonly AllocateLater Instance = new();
    }
}

/// <summary>The calls from a transaction coordinator to the rest of the cluster.</summary>
/// <param name="AllocateProducerIds">Returns unused producer ids; null without a controller.</param>
/// <param name="WriteMarkers">
/// Writes a marker into all its partitions, on any node, with the coordinator's epoch. Returns one error for each, and never fails.
/// </param>
internal sealed record TransactionCalls(
    Func<Task<(long First, int Count)?>> AllocateProducerIds,
    Func<TransactionMarker, LeaderEpoch, Task<IReadOnlyList<KafkaError>>> WriteMarkers);
