using Akka.Actor;
using Akka.Event;
using Chronik.Broker.Partitions;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Broker.Coordinators;

/// <summary>The shell of a coordinator: log, clock and clients around the pure core.</summary>
/// <remarks>
/// Starts when this node becomes the partition's leader, and reads the committed log before its first message. The log contains every
/// change that was answered. All changes from the mailbox go into one batch. One timer runs, for the earliest timeout.
/// </remarks>
internal abstract class CoordinatorActor : UntypedActor, IWithTimers
{
    private readonly HashSet<PendingRequest> _waiting = [];
    private readonly LogLimiter _refusalLines;

    protected CoordinatorActor(NodeContext node, Partition partition, long cutBytes)
    {
        Partition = partition;
        _refusalLines = new LogLimiter(node.Time, TimeSpan.FromSeconds(10));
        Log = new CoordinatorLog(node, partition, this, Self, Logger, cutBytes);
    }

    public ITimerScheduler Timers { get; set; } = null!;

    public abstract Coordinator Core { get; }

    protected Partition Partition { get; }

    protected CoordinatorLog Log { get; }

    protected ILoggingAdapter Logger { get; } = Context.GetLogger();

    protected long NowMs => Log.Clock.NowMs;

    /// <summary>Takes a committed batch of the log, in order.</summary>
    public abstract void Load(in RecordBatchView batch);

    /// <summary>Gives the core an input, and carries out what the core asks for.</summary>
    public void Step(Action input)
    {
        Core.Effects.Clear();
        input();
        CarryOut();
    }

    protected override void PreStart() => Log.Read();

    /// <summary>
    /// Answers all waiting requests with NOT_COORDINATOR, so that clients find the new one. The parent answers those in the mailbox.
    /// </summary>
    protected override void PostStop()
    {
        foreach (PendingRequest pending in _waiting) pending.Answer(pending.Request.Refusal(KafkaError.NotCoordinator));
    }

    protected override void OnReceive(object message)
    {
        if (Log.Clock.IsWrong)
        {
            Logger.Warning("the coordinator of {0} stops, because its time differs from that of most nodes", Partition.Name);
            if (message is ICoordinatorRequest refused) _waiting.Add(new PendingRequest(Sender, refused));
            Context.Stop(Self);
        }
        else if (message is ICoordinatorRequest request)
        {
            PendingRequest pending = new(Sender, request);
            _waiting.Add(pending);
            Log.RunOrDefer(() => Serve(pending)); // The request waits if the log is about to be shortened.
        }
        else if (!Log.TryHandle(message)) Unhandled(message);
    }

    protected abstract void Serve(PendingRequest pending);

    protected void Answer(PendingRequest pending, object response)
    {
        Invariant.Require(_waiting.Remove(pending));
        pending.Answer(response);
    }

    protected virtual void CarryOut()
    {
        foreach (CoordinatorReply reply in Core.Effects.Replies)
        {
            PendingRequest pending = (PendingRequest)reply.Token;
            if (reply.Refusal is { } refusal) LogRefusal(pending.Request, refusal);
            Answer(pending, reply.Response);
        }

        foreach (CoordinatorWrite write in Core.Effects.Writes) Log.Write(write);
        Log.WakeAt(Core.Effects.WakeAtMs);
    }

    private void LogRefusal(ICoordinatorRequest request, string refusal)
    {
        if (!_refusalLines.Allows()) return;
        string what = request is GroupRequest group ? $"{group.Request.ApiKey} of {group.Origin.ClientId}" : "a new transactional id";
        Logger.Warning("{0} refused: {1}", what, refusal);
    }
}
