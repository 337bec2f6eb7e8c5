using System.Diagnostics;
using Akka.Actor;
using Akka.Event;
using Chronik.Replication;

namespace Chronik.Broker.Partitions;

/// <summary>
/// Confirms linearizable reads of one replica (<see cref="ReadRounds"/>). Reads go to this actor directly, so the replica has one message a
/// round to handle, however many readers wait.
/// </summary>
/// <remarks>
/// <code>
///   readers - ConfirmRead ------->|            |-- IReadSink.Confirmed --> readers
///   replica - ReadIndexAnswer --->| read-index |-- AskReadIndex ---------> replica
///   own timers - TaskDue -------->|            |-- ReadsIdle ------------> replica, which ends this actor
/// </code>
/// The replica creates this actor for the first read. After a failure, the next read creates it again.
/// </remarks>
internal sealed class ReadIndexActor : UntypedActor, IWithTimers, IReadEffects
{
    /// <summary>Without a read for this time, the actor ends.</summary>
    public static readonly TimeSpan IdleTime = TimeSpan.FromSeconds(30);

    private readonly TimeSpan _idleTime;
    private readonly IActorRef _replica = Context.Parent;
    private readonly IActorRef _self = Context.Self;
    private readonly ReadRounds _rounds;
    private bool _wasUsed; // Since the last look.
    private bool _isEnding;

    public ReadIndexActor(PartitionLimits limits, TimeProvider time, IReplicaMeters meters, TimeSpan idleTime)
    {
        _idleTime = idleTime;
        _rounds = new ReadRounds(limits, time, meters, this);
    }

    public ITimerScheduler Timers { get; set; } = null!;

    protected override void PreStart() => Timers.StartPeriodicTimer(IdleCheck.Instance, IdleCheck.Instance, _idleTime);

    protected override void PostStop() => _rounds.End();

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case ConfirmRead read when _isEnding:
                _replica.Tell(read, ActorRefs.NoSender); // It creates the next actor for this read.
                break;
            case ConfirmRead read:
                _wasUsed = true;
                _rounds.Add(read.Reader, Stopwatch.GetElapsedTime(read.AskedAt));
                break;
            case ReadIndexAnswer answer:
                _rounds.Answer(answer.Round, answer.IsCurrent);
                break;
            case TaskDue due:
                _rounds.TaskDue(due.Task);
                break;
            case IdleCheck:
                if (!_wasUsed && !_isEnding && _rounds.IsIdle)
                {
                    _isEnding = true;
                    _replica.Tell(ReadsIdle.Instance, _self);
                }

                _wasUsed = false;
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    void IReadEffects.Ask(ulong round) => _replica.Tell(new AskReadIndex(round), _self);

    void IReadEffects.Schedule(ReadTask task, TimeSpan delay)
    {
        TaskDue due = new(task);
        if (delay == TimeSpan.Zero) _self.Tell(due, ActorRefs.NoSender);
        else Timers.StartSingleTimer(due, due, delay);
    }

    private sealed record TaskDue(ReadTask Task);

    private sealed class IdleCheck
    {
        public static readonly IdleCheck Instance = new();
    }
}

/// <summary>From a replica to read-index: the answer to <see cref="AskReadIndex"/>.</summary>
/// <param name="IsCurrent">
/// True if the replica shows everything that was committed at the request; false if no leader could say how much that is.
/// </param>
internal sealed record ReadIndexAnswer(ulong Round, bool IsCurrent) : IDeadLetterSuppression;
