using Akka.Actor;
using Akka.Event;
using Chronik.Broker.Transport;
using Chronik.Model;
using Chronik.Replication;

namespace Chronik.Broker.Partitions;

/// <summary>
/// Runs one end of a snapshot transfer (<see cref="SnapshotSender"/>, <see cref="SnapshotReceiver"/>) on the thread for reading and writing
/// whole logs. It only passes messages on, and keeps no state over a restart.
/// </summary>
/// <remarks>
/// <code>
///   replica - PeerSnapshot, SnapshotEnd, ... -->|          |-- PeerSnapshot ---> hub, to the other end
///   own timers - TaskDue ---------------------->| snapshot |-- SnapshotEvent --> replica
/// </code>
/// </remarks>
internal sealed class SnapshotActor : UntypedActor, IWithTimers, ISnapshotEffects
{
    /// <summary>The one thread for all work that reads or writes whole logs.</summary>
    public const string Dispatcher = "chronik.snapshot-dispatcher";

    private readonly ILoggingAdapter _logger = Context.GetLogger();
    private readonly NodeContext _node;
    private readonly PartitionId _partitionId;
    private readonly Func<RateLimit?> _throttle;
    private readonly IActorRef _self;
    private readonly SnapshotEndpoint _endpoint;
    private ITimer? _continueTimer; // Uses the clock of the node's transfers.

    public SnapshotActor(
        NodeContext node, PartitionId partitionId, Func<RateLimit?> throttle, Func<ISnapshotEffects, SnapshotEndpoint> make)
    {
        _node = node;
        _partitionId = partitionId;
        _throttle = throttle;
        _self = Self;
        _endpoint = make(this);
    }

    public ITimerScheduler Timers { get; set; } = null!;

    RateLimit? ISnapshotEffects.Throttle => _throttle();

    protected override void PreStart() => _endpoint.Start();

    protected override void PostStop()
    {
        _continueTimer?.Dispose();
        _endpoint.Dispose();
    }

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case PeerSnapshot part:
                _endpoint.Take(part.Message);
                break;
            case ISnapshotInput input:
                _endpoint.Take(input);
                break;
            case TaskDue run:
                _endpoint.TaskDue(run.Task);
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    bool ISnapshotEffects.HasStore => _node.ObjectStore is not null;

    void ISnapshotEffects.ReadStored(RemoteRange range) => _node.ObjectStore!.ReadForReplicaAsync(_partitionId, range)
        .PipeTo(_self, success: read => new StoredBatches(read.Content?.Batches ?? default));

    bool ISnapshotEffects.Send(NodeId to, SnapshotMessage message) =>
        _node.Peers.Send(to, message.IsBulk ? PeerLane.Bulk : PeerLane.Control, new PeerSnapshot(message));

    void ISnapshotEffects.Tell(ISnapshotEvent what) => Context.Parent.Tell(new SnapshotEvent(what), _self);

    void ISnapshotEffects.Schedule(SnapshotTask task, TimeSpan delay)
    {
        TaskDue run = new(task);
        if (task != SnapshotTask.Continue)
        {
            Timers.StartSingleTimer(run, run, delay);
            return;
        }

        _continueTimer?.Dispose();
        _continueTimer = _node.Snapshots.Time.CreateTimer(_ => _self.Tell(run, ActorRefs.NoSender), null, delay, Timeout.InfiniteTimeSpan);
    }

    void ISnapshotEffects.HasTurn() => _self.Tell(new TaskDue(SnapshotTask.Begin), ActorRefs.NoSender);

    void ISnapshotEffects.End() => Context.Stop(_self);

    void ISnapshotEffects.Log(string line) => _logger.Info("{0}", line);

    void ISnapshotEffects.Warn(string line, Exception? cause) => _logger.Warning(cause, "{0}", line);

    private sealed record TaskDue(SnapshotTask Task);
}
